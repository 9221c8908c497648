"""The screen that shows the KRaft controller quorum, or the controller of a ZooKeeper cluster.

Start with `view.py`. `rows.py` builds the summary and the table, and `leader_history.py` shows past leaders.
"""
