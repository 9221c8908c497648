"""Kafka Connect in a sandbox. `worker_properties.py` configures the workers, and `sample_connectors.py` creates
connectors to practice on.
"""
