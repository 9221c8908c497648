"""The `ktui events` command, which streams cluster changes until interrupted, or prints earlier ones."""

import asyncio
import time
from functools import partial
from itertools import islice
from typing import Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.formats import counted
from ktui.tui.cli.connect_option import connect_option, with_connect
from ktui.tui.cli.exits import print_error, print_note, run_command
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.output import AsyncStdout
from ktui.tui.cli.since import parse_since
lazy from ktui.adapters.client.connections.blocking.policy import Role
lazy from ktui.adapters.events.past.model import PastQuery
lazy from ktui.adapters.live.oneshot import open_cluster, require_topics
lazy from ktui.adapters.live.past_events import read_past, with_epoch_hint
lazy from ktui.adapters.polling.scope import WHOLE_CLUSTER
lazy from ktui.tui.cli.console import primary_address
lazy from ktui.tui.cli.events.lines import (
    MAX_LINES_PER_WRITE,
    GroupedEventPrinter,
    JsonEventPrinter,
    past_json_lines,
    past_text_lines,
)
lazy from ktui.tui.console.recordings import read_recorded_events
lazy from ktui.tui.text.past_events import full_history_advice

_RECORDING_CPU_S: Final = 30.0
"""More than a console spends on a recording, because the user is waiting for this result."""


@click.command(cls=CliCommand)
@click.option(
    "--since",
    metavar="TIME",
    help="Print the changes since this long ago, or since this time (UTC unless it names a zone), and exit.",
)
@click.option("--json", "as_json", is_flag=True, help="Print every change as one line of JSON.")
@connect_option
@connection_options
def events(target: ConnectionConfig, *, since: str | None, connect: str | None, as_json: bool) -> None:
    """Stream cluster events, or list past ones.

    Runs until interrupted. Changes with the same cause are grouped into one line, which is printed again when the
    group grows or ends. With --json, every change gets its own line, and causes come before their effects. With
    --kafka-connect, connector failures and recoveries are included.

    With --since, the source is the metadata log (with --live-log), a recording, ZooKeeper or leader epochs, whichever
    is available first. The first line names the source, its period and what it cannot show.
    """
    since_ms = None if since is None else parse_since(since, round(time.time() * 1000))
    require_address(target)
    if since_ms is not None:
        run_command(lambda: _print_past(target, since_ms / 1000, as_json=as_json))
    target = with_connect(target, connect)
    run_command(lambda: _stream_events(target, as_json=as_json))


async def _print_past(target: ConnectionConfig, since: float, *, as_json: bool) -> int:
    """Print the events since a time. The exit code is 0 even with gaps, because the first line states them."""
    read_recorded = partial(read_recorded_events, target.name or primary_address(target))
    async with open_cluster(target, with_timeline=False, scope=WHOLE_CLUSTER) as cluster:
        snapshot = require_topics(await cluster.snapshot())
        query = PastQuery(now := time.time(), now - since, _RECORDING_CPU_S)
        past = await read_past(cluster.live, snapshot, query, read_recorded)
        past = await with_epoch_hint(past, cluster.live, snapshot)
    output = AsyncStdout()
    lines = past_json_lines(past) if as_json else past_text_lines(past)
    while batch := list(islice(lines, MAX_LINES_PER_WRITE)):
        await output.write(batch)
    if not as_json and not (past.source and past.source.is_continuous):
        print_note(" ".join(full_history_advice(snapshot, uses_log=target.live_log)))
    return 0


async def _stream_events(target: ConnectionConfig, *, as_json: bool) -> int:
    """Print cluster events until the command is interrupted or standard output is closed."""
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
