"""The implementation of `ktui broker log-level`."""

import asyncio
from typing import Any

import click

from ktui.adapters.changes.loggers import read_loggers
from ktui.adapters.changes.operations.set_log_level import SetLogLevel, SetLogLevelOperation
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.change_report import current_report
from ktui.tui.cli.changes.change_command import parse_field_values
from ktui.tui.cli.changes.run_change import execute_change
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.printing import print_change_result
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Place, Report
from ktui.tui.text.sanitise import safe


def handle_log_level(target: ConnectionConfig, given: dict[str, Any]) -> None:
    """Run `ktui broker log-level` with the parsed options, and exit the process."""
    operation = SetLogLevelOperation()
    as_json = given["as_json"]
    as_csv = given["as_csv"]
    values = parse_field_values(operation, given)
    if values["level"] is None:
        if values["duration_ms"] is not None:
            raise click.UsageError("--for requires a LOGGER and a LEVEL.")
        run_command(
            lambda: list_levels(
                target, values["broker"], values["logger"] or "", as_json=as_json, as_csv=as_csv
            )
        )
    if as_csv:
        raise click.UsageError("--csv applies only to listing log levels, not to setting one.")
    if as_json:
        current_report().use_json()
    change = operation.build_change(values)
    run_command(lambda: set_level(target, change))


async def list_levels(
    target: ConnectionConfig, broker: int, text: str, *, as_json: bool, as_csv: bool
) -> int:
    """Print the levels of the loggers whose name contains `text`, ignoring case."""
    async with open_cluster(target, scope=BROKERS) as cluster:
        await cluster.wait_until_reachable()
        levels = await read_loggers(cluster.operator.admin, broker)
    selected = {name: level for name, level in levels.items() if text.lower() in name.lower()}
    if not selected:
        message = f"No logger of broker {broker} has {text!r} in its name."
        raise kafka_error(ErrorCode.INVALID_CONFIG, message)
    report: Report[dict[str, str]] = Report(
        rows=[{"name": name, "level": level} for name, level in selected.items()],
        gaps=(),
        document=dict,
        envelope=lambda: {"broker": broker, "loggers": ROWS},
        columns=(
            Column("LOGGER", "name", lambda row: safe(row["name"]), place=Place.LAST),
            Column("LEVEL", "level", lambda row: safe(row["level"])),
        ),
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


async def set_level(target: ConnectionConfig, change: SetLogLevel) -> int:
    """Set a log level. With a duration, wait and then restore the level, also after a signal or an error."""
    SetLogLevelOperation().check(change)
    is_over = asyncio.Event()

    def on_restore(message: str, is_failure: bool) -> None:
        is_over.set()
        if not is_failure:
            print_change_result(safe(message))

    async with open_cluster(target, for_change=True, needs_configs=False) as cluster:
        await cluster.wait_until_reachable()
        timers = cluster.log_level_timers
        timers.report = on_restore
        try:
            code = await execute_change(cluster.operator, change)
            if timers.pending:
                print_note("waiting to restore the level. Press Ctrl-C to restore it now.")
                await is_over.wait()
        finally:
            try:
                await timers.finish()
            finally:  # A second signal interrupts the restore.
                for timer in timers.pending.values():
                    print_error(timer.failure_message)
        return ExitCode.UNKNOWN if timers.pending else code
