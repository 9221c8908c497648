"""Confirms one broker's metadata with other brokers.

A broker that has lost the controller or ZooKeeper keeps serving its last view of the cluster without any error,
including the leaderships that it has lost. Only another broker can reveal that.

`confirm.py` is the entry point. `witnesses.py` collects the views, `comparison.py` orders them without any I/O, and
`model.py` has the result. The pool remembers stale brokers in `connections/stale_brokers.py`.

Sibling pools share that list. A stale broker gets no changes, and reads only as a last resort. For a read that is
too large to compare, `read_confirmed` runs a check beside it, and repeats the read if necessary.

A tail that follows asks one other broker in turn every 5 s. A broker is stale if, for a second, it reports lower
leader epochs or fewer partitions than another, or still lists itself after the others have dropped it.

`MetadataCheck` returns the newest view, with a `Doubt` unless it is confirmed. `describe_topics` always uses it.
`run_command` prints the doubts about the snapshots of a report (`adapters/live/metadata_notes.py`).
"""
