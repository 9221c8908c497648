"""Runs the metadata sources of one cluster and turns their events into snapshots.

The console, one-shot commands and the recorder all use this package. Start with `connect.py`, which decides
which sources a cluster gets. A source emits events and holds no UI state. The first event after a pause is
processed at once, and later events are collected for 50 ms. The reducer (`snapshot_reducer.py`) turns each
batch into the next snapshot in one pass.

The reducer keeps each source's state. The snapshot shows the best source that is not stale: the metadata log,
then ZooKeeper, then polling. For the same topic ID, a lower leader epoch is rejected. A source that fails is
reported on screen and restarted with backoff, while the others keep running.

In the console, all I/O for a cluster runs on one thread with its own event loop (`feed.py`), so a stalled
terminal delays neither Kafka nor ZooKeeper. Reducing and problem detection run on a third thread
(`state_publisher.py`), so a large cluster does not block that loop either. One-shot commands (`oneshot.py`)
need only the snapshot (`snapshot_publisher.py`).
"""
