"""Local Kafka clusters with KRaft or ZooKeeper, and fault injection for them.

Start reading at `cluster.py`, whose `Sandbox` class starts and stops a cluster, and at `spec.py`, which has its
settings and status types. `artifacts/` provides Java and the jars, `nodes/` manages the server processes, and
`security/` creates certificates and users.
"""
