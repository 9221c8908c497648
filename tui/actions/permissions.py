"""The permissions that each screen and command requires, and what is shown without them.

The help screen and `docs/permissions.md` are generated from this registry. Run `python3 dev.py man` to update
the page.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import TYPE_CHECKING, Final

from ktui.adapters.acls.model import ResourceKind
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
from ktui.tui.actions.screens import BY_NAME, SCREENS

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
    "permissions_markdown",
    "screens_showing",
)  # fmt: skip

if TYPE_CHECKING:
    from ktui.adapters.changes.change import DocumentedChange


READ_ACCESS: Final = tuple(seen for kind in KINDS for seen in kind.read_access())
"""The read-only data that ktui shows, with the permissions that each item requires."""


def screens_showing(seen: DataAccess) -> tuple[str, ...]:
    """Return the names of the screens that show this data and can be opened by a command."""
    return tuple(screen.name for screen in SCREENS if screen.help and seen.name in screen.needs)


@cache
def documented_changes() -> tuple[DocumentedChange, ...]:
    """Return the documented uses of every cluster operation, with their required permissions."""
    from ktui.adapters.changes.registry import OPERATIONS_BY_NAME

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


def permissions_markdown() -> str:
    """Return the Markdown source of the "Required ACLs" documentation page."""
    return "\n".join(_markdown_lines()) + "\n"


def _markdown_lines() -> Iterator[str]:
    """Yield the lines of the "Required ACLs" documentation page."""
    yield "# Required ACLs"
    yield ""
    yield "A missing permission disables only the feature that needs it. The console names the missing permission"
    yield "and shows everything else. Run `ktui doctor` to see which cluster permissions your principal has."
    yield ""
    yield "## Read access"
    yield ""
    yield "| Data | Permission | Screens | Commands | Without the permission |"
    yield "|---|---|---|---|---|"
    for access in READ_ACCESS:
        words = tuple(BY_NAME[name].command.aliases[0] for name in screens_showing(access))
        usages = (_format_code_list(words, ":"), _format_code_list(access.shell, "ktui "))
        yield f"| {access.what} | {access.permissions_text or 'none'} | {usages[0]} | {usages[1]} | {access.without} |"
    yield ""
    yield "Topic and Group permissions are required on each topic or group that you want to see. An ACL on `*`"
    yield "covers all of them. Read, Write, Delete and Alter imply Describe. AlterConfigs implies DescribeConfigs."
    yield ""
    yield "The ACLs below let a principal monitor the whole cluster, but not read records or make changes."
    yield ""
    yield "**If your cluster sets `allow.everyone.if.no.acl.found=true`,** these ACLs lock out every client that"
    yield "has no ACLs of its own. Create ACLs for those clients first."
    yield ""
    resources = (
        (ResourceKind.TOPIC, "--topic '*'"),
        (ResourceKind.GROUP, "--group '*'"),
        (ResourceKind.CLUSTER, "--cluster"),
    )
    for kind, name in resources:
        operations = " ".join(
            f"--operation {grant.operation.value}" for grant in MONITORING_PERMISSIONS if grant.kind is kind
        )
        yield f"    ktui acl create -b broker1:9092 --allow-principal User:watch {operations} {name}"
    yield ""
    yield "## Changes"
    yield ""
    yield "| Change | Permission | Commands |"
    yield "|---|---|---|"
    for change in documented_changes():
        permissions = change.permissions_text or "none"
        yield f"| {change.what} | {permissions} | {_format_code_list(change.commands, 'ktui ')} |"
    yield ""
    yield "If the brokers report that a permission is missing, ktui rejects the change before sending it. Permissions"
    yield "cannot be checked for a topic that does not exist yet, so in that case the cluster rejects the request."
    yield "In ZooKeeper mode, Delete on Cluster does not allow deleting topics."
    yield ""
    yield "Kafka Connect has no ACLs: anyone who can access a Connect worker can change its connectors."
    yield "Schema Registry has its own permissions, which apply to the credentials in its URL."


def _format_code_list(names: tuple[str, ...], prefix: str) -> str:
    """Format names as comma-separated Markdown code spans, each with the prefix."""
    return ", ".join(f"`{prefix}{name}`" for name in names)
