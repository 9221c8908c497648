"""Everything that talks to the outside world: Kafka, ZooKeeper and the sandbox, and the models of their state.

Nothing in this package depends on a terminal. Start with `cluster/` for the model, `client/` for the Kafka
client and `live/` for following a running cluster. ARCHITECTURE.md describes the layers.
"""
