"""The placement map of the Brokers screen: a row for each topic, and a column for each broker or rack.

Start with `panel.py`. It takes the columns from `columns.py` and the rows from `rows.py`, which draws the counts of
`replicas.py` with `cells.py`. `tui/views/partitions/placed.py` lists the partitions behind a cell.
"""
