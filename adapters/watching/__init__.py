"""Watches clusters while nobody looks: `ktui watch`.

A watcher (`watcher.py`) runs the sources of one cluster and hands each picture to the alerts and the metrics. What
must outlive it lies in a folder for each cluster (`memory.py`): its alerts, a refused login (`logins.py`), and the last
day (`day.py`), which the console reads too. `dispatch.py` runs the delivery of its alerts.
"""
