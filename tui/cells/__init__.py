"""Table cells and lines that several screens share.

`rates.py` and `byte_rates.py` format throughput, `lag_cells.py` and `group_cells.py` format consumer groups,
and `partition_cells.py` formats partitions.
"""
