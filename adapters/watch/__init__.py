"""Monitors clusters unattended, for `ktui watch`.

Start in `watcher.py`, which passes each cluster state to the alerts and metrics. `supervisor.py` keeps the
cluster's sources running, and `dispatch.py` delivers the alerts. State that must survive a restart is kept in
one directory per cluster (`state_store.py`): the alerts, authentication failures (`auth_failures.py`), and the
health history of the last day (`day.py`), which the console also reads.
"""
