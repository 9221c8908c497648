"""What can be seen of each kind of thing, and done with one: one file for each kind."""

from typing import Final

FILES: Final = (
    "cluster", "topics", "partitions", "brokers", "records", "groups", "acls", "users", "quotas", "connectors",
    "schemas", "dead_letters",
)  # fmt: skip
"""Their commands stand in the help in this order."""
