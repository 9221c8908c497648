"""Prepares records for the client's producer.

`lines.py` parses input lines, `record_sizes.py` and `timestamp_limits.py` check a topic's limits, and
`buffered_writer.py` batches the records.
"""
