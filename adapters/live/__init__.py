"""Runs the sources of one cluster and turns their events into snapshots.

The console, one-shot commands and the recorder all use it.

`connect.py` decides which sources a cluster gets. A source yields events and holds no screen state. The
feed (`feed.py`) takes the first event after a pause at once, collects what follows for 50 ms, and gives the
batch to the reducer (`snapshot_reducer.py`), which makes the next snapshot in one pass. The reducer keeps the view
of each source. The snapshot shows the best one that is not stale: metadata log, then ZooKeeper, then
polling. For the same topic id a lower leader epoch is rejected. A source that fails becomes a fault on the
screen and is restarted with back-off; the others go on.

All I/O of a cluster is on one thread with its own event loop: a terminal that stalls holds up neither Kafka
nor ZooKeeper. The console reduces and judges on a third one (`picture.py`), so that a large cluster does not
hold up that loop either. One-shot commands need only the snapshot (`snapshot_maker.py`).
"""
