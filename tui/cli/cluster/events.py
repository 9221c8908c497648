"""The `ktui events` command, which streams cluster changes until interrupted."""

from __future__ import annotations

import asyncio

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.formats import counted
from ktui.tui.cli.connect_option import connect_option, with_connect
from ktui.tui.cli.exits import print_error, run_command
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.output import AsyncStdout


@click.command(cls=CliCommand)
@click.option("--json", "as_json", is_flag=True, help="Print every change as one line of JSON.")
@connect_option
@connection_options
def events(target: ConnectionConfig, *, connect: str | None, as_json: bool) -> None:
    """Stream broker, leader and ISR changes.

    Runs until interrupted. Changes with the same cause are grouped into one line, which is printed again when the
    group grows or ends. With --json, every change gets its own line, and causes come before their effects. With
    --kafka-connect, connector failures and recoveries are included.
    """
    require_address(target)
    target = with_connect(target, connect)
    run_command(lambda: _stream_events(target, as_json=as_json))


async def _stream_events(target: ConnectionConfig, *, as_json: bool) -> int:
    """Print cluster events until the command is interrupted or standard output is closed."""
    from ktui.adapters.client.connections.blocking.policy import Role
    from ktui.adapters.live.oneshot import open_cluster
    from ktui.tui.cli.cluster.event_lines import GroupedEventPrinter, JsonEventPrinter

    async with open_cluster(
        target, with_settings=True, with_connectors=True, follows_replacement=True, role=Role.STATUS
    ) as cluster:
        output = AsyncStdout()
        printer = JsonEventPrinter(cluster.timeline) if as_json else GroupedEventPrinter(cluster.timeline)
        tasks = [asyncio.create_task(printer.write(output)), asyncio.create_task(output.wait_closed())]
        try:
            snapshot = await cluster.connected()
            if not as_json:
                watched = counted(len(snapshot.brokers), "broker")
                loading_note = (
                    "" if snapshot.is_loaded else ". Topic changes will appear once all topics are loaded"
                )
                print_error(f"watching {watched} for changes{loading_note}")
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                task.result()
        finally:
            for task in tasks:
                task.cancel()
    return 0
