"""The `ktui acl` commands, which list, check, create and delete ACLs."""

from collections.abc import Callable
from typing import Any, Final

import click

from ktui.adapters.acls.model import CLUSTER_NAME, ResourceKind
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.tui.cli.acls import reading
lazy from ktui.tui.cli.acls.reading import check_access

ONE_RESOURCE_MESSAGE: Final = (
    "Specify exactly one of --topic, --group, --transactional-id, --delegation-token, "
    "--user-principal or --cluster."
)
_RESOURCES: Final = (
    click.option("--topic", metavar="TOPIC", help="Topic name."),
    click.option("--group", metavar="GROUP", help="Consumer group name."),
    click.option("--transactional-id", metavar="ID", help="Transactional ID."),
    click.option("--delegation-token", metavar="ID", help="Delegation token ID."),
    click.option(
        "--user-principal", metavar="PRINCIPAL", help="User resource for token operations, e.g. User:alice."
    ),
    click.option("--cluster", is_flag=True, help="The cluster resource."),
)


@click.group(cls=CommandGroup)
def acl() -> None:
    """List, create, delete and check ACLs."""


def resource_options[R](command: Callable[..., R]) -> Callable[..., R]:
    """Add the options that select an ACL resource, named as in kafka-acls."""
    for option in reversed(_RESOURCES):
        command = option(command)
    return command


def pop_resource(given: dict[str, Any]) -> tuple[ResourceKind, str] | None:
    """Remove the resource options from `given`, and return the selected type and name, or None if there is none.

    Raises UsageError if more than one resource was specified.
    """
    found = [
        (kind, name)
        for kind, name in (
            (ResourceKind.TOPIC, given.pop("topic")),
            (ResourceKind.GROUP, given.pop("group")),
            (ResourceKind.TRANSACTIONAL_ID, given.pop("transactional_id")),
            (ResourceKind.DELEGATION_TOKEN, given.pop("delegation_token")),
            (ResourceKind.USER, given.pop("user_principal")),
            (ResourceKind.CLUSTER, CLUSTER_NAME if given.pop("cluster") else None),
        )
        if name is not None
    ]
    if len(found) > 1:
        raise click.UsageError(ONE_RESOURCE_MESSAGE)
    return found[0] if found else None


@acl.command("list")
@click.option(
    "--principal",
    metavar="PRINCIPAL",
    help="Show only ACLs that apply to this principal (e.g. User:alice), including wildcard ACLs.",
)
@resource_options
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
@allow_incomplete_option
@connection_options
def list_acls(
    target: ConnectionConfig, *, principal: str | None, as_json: bool, as_csv: bool, **given: Any
) -> None:
    """List ACLs.

    Filter by principal or resource to see only the ACLs that apply to it, including prefixed and wildcard ACLs.
    """
    resource = pop_resource(given)
    require_address(target)
    run_command(lambda: reading.list_acls(target, principal, resource, as_json=as_json, as_csv=as_csv))


@acl.command("check")
@click.argument("principal", metavar="PRINCIPAL")
@resource_options
@click.option("--host", metavar="HOST", help="Check access from this host.  [default: any host]")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@connection_options
def check(target: ConnectionConfig, principal: str, *, host: str | None, as_json: bool, **given: Any) -> None:
    """Check what a principal is allowed to do with a resource.

    Shows which ACL decides each operation. Write PRINCIPAL with its type, e.g. User:alice.
    """
    resource = pop_resource(given)
    if resource is None:
        raise click.UsageError(ONE_RESOURCE_MESSAGE)
    if ":" not in principal:
        raise click.UsageError(f"The principal needs a type, e.g. User:{principal}.")
    require_address(target)
    run_command(lambda: check_access(target, principal, resource, host, as_json=as_json))


create = ChangeCommand(
    "create",
    "create-acls",
    """Create ACLs.

    Creates one ACL per operation, or all the ACLs that a consumer or producer needs, and waits until the cluster
    reports them.
    """,
)
acl.add_command(create)
delete = ChangeCommand(
    "delete",
    "delete-acls",
    """Delete ACLs.

    Deletes only exact matches: one ACL per operation, or the set of ACLs for a consumer or producer.
    """,
)
acl.add_command(delete)
