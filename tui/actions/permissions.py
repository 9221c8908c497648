"""The permissions that each screen and command requires, and what is shown without them.

The help screen and `docs/reference/permissions.md` are generated from this registry. Run `python3 dev.py man` to update
the page.
"""

from functools import cache
from typing import Final

from ktui.tui.actions.required_permissions import (
    CONFIGS_OF_CLUSTER,
    CONFIGS_OF_GROUP,
    CONFIGS_OF_TOPIC,
    DESCRIBE_CLUSTER,
    DESCRIBE_GROUP,
    DESCRIBE_TOPIC,
    READ_TOPIC,
    DataAccess,
    RequiredPermission,
)
from ktui.tui.actions.resource_types import KINDS
lazy from ktui.adapters.changes.change import DocumentedChange
lazy from ktui.adapters.changes.registry import OPERATIONS_BY_NAME

__all__ = (
    "CONFIGS_OF_CLUSTER",
    "CONFIGS_OF_TOPIC",
    "DESCRIBE_CLUSTER",
    "DESCRIBE_GROUP",
    "DESCRIBE_TOPIC",
    "MONITORING_PERMISSIONS",
    "READ_ACCESS",
    "READ_TOPIC",
    "DataAccess",
    "RequiredPermission",
    "documented_changes",
)  # fmt: skip


READ_ACCESS: Final = tuple(seen for kind in KINDS for seen in kind.read_access())
"""The read-only data that ktui shows, with the permissions that each item requires."""


@cache
def documented_changes() -> tuple[DocumentedChange, ...]:
    """Return the documented uses of every cluster operation, with their required permissions."""
    return tuple(use for operation in OPERATIONS_BY_NAME.values() for use in operation.documented_changes)


MONITORING_PERMISSIONS: Final = (
    DESCRIBE_TOPIC,
    CONFIGS_OF_TOPIC,
    DESCRIBE_GROUP,
    CONFIGS_OF_GROUP,
    DESCRIBE_CLUSTER,
    CONFIGS_OF_CLUSTER,
)
"""The permissions that, granted on all resources, fill every screen. None of them allows reading records or
making changes.
"""
