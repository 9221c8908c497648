"""Checks whether a cluster is ready to migrate from ZooKeeper to KRaft, and to upgrade to a Kafka release.

Start at `check.py`. It reads `facts.py` from the cluster, derives the `route.py`, and applies the table in
`rules.py`. A new Kafka release needs rows in `levels.py` and `rules.py`.
"""
