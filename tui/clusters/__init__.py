"""The screen that lists all clusters, worst first.

Each cluster has the same feed as a console, on its own thread and at a tenth of the polling rate
(`watched.py`). A cluster that hangs therefore blocks no other, and a console that is opened on a cluster takes
over its feed with all the collected data. Each cluster state is reduced to a `ClusterSummary` (`summary.py`), from
which pure functions build the lines (`page.py`). Start reading at `app.py`.
"""
