"""The ways to leave ktui. Run as a program, this starts every kind of change and export, and stalls them all."""

import asyncio
import os
import signal
import sys
import threading
from collections.abc import Callable, Coroutine
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Final

from ktui.adapters.changes.batch import ChangeBatch
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.running_work import running_work
from ktui.tui.application.app import KtuiApp
from ktui.tui.cli.console import exit_console
from ktui.tui.cli.exits import run_command
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.exports import table_file
from ktui.tui.tty import terminal
from ktui.tui.views.records.tail import export, export_matches
from tests.adapters.changes.examples import EXAMPLES
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.programs.terminal import Terminal
from tests.support.records import record
from tests.tui.scripted_feed import ScriptedFeed

SIGNALS: Final = {"SIGINT": signal.SIGINT, "SIGHUP": signal.SIGHUP}
WAYS: Final = {"q": 130, "switch": 130, "SIGINT": 130, "SIGHUP": 129}
"""The ways to leave the console, with their exit codes."""
EXPORTS: Final = ("table.csv", "record-", "matches.jsonl")
"""The beginnings of the exports' file names."""


def leave(console: Terminal, way: str) -> None:
    """Leave the console. Quitting and switching must ask first."""
    if way in SIGNALS:
        console.signal(SIGNALS[way])
        return
    console.type("q" if way == "q" else ":clusters\r")
    console.wait_for("ktui is still working")
    console.type("yes\r")


def report_contains(text: str) -> Callable[[list[str]], bool]:
    """Return a check for a report that contains this text, wherever its lines are broken."""
    wanted = "".join(text.split())
    return lambda lines: wanted in (shown := "".join("".join(lines).split())) and "stillworking" not in shown


async def plan_example(name: str, root: Path) -> tuple[ChangeExecutor, ChangePlan]:
    """Plan an operation's example, with a state directory of its own."""
    kafka = SimulatedCluster()
    example = EXAMPLES[name]
    cluster_id = kafka.cluster_id
    example.prepare(kafka)
    kafka.cluster_id = cluster_id  # Some examples pick a random ID, but the next attempt needs the same one.
    paths = ChangePaths(root / name / "audit.jsonl", root / name / "deleted")
    executor = ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths)
    return executor, await executor.plan(example.change)


async def run_everything(root: Path, on_stalled: Callable[[], object]) -> None:
    """Start each piece of work once the previous one has stalled, because the examples share their servers."""
    has_stalled = asyncio.Event()
    tasks = []

    async def stall(*_: Any) -> None:
        has_stalled.set()
        await asyncio.Event().wait()

    async def send(_: object, context: ApplyContext, plan: ChangePlan, _change: object) -> None:
        context.report_sent(plan)
        await stall()

    async def start(work: Coroutine[Any, Any, object]) -> None:
        has_stalled.clear()
        tasks.append(asyncio.create_task(work))
        await has_stalled.wait()

    for operation in OPERATIONS_BY_NAME.values():
        type(operation).apply = send  # type: ignore[method-assign,assignment]
        executor, plan = await plan_example(operation.name, root)
        await start(executor.apply(plan, typed=plan.confirmation.expected))
    executor, _ = await plan_example("delete-topic", root / "batch")
    batch = ChangeBatch((DeleteTopic("orders"), DeleteTopic("others")))
    await start(batch.apply(executor, await batch.plan(executor)))
    for work in _exports(stall):
        await start(work)
    on_stalled()
    await asyncio.gather(*tasks, return_exceptions=True)


def _exports(stall: Any) -> list[Coroutine[Any, Any, str]]:
    anything: Any = SimpleNamespace(
        formats=None, samples={}, for_whole_records=lambda: anything, prepare=stall
    )
    vars(table_file).update(BUDGET_S=-1, table_lines=lambda *_: ["row"])
    vars(export_matches).update(create_decoder=lambda *_, **__: anything, _write_matches=stall)
    return [
        table_file.export_table(anything, (), Path("table.csv"), stall),
        export.export_records([record()], "record", anything, 0),
        export_matches._export(Path("matches.jsonl"), anything, anything, anything, None),
    ]


def main(root: Path, is_console: bool) -> None:
    os.fsync = lambda descriptor: None
    os.chdir(root / "exports")
    if not is_console:
        run_command(lambda: run_everything(root, lambda: terminal.write_line("Overview")))
    has_stalled = threading.Event()
    feed = ScriptedFeed()
    threading.Thread(target=asyncio.run, args=(run_everything(root, has_stalled.set),), daemon=True).start()
    has_stalled.wait()
    terminal.prepare()
    app = KtuiApp(feed, ConsoleSettings(name="local", can_switch=True))
    app.run()
    assert not (app.wants_another_cluster and running_work())
    exit_console(app, feed)


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2] == "console")
