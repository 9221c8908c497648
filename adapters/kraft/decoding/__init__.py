"""Decode the bytes of the metadata log into typed changes. Start with `batch_decoder.py`.

The code is optimised for speed, and is tested against a straightforward decoder. The records of one topic, or
of a failed broker's partitions, are consecutive and equally long, so `partition_runs.py` and `change_runs.py`
extract columns from many records at once. They verify every byte that they assume, and fall back to reading
records one by one if any differs.
"""
