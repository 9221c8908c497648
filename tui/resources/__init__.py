"""The screens, commands and required permissions of each resource type, with one module per type.

Each module exports a `ResourceType` as `RESOURCE_TYPE`. `users.py` is a short example to start with.
"""

from typing import Final

FILES: Final = (
    "cluster", "topics", "partitions", "brokers", "loggers", "records", "groups", "acls", "users", "quotas",
    "connectors", "schemas", "dlq", "transactions",
)  # fmt: skip
"""The modules that define resource types, in the order that the help lists their commands."""
