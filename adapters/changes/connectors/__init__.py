"""Base classes and helpers for the operations that change Kafka Connect connectors.

Start with `connector_operation.py`. `running_operation.py` and `offsets_operation.py` extend it, and
`config_checks.py` validates and verifies configurations.
"""
