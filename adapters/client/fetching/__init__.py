"""Verification of Fetch responses, which `PartitionReader` and the tail share.

Start with `verifier.py`, which turns each partition of a response into a `RecordSet` (`record_set.py`). If offsets
are missing, `inspection.py` tells compaction from damage with further fetches. `account.py` counts what each offset
turned out to be.

A log without holes needs no further fetch, and a hole between segments usually costs one round trip and one to
three batches. A record that a batch promises but the reader did not get is a gap.
"""
