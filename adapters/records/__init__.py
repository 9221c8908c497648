"""Tailing, searching, decoding and writing Kafka records.

Start with `record.py` (the record type), `tail_spec.py` (what a tail reads) and `tail_snapshot.py` (what it has
found). The subpackages implement filtering, reading, searching, decoding, encoding, partitioning, writing,
resending and key statistics.

`account.py` alone decides whether a tail's result is complete, and names each gap.

Filters and output decode through `Decoder` (`decoding/decoder.py`), with the same sample of the topic.
`filters/typed_key.py` is the only comparison of a typed key with a decoded one. If it finds nothing,
`matching/wrapped_keys.py` decides whether the miss is in doubt. Add a new way of storing keys to the generator in
`tests/support/key_searches/`, which knows the right result of each search.
"""
