"""The implementation of `ktui upgrade check` and `ktui upgrade features`."""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.common.errors import NotSupportedError, RequestError
from ktui.adapters.live.advice import with_advice
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.upgrades.check import UpgradeCheck
from ktui.adapters.upgrades.facts import Evidence
from ktui.adapters.upgrades.levels import Release
from ktui.tui.cli.exits import ExitCode, print_error, print_note, write_error
from ktui.tui.cli.printing import print_json, print_lines, print_text
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.cli.upgrades.text import feature_lines, features_document, report_document, report_lines

_EXIT_CODES: Final = {True: ExitCode.DONE, False: ExitCode.UNHEALTHY, None: ExitCode.NO_CONNECTION}
_LOG_INTERVAL_S: Final = 2.0
"""The time between progress lines when standard error is not a terminal."""
_CLEAR_LINE: Final = "\r\x1b[K"


async def check_upgrade(target: ConnectionConfig, release: Release, *, as_json: bool) -> int:
    """Check the cluster for a release, print the report and return the exit code."""
    try:
        with _progress_line() as progress:
            progress("reading the cluster metadata")
            async with open_cluster(target, needs_configs=True, with_timeline=False) as cluster:
                check = UpgradeCheck(
                    target, cluster.pool, cluster.controllers, cluster.live.zookeeper_session, progress
                )
                report = await check.run(
                    await cluster.snapshot(), release, partial(format_ktui_command, target=target)
                )
    except (RequestError, NotSupportedError) as error:  # Exit code 1 would claim that a blocker was found.
        print_error(with_advice(error))
        return ExitCode.NO_CONNECTION
    if as_json:
        print_json(report_document(report))
    else:
        print_text(report_lines(report))
    return _EXIT_CODES[report.is_ready]


async def show_features(target: ConnectionConfig, *, as_json: bool) -> int:
    """Print the feature levels of every node that responds, and return the exit code."""
    async with open_cluster(target, with_timeline=False) as cluster:
        await cluster.wait_until_reachable()
        check = UpgradeCheck(target, cluster.pool, cluster.controllers, cluster.live.zookeeper_session)
        facts = await check.read_nodes()
        # ZooKeeper drops the registration of a broker that is down, so only its replicas reveal it.
        brokers = (await cluster.connected()).brokers
    missing = {each.id for each in brokers if each.state is BrokerState.MISSING} - {
        each.id for each in facts.brokers
    }
    facts = replace(facts, fenced_brokers=frozenset(missing.union(facts.fenced_brokers)))
    if as_json:
        print_json(features_document(facts))
    else:
        print_lines(feature_lines(facts))
    for controller in sorted(facts.unreachable_voters):
        print_note(f"cannot connect to controller {controller}")
    if Evidence.QUORUM in facts.gaps:
        print_note(f"controllers may be missing: {facts.gaps[Evidence.QUORUM]}")
    gaps = [f"broker {broker} is down" for broker in sorted(facts.fenced_brokers)]
    if Evidence.NODES in facts.gaps:
        gaps.append(facts.gaps[Evidence.NODES])
    return report_gaps(gaps)


@contextmanager
def _progress_line() -> Iterator[Callable[[str], None]]:
    """Yield a function that shows progress on standard error: in place on a terminal, and otherwise now and then."""
    is_terminal = sys.stderr.isatty()
    logged_at = time.monotonic()

    def show(message: str) -> None:
        nonlocal logged_at
        if is_terminal:
            write_error(f"{_CLEAR_LINE}{message}")
        elif time.monotonic() - logged_at >= _LOG_INTERVAL_S:
            logged_at = time.monotonic()
            print_note(message)

    try:
        yield show
    finally:
        if is_terminal:
            write_error(_CLEAR_LINE)
