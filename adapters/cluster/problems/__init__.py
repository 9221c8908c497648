"""Detects problems with brokers, controllers, partitions and disks in a cluster snapshot.

Each module has checks that take a snapshot and yield `Problem` objects. Start with `brokers.py`, which uses the
partition counts from `replica_deficits.py`.
"""
