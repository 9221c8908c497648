"""The names that `--screen` accepts.

Every command builds this option, so the names are listed here instead of being read from the catalogue of screens
(`tui/actions/screens.py`). A test keeps the two in step.
"""

from __future__ import annotations

from typing import Final

SCREENS: Final = (
    "overview", "brokers", "topics", "partitions", "problems", "groups", "events", "tail", "quorum", "connectors",
    "moves", "latency", "acls", "users", "quotas", "schemas", "transactions",
)  # fmt: skip
RECORDED: Final = (
    "overview", "brokers", "topics", "partitions", "problems", "groups", "events", "quorum", "connectors", "latency",
)  # fmt: skip
"""The screens that a recording has data for."""
