"""Base classes and helpers for the operations that change client quotas.

Start with `quota_operation.py`. `quota_fields.py` defines the input fields, and `kafka_command.py` builds the
equivalent `kafka-configs.sh` command.
"""
