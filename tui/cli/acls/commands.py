"""`ktui acl`: list rules, check what a principal may do, make and delete rules."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, TypeVar

import click

from ktui.adapters.acls.model import CLUSTER_NAME, ResourceKind
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.options import connection_options, require_address

R = TypeVar("R")
ONE_RESOURCE: Final = (
    "Give one of --topic, --group, --transactional-id, --delegation-token, --user-principal and --cluster."
)
_RESOURCES: Final = (
    click.option("--topic", metavar="T", help="A topic."),
    click.option("--group", metavar="G", help="A group."),
    click.option("--transactional-id", metavar="ID", help="A transactional id."),
    click.option("--delegation-token", metavar="ID", help="A delegation token."),
    click.option("--user-principal", metavar="P", help="A user whose tokens it is about: User:alice."),
    click.option("--cluster", is_flag=True, help="The cluster itself."),
)


@click.group()
def acl() -> None:
    """Access rules (ACLs)."""


# The options that name what an access rule is about.
def resource_options(command: Callable[..., R]) -> Callable[..., R]:
    """As kafka-acls names resources."""
    for option in reversed(_RESOURCES):
        command = option(command)
    return command


def taken_resource(given: dict[str, Any]) -> tuple[ResourceKind, str] | None:
    """Take the one resource out of what was given; None: none was."""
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
        raise click.UsageError(ONE_RESOURCE)
    return found[0] if found else None


@acl.command("list")
@click.option(
    "--principal", metavar="P", help="Rules for this principal (User:alice), those for all included."
)
@resource_options
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def list_acls(target: ConnectionConfig, *, principal: str | None, as_json: bool, **given: Any) -> None:
    """All rules, or those that concern a principal or a resource, patterns included."""
    from ktui.tui.cli.acls.reading import list_acls

    resource = taken_resource(given)
    require_address(target)
    run_command(lambda: list_acls(target, principal, resource, as_json=as_json))


@acl.command("check")
@click.argument("principal", metavar="P")
@resource_options
@click.option("--host", metavar="H", help="From this host; without it: from anywhere.")
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@connection_options
def check(target: ConnectionConfig, principal: str, *, host: str | None, as_json: bool, **given: Any) -> None:
    """What the principal (User:alice) may do with the resource by the rules, and which rule decides."""
    from ktui.tui.cli.acls.reading import check_access

    resource = taken_resource(given)
    if resource is None:
        raise click.UsageError(ONE_RESOURCE)
    if ":" not in principal:
        raise click.UsageError(f"Write the principal with its type: User:{principal}.")
    require_address(target)
    run_command(lambda: check_access(target, principal, resource, host, as_json=as_json))


create = ChangeCommand(
    "create",
    "create-acls",
    "Make rules, one for each operation or all that a consumer or producer needs, and wait until they are there.",
)
acl.add_command(create)
delete = ChangeCommand(
    "delete",
    "delete-acls",
    "Delete exactly these rules, one for each operation, or all of a consumer or producer.",
)
acl.add_command(delete)
