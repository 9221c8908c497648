"""Compares the topics of two clusters, for `ktui topic diff` and for the copies that MirrorMaker makes.

`side.py` reads one cluster, `compare.py` finds the differences, and `safety.py` picks those that weaken a copy.
`config_spread.py` compares the configs of topics or brokers within one cluster.
"""
