"""Generates `docs/reference/permissions.md` from the registry of permissions."""

from collections.abc import Iterator

from ktui.adapters.acls.model import ResourceKind
from ktui.tui.actions.permissions import MONITORING_PERMISSIONS, READ_ACCESS, DataAccess, documented_changes
from ktui.tui.actions.screens import BY_NAME, SCREENS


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
        words = tuple(BY_NAME[name].command.aliases[0] for name in _screens_showing(access))
        usages = (_format_code_list(words, ":"), _format_code_list(access.shell, "ktui "))
        yield f"| {access.what} | {access.permissions_text or 'none'} | {usages[0]} | {usages[1]} | {access.without} |"
    yield ""
    yield "Topic and Group permissions are required on each topic or group that you want to see. An ACL on `*`"
    yield "covers all of them. Read, Write, Delete and Alter imply Describe. AlterConfigs implies DescribeConfigs."
    yield ""
    yield "The ACLs below let a principal monitor the whole cluster, but not read records or make changes."
    yield ""
    yield "With `allow.everyone.if.no.acl.found=true`, resources without ACLs are already open to the principal."
    yield "Run these commands only when you"
    yield "[close such a cluster](../guide/connect-schemas-acls.md#close-an-open-cluster)."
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
    yield "cannot be checked for a topic that does not exist yet, or on Cluster without Describe on Cluster. The"
    yield "cluster then rejects the request, for example a deletion, which Delete on Cluster would allow."
    yield "In ZooKeeper mode, Delete on Cluster does not allow deleting topics."
    yield ""
    yield "Kafka Connect has no ACLs: anyone who can access a Connect worker can change its connectors."
    yield "Schema Registry has its own permissions, which apply to the credentials in its URL."


def _screens_showing(seen: DataAccess) -> tuple[str, ...]:
    """Return the names of the screens that show this data and can be opened by a command."""
    return tuple(screen.name for screen in SCREENS if screen.help and seen.name in screen.needs)


def _format_code_list(names: tuple[str, ...], prefix: str) -> str:
    """Format names as comma-separated Markdown code spans, each with the prefix."""
    return ", ".join(f"`{prefix}{name}`" for name in names)
