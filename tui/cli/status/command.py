"""The `ktui status` command, which reports cluster health as text or JSON, with an exit code for scripts.

The modules that decode and print the responses are imported while the cluster prepares its slowest response.
"""

import asyncio
import time
from collections.abc import Callable, Sequence
from functools import wraps
from typing import Any, Final

import click

from ktui.adapters.live.advice import with_advice
from ktui.tui.cli.connect_option import connect_option, with_connect
from ktui.tui.cli.exits import ExitCode, print_error, run_command
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.output import has_reader
from ktui.tui.cli.param_types import Seconds
from ktui.tui.cli.printing import print_text
from ktui.tui.cli.status.check import StatusReport, check_status
lazy from ktui.adapters.client.connections.blocking.policy import Role
lazy from ktui.adapters.client.connections.cluster_options import options_with_zookeeper
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.adapters.cluster.model import ClusterSnapshot, Mode
lazy from ktui.adapters.common.suggestions import naming_cluster
lazy from ktui.adapters.live.oneshot import open_cluster
lazy from ktui.adapters.live.problem_detector import ProblemDetector
lazy from ktui.adapters.polling.head_start import prefetch_metadata
lazy from ktui.adapters.polling.scope import LIVE, WHOLE_CLUSTER
lazy from ktui.tui.cli.console import target_from_addresses
lazy from ktui.tui.cli.printing import print_json
lazy from ktui.tui.cli.status.all_clusters import run_all_profiles
lazy from ktui.tui.cli.status.connectors import ConnectorTimesCache
lazy from ktui.tui.cli.status.json import status_document
lazy from ktui.tui.cli.status.problems import problem_list_lines, problems_document
lazy from ktui.tui.cli.status.text import status_lines

MAX_JSON_PROBLEMS: Final = 1_000
MAX_TEXT_PROBLEMS: Final = 20
DEFAULT_GROUPS_S: Final = "30"


def _handle_all_profiles(command: Callable[..., None]) -> Callable[..., None]:
    """Wrap the command so that `--all-profiles` is handled before the options become a target.

    Otherwise the profile in KTUI_PROFILE would be opened, and might prompt for its password.
    """

    @wraps(command)
    def dispatch(*, all_profiles: bool, **given: Any) -> None:
        """Check all profiles if `--all-profiles` is set, or else run the wrapped command."""
        if all_profiles:
            run_all_profiles(given)
        command(**given)

    return dispatch


@click.command(cls=CliCommand)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@click.option(
    "--all",
    "is_all",
    is_flag=True,
    help="List all problems.  [default: the first 20, or the worst 1,000 partitions with --json]",
)
@click.option(
    "--watch",
    "watch_s",
    type=Seconds(min=0.2),
    metavar="DURATION",
    help="Repeat the check at this interval, e.g. 10s.",
)
@click.option(
    "--groups",
    "groups_s",
    type=Seconds(min=1),
    is_flag=False,
    flag_value=DEFAULT_GROUPS_S,
    metavar="[DURATION]",
    help="Also check consumer groups, and observe lagging groups for this long. Use at least 20s.  [default: 30s]",
)
@click.option(
    "--strict",
    "is_strict",
    is_flag=True,
    help="Also exit 2 if ZooKeeper may be down, or min ISR is unknown without access to it.",
)
@click.option(
    "--all-profiles",
    is_flag=True,
    help="Check every cluster in config.toml and print one line each, worst first.",
)
@connect_option
@_handle_all_profiles
@connection_options
def status(
    target: ConnectionConfig,
    *,
    connect: str | None,
    as_json: bool,
    is_all: bool,
    watch_s: float | None,
    groups_s: float | None,
    is_strict: bool,
) -> None:
    """Check cluster health (exits 1 if unhealthy).

    Lists problems, cluster failures first, followed by the mode, controller, brokers and partitions.

    Exits 0 if the cluster is healthy or has only warnings. Exits 1 for any critical problem, and if a broker with
    replicas is down or refuses connections, or a connector has failed (with --kafka-connect). Problems that the
    profile ignores do not count.

    Exits 2 if ktui cannot connect, the check times out, or a broker with replicas has stopped responding. Exits 3 if
    an address leads to another cluster.

    With --all-profiles, exits 2 if any cluster is unreachable, and otherwise 1 if any cluster is unhealthy.
    """
    target = with_connect(require_address(target), connect)
    limit = None if is_all else MAX_JSON_PROBLEMS
    given = {"watch_s": watch_s, "groups_s": groups_s}
    run_command(lambda: _run_status(target, as_json=as_json, limit=limit, is_strict=is_strict, **given))


def print_status(
    *,
    bootstrap_servers: str | None,
    bootstrap_controllers: str | None,
    zookeeper: str | None,
    kafka_connect: str | None = None,
) -> int:
    """Print the status of the cluster at these addresses as text, and return the exit code of `ktui status`."""
    target = with_connect(
        target_from_addresses(bootstrap_servers, bootstrap_controllers, zookeeper), kafka_connect
    )
    return asyncio.run(_run_status(target, as_json=False, limit=MAX_JSON_PROBLEMS, watch_s=None))


async def _run_status(
    target: ConnectionConfig,
    *,
    as_json: bool,
    limit: int | None,
    watch_s: float | None,
    groups_s: float | None = None,
    is_strict: bool = False,
) -> int:
    """Check the cluster and print its status, once or every `watch_s` seconds, and return the exit code."""
    ahead = await prefetch_metadata(target)

    watch = ProblemDetector()
    watch.limits = target.limits
    dated: ConnectorTimesCache = {}
    scope = WHOLE_CLUSTER if watch_s is None else LIVE
    async with open_cluster(
        target, counts_hidden=True, ahead=ahead, scope=scope, role=Role.STATUS
    ) as cluster:
        while True:
            report = await check_status(target, cluster, watch, dated, groups_s)
            code = report.code(is_strict=is_strict)
            if watch_s is not None and (silence := cluster.connection_error) is not None:
                print_error(with_advice(silence))
            else:
                has_connectors = report.connectors is not None
                unchecked = _unchecked_areas(
                    report.snapshot,
                    groups=groups_s is not None,
                    connectors=has_connectors,
                    zookeeper=target.zookeeper is not None or cluster.has_checked_ensemble,
                )
                _print_report(report, target, code, unchecked, as_json=as_json, limit=limit)
            if watch_s is None or not has_reader():
                return code
            await asyncio.sleep(watch_s)


def _unchecked_areas(snapshot: ClusterSnapshot, *, zookeeper: bool, **checked: bool) -> Sequence[str]:
    """Return the areas that were not checked, because they were not requested or the brokers do not report them."""
    checked["disks"] = bool(snapshot.sizes.directories)
    # Checking ZooKeeper through a broker would block one of the broker's threads during an outage.
    checked["zookeeper"] = snapshot.mode not in (Mode.ZOOKEEPER, Mode.MIGRATING) or zookeeper
    return [area for area, is_checked in checked.items() if not is_checked]


def _print_report(
    report: StatusReport,
    target: ConnectionConfig,
    code: ExitCode,
    unchecked: Sequence[str],
    *,
    as_json: bool,
    limit: int | None,
) -> None:
    """Print a status report as text or JSON."""
    snapshot = report.snapshot
    connectors = report.connectors
    problems = report.wrong
    if as_json:
        with naming_cluster(options_with_zookeeper(target)):
            document = {
                **status_document(snapshot, limit=limit, problems=problems.problems),
                **problems_document(problems, unchecked),
            }
        print_json({**document, "connectors": None if connectors is None else connectors.document()})
    else:
        text_limit = MAX_TEXT_PROBLEMS if limit is not None else None
        skipped = (*unchecked, "MirrorMaker", "hanging transactions")  # only a running monitor checks these
        problem_lines = problem_list_lines(
            problems,
            time.time(),
            limit=text_limit,
            not_looked_at=skipped,
            passes=code is ExitCode.DONE,
            target=target,
        )
        lines = status_lines(snapshot, limit=text_limit, problems=problems.problems)
        print_text([*problem_lines, *lines, *(() if connectors is None else connectors.lines())])
