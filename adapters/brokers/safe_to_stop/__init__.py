"""Decides whether a broker or controller is safe to stop, what would break, and which nodes to wait for.

Start in `model.py`, which defines the verdicts, and `judge.py`, which derives them from a snapshot. Both are
pure. `stop_check.py` builds that snapshot from the current responses of all brokers. `rolling_restart.py`
tracks a rolling restart, using the node states from `observation.py`.

A yes needs positive evidence for every precondition. `preconditions.py` checks them, and `probes.py` sends the
requests that a snapshot cannot replace. Each precondition is verified, violated or unverified.

All harm blocks a stop. Some occurs on every restart, however long one waits: a topic with one replica goes offline,
and a topic that needs all its replicas in sync rejects writes. Only such an outage can be accepted, which makes it a
warning (`outages.py`).

A replica counts only if its broker responds now, because after a crash the metadata shows the dead broker as in
sync for a few seconds.
"""
