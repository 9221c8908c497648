"""The implementation of `ktui partition elect --unclean`."""

from typing import Any, NoReturn

import click

from ktui.adapters.changes.operations.elect_unclean import ElectUnclean, forecast_documents
from ktui.adapters.changes.reassignments.request import parse_partitions
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.live.oneshot import open_cluster
from ktui.tui.cli.changes.change_command import CONFIRMED
from ktui.tui.cli.changes.run_change import execute_change, print_message, print_plan_notes
from ktui.tui.cli.exits import ExitCode, print_error, run_command
from ktui.tui.cli.printing import print_change_result, print_json


def handle_unclean(target: ConnectionConfig, given: dict[str, Any]) -> NoReturn:
    """Run `ktui partition elect --unclean` with the parsed options, and exit the process."""
    if given["is_all"] or len({argument.partition(":")[0].strip() for argument in given["partitions"]}) != 1:
        raise click.UsageError("--unclean requires exactly one topic, such as orders or orders:0,3.")
    if given[CONFIRMED] is not None and not given["is_real"]:
        raise click.UsageError("--confirm requires --execute.")

    async def run() -> int:
        ((topic, indexes),) = parse_partitions(given["partitions"]).items()
        return await elect_unclean(
            target,
            ElectUnclean(topic, indexes),
            is_real=given["is_real"],
            confirmed=given[CONFIRMED],
            as_json=given["as_json"],
        )

    run_command(run)


async def elect_unclean(
    target: ConnectionConfig, change: ElectUnclean, *, is_real: bool, confirmed: str | None, as_json: bool
) -> int:
    """Print the plan of an unclean election, and run the election if `is_real` is set."""
    async with open_cluster(target, for_change=True) as cluster:
        await cluster.wait_until_reachable()
        try:
            plan = await cluster.operator.plan(change)
        except NothingToDoError:
            if as_json:
                print_json({"partitions": []})
            raise
        assert isinstance(plan.change, ElectUnclean)
        if as_json:
            print_json({"partitions": forecast_documents(plan.change)})
        elif not is_real or confirmed is not None:  # The prompt shows the facts itself.
            for fact in plan.facts:
                print_message(fact)
        if not is_real:
            print_plan_notes(cluster.operator, plan, then="add --execute to run the election.")
            return ExitCode.DONE
        report = print_error if as_json else print_change_result
        return await execute_change(cluster.operator, plan, confirmed=confirmed, print_result=report)
