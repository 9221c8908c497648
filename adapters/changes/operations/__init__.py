"""The operations that change a cluster, a connector or a schema registry, one per module.

Each module has an `Operation` subclass that plans, applies and verifies one type of `Change`. They are all
listed in `adapters/changes/registry.py`. Start with `add_partitions.py`, which is a short and complete example.
"""
