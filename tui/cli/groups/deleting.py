"""The implementation of `ktui group delete`."""

from collections.abc import Sequence
from typing import Any

from ktui.adapters.changes.operations.delete_group import DeleteGroup
from ktui.adapters.changes.operations.delete_groups import DeleteGroupsOperation
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import CONFIRMED
from ktui.tui.cli.changes.run_change import change_cluster, check_confirmed_names
from ktui.tui.cli.exits import run_command


def run_delete_command(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui group delete` with the parsed command-line options in `given`."""
    run_command(lambda: delete_groups(target, given["groups"], given[CONFIRMED]))


async def delete_groups(target: ConnectionConfig, names: Sequence[str], confirmed: Sequence[str]) -> int:
    """Delete the groups with one plan, and return the exit code.

    For several groups, naming each of them in `confirmed` replaces the phrase that is typed at the prompt.
    """
    if len(set(names)) == 1:
        return await change_cluster(
            target, DeleteGroup(names[0]), confirmed=confirmed[-1] if confirmed else None
        )
    operation = DeleteGroupsOperation()
    change = operation.build_change({"groups": names})
    operation.check(change)
    if not target.is_dry_run:
        check_confirmed_names(change.names, confirmed, "groups")
    phrase = operation.confirmation(change).expected if set(confirmed) == set(names) else None
    return await change_cluster(target, change, confirmed=phrase)
