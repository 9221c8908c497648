"""The implementation of `ktui status --all-profiles`, which prints one line per cluster in `config.toml`, worst
first.
"""

import asyncio
import errno
import logging
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Final, NoReturn

import click

from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import AdapterError, ConfigError, FailureKind, PromptRequiredError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.open_files import OPEN_FILES_ADVICE, TOO_MANY_OPEN_FILES, raise_open_file_limit
from ktui.adapters.common.suggestions import naming_cluster
from ktui.adapters.live.advice import with_advice
from ktui.adapters.live.oneshot import OpenCluster, open_cluster
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.polling.scope import LIVE, WHOLE_CLUSTER
from ktui.adapters.problems.model import Problem, Severity
from ktui.adapters.watch.day import HealthState, read_health_history
from ktui.tui.cli.colour import supports_colour
from ktui.tui.cli.connection_notes import print_connection_notes
from ktui.tui.cli.exits import ExitCode, run_command
from ktui.tui.cli.log import start_log
from ktui.tui.cli.output import has_reader
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.status.check import StatusReport, check_status, unreachable_listeners, worst_code
from ktui.tui.cli.status.connectors import ConnectorTimesCache
from ktui.tui.cli.status.json import controller_document, partition_counts
from ktui.tui.cli.status.problems import problem_duration
from ktui.tui.cli.target import NO_ADDRESS, NO_CLUSTER_OPTIONS, is_on_command_line
from ktui.tui.cli.text_table import table_lines
from ktui.tui.clusters.summary import NEEDS_LOGIN, state_began_at
from ktui.tui.problems.descriptions import SEVERITY_TONE, describe_effect, problem_title, shell_step
from ktui.tui.problems.document import problem_document
from ktui.tui.problems.severity_words import SEVERITY_WORDS
from ktui.tui.problems.verdict import format_unknown_areas
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.connection import unattended_connection_config
from ktui.tui.profiles.profile import Profile
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Tone

log = logging.getLogger(__name__)

_SINGLE_CLUSTER_OPTIONS: Final = (*NO_ADDRESS, *NO_CLUSTER_OPTIONS, "profile", "connect")
_TITLES: Final = (
    "PROFILE",
    "ENVIRONMENT",
    "STATE",
    "BROKERS",
    "CONTROLLER",
    "PARTITIONS",
    "DURATION",
    "PROBLEM",
)
_STATES: Final = (
    SEVERITY_WORDS[Severity.RED],
    SEVERITY_WORDS[Severity.AMBER],
    "unknown",
    "partly known",
    "healthy",
)
"""The cluster states in output order."""
MAX_CONCURRENT_CHECKS: Final = 32
"""The number of clusters that are checked at once. With many more, they would time out while waiting for the CPU."""
_FILES_PER_CLUSTER: Final = 32
"""The number of connections to allow for: a few per broker, in a cluster of typical size."""
_OUT_OF_FILES: Final = f"{TOO_MANY_OPEN_FILES}; {OPEN_FILES_ADVICE}"


@dataclass
class ProfileStatus:
    """The latest status of one profile's cluster."""

    profile: Profile
    report: StatusReport | None = None
    """The latest status report, or None if the cluster is unreachable, in which case `error` gives the reason."""
    error: str | None = "no response yet"
    seen_at: float | None = None
    """The `time.monotonic()` value of the last successful check."""
    has_result: asyncio.Event = field(default_factory=asyncio.Event)
    """Set once the first check has succeeded or failed."""
    is_strict: bool = False

    def record_result(self, report: StatusReport | None, error: str | None = None) -> None:
        """Store the result of a check, which is either a report or an error."""
        self.report = report
        self.error = error
        self.seen_at = self.seen_at if report is None else time.monotonic()
        self.has_result.set()

    @property
    def worst(self) -> Problem | None:
        """Return the most severe problem, or None if there is none."""
        return self._with_start(self.report.wrong.worst) if self.report else None

    @property
    def leading(self) -> Problem | None:
        """Return the problem that `ktui status` lists first, or None if there is none."""
        return self._with_start(self.report.wrong.leading) if self.report else None

    def _with_start(self, problem: Problem | None) -> Problem | None:
        """Take a problem's start time from the history of `ktui watch`, if the cluster cannot say when it began."""
        if problem is None or not problem.is_at_least:
            return problem
        start = state_began_at(
            read_health_history(self.profile.name), time.time(), HealthState(problem.severity), problem.key
        )
        return problem if start is None else replace(problem, since=start[0], is_at_least=start[1])

    @property
    def state(self) -> str:
        """Return the text for the STATE column."""
        if self.report is None:
            return "unknown"
        if self.report.wrong.worst is not None:
            return SEVERITY_WORDS[self.report.wrong.worst.severity]
        if self.report.code(is_strict=self.is_strict) is not ExitCode.DONE:
            return "unknown"
        return "partly known" if self.report.wrong.not_known else "healthy"


def run_all_profiles(given: dict[str, Any]) -> NoReturn:
    """Check every profile with the options of `ktui status`, and exit the process.

    Options for a single cluster raise UsageError. Their environment variables are ignored.
    """
    context = click.get_current_context()
    for option in context.command.params:
        if option.name in _SINGLE_CLUSTER_OPTIONS and is_on_command_line(str(option.name)):
            raise click.UsageError(
                f"{option.opts[-1]} applies to a single cluster and cannot be used with --all-profiles"
            )
    for name, value in (context.find_root().obj or {}).items():
        if name in given and context.get_parameter_source(name) is not click.core.ParameterSource.COMMANDLINE:
            given[name] = value
    start_log(given["log_file"], given["log_level"])
    config = read_config()
    profiles = (profile for profile in config.profiles.values() if profile.is_in_all_clusters)
    clusters = [ProfileStatus(profile, is_strict=given["is_strict"]) for profile in profiles]
    if not clusters:
        reason = (
            "every profile sets all_clusters = false"
            if config.profiles
            else "no profiles are defined. Run ktui without options to create a profile"
        )
        raise ConfigError(f"--all-profiles: {config.file}: {reason}")
    run_command(partial(_report_all, clusters, given))


async def _report_all(clusters: Sequence[ProfileStatus], given: dict[str, Any]) -> int:
    """Check all clusters, a limited number at a time, print the results and return the exit code.

    With `--watch`, only the first output waits for the clusters to respond.
    """
    watch_s = given["watch_s"]
    slots = asyncio.Semaphore(
        max(1, min(MAX_CONCURRENT_CHECKS, raise_open_file_limit() // _FILES_PER_CLUSTER))
    )
    tasks: list[asyncio.Task[Any]] = [
        asyncio.create_task(_check_in_turn(status, given, slots)) for status in clusters
    ]
    try:
        first_results = [asyncio.create_task(status.has_result.wait()) for status in clusters]
        tasks += first_results
        await asyncio.wait(first_results, timeout=watch_s)
        while True:
            ordered = sorted(clusters, key=lambda status: (_STATES.index(status.state), status.profile.name))
            if given["as_json"]:
                print_json({"clusters": list(map(_profile_document, ordered))})
            else:
                print_text(
                    [
                        *_status_table_lines(ordered, with_groups=given["groups_s"] is not None),
                        *[""] * bool(watch_s),
                    ]
                )
            if watch_s is None or not has_reader():
                return _overall_exit_code(clusters, is_strict=given["is_strict"])
            await asyncio.sleep(watch_s)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks, timeout=1.0)


async def _check_in_turn(status: ProfileStatus, given: dict[str, Any], slots: asyncio.Semaphore) -> None:
    """Check a profile once a slot is free, which is when its timeout starts.

    The slot is held until the connections are closed, or with `--watch` until the first result.
    """
    async with asyncio.TaskGroup() as group, slots:
        check = group.create_task(_check_profile(status, given))
        await (check if given["watch_s"] is None else status.has_result.wait())


async def _check_profile(status: ProfileStatus, given: dict[str, Any]) -> None:
    """Connect to a profile's cluster and check it, storing the results or the error in `status`."""
    try:
        target = await daemon_thread.start(
            partial(unattended_connection_config, status.profile), "open a profile"
        )
        if isinstance(target, Exception):
            raise target
        print_connection_notes(target)
        target = replace(target, timeout_s=given["timeout_s"])
        is_watching = given["watch_s"] is not None
        async with open_cluster(
            target, counts_hidden=True, scope=LIVE if is_watching else WHOLE_CLUSTER, role=Role.STATUS
        ) as cluster:
            await _poll_cluster(status, cluster, given["groups_s"], given["watch_s"])
    except AdapterError as error:
        status.record_result(None, _failure_reason(error))
    except Exception as error:  # The other clusters are still reported.
        if isinstance(error, OSError) and error.errno == errno.EMFILE:  # a module could not be imported
            status.record_result(None, _OUT_OF_FILES)
            return
        log.exception("could not check %s", status.profile.name)
        status.record_result(
            None, f"unexpected {type(error).__name__}. Run ktui status -p {status.profile.name} for details"
        )


async def _poll_cluster(
    status: ProfileStatus, cluster: OpenCluster, groups_s: float | None, watch_s: float | None
) -> None:
    """Check an open cluster once, or every `watch_s` seconds, and store each result in `status`."""
    watch = ProblemDetector()
    watch.limits = cluster.target.limits
    dated: ConnectorTimesCache = {}
    while True:
        try:
            report = await check_status(cluster.target, cluster, watch, dated, groups_s)
        except AdapterError as error:
            status.record_result(None, _failure_reason(error, cluster.target))
        else:
            if (silence := cluster.connection_error) is not None:
                status.record_result(None, _failure_reason(silence, cluster.target))
            elif any(
                fault.kind is FailureKind.OPEN_FILES
                for fault in (*report.snapshot.faults, *report.groups.faults)
            ):
                status.record_result(None, _OUT_OF_FILES)
            elif (unreachable := unreachable_listeners(report.wrong)) is not None:
                status.record_result(None, unreachable.reason or shell_step(unreachable))
            else:
                status.record_result(report)
        if watch_s is None:
            return
        await asyncio.sleep(watch_s)


def _failure_reason(error: AdapterError, target: ConnectionConfig | None = None) -> str:
    """Return the message for a failed check, with advice or a note that an interactive login is required."""
    needs_person = target is not None and target.via is not None and target.via.needs_user_input
    return NEEDS_LOGIN if needs_person or isinstance(error, PromptRequiredError) else with_advice(error)


def _overall_exit_code(clusters: Sequence[ProfileStatus], *, is_strict: bool) -> ExitCode:
    """Return the worst exit code of all clusters, or NO_CONNECTION if any cluster is unreachable."""
    codes = [status.report.code(is_strict=is_strict) for status in clusters if status.report is not None]
    return worst_code(codes) if len(codes) == len(clusters) else ExitCode.NO_CONNECTION


def _broker_counts(report: StatusReport) -> dict[str, int | None]:
    """Return the number of brokers that are up, or None if none could be asked, and the number that are known."""
    snapshot = report.snapshot
    return {
        "up": None if snapshot.has_bootstrap_failed else count_brokers_up(snapshot, report.wrong.problems),
        "known": len(snapshot.brokers),
    }


def _profile_document(status: ProfileStatus) -> dict[str, Any]:
    """Return the JSON representation of one profile's status."""
    report = status.report
    with naming_cluster(("--profile", status.profile.name)):
        worst = status.worst and problem_document(status.worst)
    return {
        "profile": status.profile.name,
        "environment": status.profile.environment,
        "worst": worst,
        "brokers": report and _broker_counts(report),
        "controller": report and controller_document(report.snapshot),
        "counts": report and partition_counts(report.snapshot),
        "not_known": report and list(report.wrong.not_known),
        "age_s": None if status.seen_at is None else round(time.monotonic() - status.seen_at, 1),
        "error": status.error,
    }


def _status_table_lines(clusters: Sequence[ProfileStatus], *, with_groups: bool) -> Iterator[str]:
    """Yield the table with one row per cluster, and a note if groups were not checked."""
    tones = [SEVERITY_TONE[worst.severity] if (worst := status.worst) else Tone.NORMAL for status in clusters]
    rows = list(map(_status_row, clusters))
    yield from table_lines(_TITLES, rows, right=_TITLES[3:6], tones=tones, is_coloured=supports_colour())
    if not with_groups:
        yield "Not checked: groups (--groups)"


def _status_row(status: ProfileStatus) -> tuple[str, ...]:
    """Return the table cells for one profile's status."""
    first = (safe(status.profile.name), safe(status.profile.environment or "-"), status.state)
    if status.report is None:
        return (*first, UNKNOWN, UNKNOWN, UNKNOWN, "", safe(status.error or ""))
    snapshot = status.report.snapshot
    problems = status.report.wrong
    first_problem = status.leading
    summary = []
    if first_problem is not None:
        effect = describe_effect(first_problem.impact)
        summary.append(": ".join(filter(None, (problem_title(first_problem), effect))))
    if others := problems.counted_problems[1:]:
        critical = sum(problem.severity is Severity.RED for problem in others)
        note = "" if problems.leading is problems.worst else f" ({number(critical)} critical)"
        summary.append(counted(len(others), "more problem") + note)
    if problems.not_known:
        unknown = f"unknown: {format_unknown_areas(problems)}"
        summary.append(unknown if summary else f"none found ({unknown})")
    brokers = _broker_counts(status.report)
    no_controller = "none" if snapshot.has_no_controller else UNKNOWN
    return (
        *first,
        UNKNOWN if brokers["up"] is None else "{up}/{known}".format_map(brokers),
        no_controller if snapshot.controller is None else str(snapshot.controller.id),
        number(partition_counts(snapshot)["partitions"]),
        "" if first_problem is None else problem_duration(first_problem, time.time()),
        "; ".join(summary),
    )
