"""Reads and manages Kafka Connect connectors through the workers' REST API.

Start with `model.py` for the data types and `worker.py` for the REST client. `clusters.py` queries several
Connect clusters, and `poller.py` polls them. `secrets.py` masks the secrets in a config before any other code
sees them, and `configuration.py` restores them when the config is sent back.
"""
