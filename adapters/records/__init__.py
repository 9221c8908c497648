"""Tailing, searching, decoding and writing Kafka records.

Start with `record.py` (the record type), `tail_spec.py` (what a tail reads) and `tail_snapshot.py` (what it has
found). The subpackages implement filtering, reading, searching, decoding, encoding, partitioning, writing,
resending and key statistics.
"""
