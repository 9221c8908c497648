"""The names that `--screen` accepts.

Every command builds this option, so the names are listed here instead of being read from the catalogue of screens
(`tui/actions/screens.py`). A test keeps the two in step.
"""

from typing import Final

SCREENS: Final = (
    "overview", "brokers", "topics", "partitions", "problems", "groups", "events", "tail", "quorum", "connectors",
    "prefixes", "review", "mirror", "chart", "reassignments", "safe-to-stop", "latency", "upgrade", "acls", "users",
    "quotas", "schemas", "dlq", "transactions",
)  # fmt: skip
SYNONYMS: Final = (
    "urp",
    "lag",
    "records",
    "controllers",
    "unused",
    "acl",
    "schema",
    "subjects",
    "dead-letters",
)
"""The other words that open these screens in the console."""
RECORDED: Final = (
    "overview", "brokers", "topics", "partitions", "problems", "groups", "events", "quorum", "connectors", "prefixes",
    "chart", "latency",
)  # fmt: skip
"""The screens that a recording has data for."""
