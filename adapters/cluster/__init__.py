"""Models a cluster's brokers, topics, partitions and health, and the events that change them. It does no I/O.

Start with `model.py` for the snapshot and `events.py` for the events. ZooKeeper clusters reach about 200,000
partitions and KRaft clusters more than a million, so the model is columnar:

- A topic's partitions are stored column by column in one immutable `bytes` object (`partitions.py`). A `Partition`
  is unpacked on demand. Replica sets are interned (`replica_sets.py`).
- A `Topic` is immutable and caches its health counts. An unchanged topic is the same object in the next snapshot,
  so no other code has to compare, count or draw it again.
- Topics are stored in immutable chunks of a few hundred (`topics.py`). A change replaces one chunk. Rows are located
  by running totals, so there is no list of rows.
- A `ClusterSnapshot` is immutable and compared by identity.

Unknown, not loaded, not permitted, stale and zero are five different states. A missing value is None, never 0, and
a `ReadFailure` gives the reason.

| Term | Meaning |
|---|---|
| `up` broker | unfenced (KRaft) or registered (ZooKeeper) |
| `fenced` broker | registered and fenced, but still responding |
| `missing` broker | in a replica list or seen earlier, but not active |
| partition class | the worst that applies: offline > under min ISR > at min ISR > under-replicated > ok |
| min ISR | min.insync.replicas, capped at the replica count, as brokers apply it |
"""
