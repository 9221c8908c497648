"""Detects problems with brokers, controllers, partitions and disks in a cluster snapshot.

Each module has checks that take a snapshot and yield `Problem` objects. Start with `brokers.py`, which uses the
partition counts from `replica_deficits.py`.

`node_states.py` decides the state that is shown for each node, and only `quorum_replicas.py` matches quorum
replicas. A broker that refuses ktui counts as down only if the metadata is frozen too. Problems that need history
(a broker that is catching up, is flapping or has a new disk) keep it in `ProblemDetector`.
"""
