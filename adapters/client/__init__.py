"""The Kafka client: everything between a feature and a broker's socket.

`client.py` (`KafkaClient`) is the entry point. It routes a request to the partition leaders, a coordinator, the
controller or any broker, selects the lane (`lanes.py`) and decides what may be retried (`retries.py`, `leaders.py`).
`reader.py` (`PartitionReader`) reads records on top of it, and `time_lookup/` finds records by time. `types.py` has
the values that they take and return.

Below them, `requests/` encodes and decodes single requests, `batches/` handles record batches, `connections/` has
the pool, and `protocol/` has the wire types and error codes. This module imports nothing, to keep start-up fast.
"""
