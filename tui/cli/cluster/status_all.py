"""The implementation of `ktui status --all-profiles`, which prints one line per cluster in `config.toml`, worst
first.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Final, NoReturn

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import AdapterError, ConfigError, NeedsLogin
from ktui.adapters.live.advice import with_advice
from ktui.adapters.live.one_round import OpenCluster, open_cluster
from ktui.adapters.live.problems import ProblemWatch
from ktui.adapters.problems.model import Problem, Severity
from ktui.adapters.watching.day import State, read_day
from ktui.tui.cli.cluster.status_connectors import Dated
from ktui.tui.cli.cluster.status_json import controller_document, counts
from ktui.tui.cli.cluster.status_look import Look, look_at, unreachable_listeners, worst_code
from ktui.tui.cli.cluster.status_wrong import duration
from ktui.tui.cli.colour import takes_colour
from ktui.tui.cli.exits import Exit, run_command
from ktui.tui.cli.log import start_log
from ktui.tui.cli.output import is_read
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.target import NO_ADDRESS, OF_ONE_CLUSTER, is_typed
from ktui.tui.cli.text_table import table_lines
from ktui.tui.clusters.glance import NEEDS_LOGIN, began
from ktui.tui.problems.document import problem_document
from ktui.tui.problems.verdict import gaps
from ktui.tui.problems.words import SEVERITY_TONE, effect_words, shell_step, what
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.opening import unattended_target
from ktui.tui.profiles.profile import Profile
from ktui.tui.text.formats import UNKNOWN, counted, number
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Tone

log = logging.getLogger(__name__)

_OF_ONE: Final = (*NO_ADDRESS, *OF_ONE_CLUSTER, "profile", "connect")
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
_STATES: Final = ("red", "amber", "unknown", "partly known", "well")
"""The cluster states in output order."""


@dataclass
class Asked:
    """The latest status of one profile's cluster."""

    profile: Profile
    look: Look | None = None
    """The latest status report, or None if the cluster is unreachable, in which case `error` gives the reason."""
    error: str | None = "no response yet"
    seen_at: float | None = None
    """The `time.monotonic()` value of the last successful check."""
    is_told: asyncio.Event = field(default_factory=asyncio.Event)
    """Set once the first check has succeeded or failed."""
    is_strict: bool = False

    def tell(self, look: Look | None, error: str | None = None) -> None:
        """Store the result of a check, which is either a report or an error."""
        self.look, self.error = look, error
        self.seen_at = self.seen_at if look is None else time.monotonic()
        self.is_told.set()

    @property
    def worst(self) -> Problem | None:
        """Return the worst problem, or None if there is none.

        If the cluster cannot say when the problem began, the start time comes from the history of `ktui watch`,
        if there is one.
        """
        worst = None if self.look is None else self.look.wrong.worst
        if worst is None or not worst.is_at_least:
            return worst
        told = began(read_day(self.profile.name), time.time(), State(worst.severity), worst.key)
        return worst if told is None else replace(worst, since=told[0], is_at_least=told[1])

    @property
    def state(self) -> str:
        """Return the text for the STATE column."""
        if self.look is None:
            return "unknown"
        if self.look.wrong.worst is not None:
            return "red" if self.look.wrong.worst.severity is Severity.RED else "amber"
        if self.look.code(is_strict=self.is_strict) is not Exit.DONE:
            return "unknown"
        return "partly known" if self.look.wrong.not_known else "well"


def status_of_all(given: dict[str, Any]) -> NoReturn:
    """Check every profile with the options of `ktui status`, and exit the process.

    Options for a single cluster raise UsageError. Their environment variables are ignored.
    """
    context = click.get_current_context()
    for option in context.command.params:
        if option.name in _OF_ONE and is_typed(str(option.name)):
            raise click.UsageError(
                f"{option.opts[-1]} applies to a single cluster and cannot be used with --all-profiles"
            )
    for name, value in (context.find_root().obj or {}).items():
        if name in given and context.get_parameter_source(name) is not click.core.ParameterSource.COMMANDLINE:
            given[name] = value
    start_log(given["log_file"], given["log_level"])
    config = read_config()
    profiles = (profile for profile in config.profiles.values() if profile.is_in_all_clusters)
    clusters = [Asked(profile, is_strict=given["is_strict"]) for profile in profiles]
    if not clusters:
        why = (
            "every profile sets all_clusters = false"
            if config.profiles
            else "no profiles are defined. Run ktui without options to create a profile"
        )
        raise ConfigError(f"--all-profiles: {config.file}: {why}")
    run_command(partial(_status, clusters, given))


async def _status(clusters: Sequence[Asked], given: dict[str, Any]) -> int:
    """Check all clusters concurrently, print the results and return the exit code.

    With `--watch`, only the first output waits for the clusters to respond.
    """
    watch_s = given["watch_s"]
    tasks: list[asyncio.Task[Any]] = [asyncio.create_task(_ask(asked, given)) for asked in clusters]
    try:
        told = [asyncio.create_task(asked.is_told.wait()) for asked in clusters]
        tasks += told
        await asyncio.wait(told, timeout=watch_s)
        while True:
            ordered = sorted(clusters, key=lambda asked: (_STATES.index(asked.state), asked.profile.name))
            if given["as_json"]:
                print_json({"clusters": list(map(_document, ordered))})
            else:
                print_lines(
                    [*_lines(ordered, with_groups=given["groups_s"] is not None), *[""] * bool(watch_s)]
                )
            if watch_s is None or not is_read():
                return _code(clusters, is_strict=given["is_strict"])
            await asyncio.sleep(watch_s)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks, timeout=1.0)


async def _ask(asked: Asked, given: dict[str, Any]) -> None:
    """Connect to a profile's cluster and check it, storing the results or the error in `status`."""
    try:
        target = await daemon_thread.start(partial(unattended_target, asked.profile), "open a profile")
        if isinstance(target, Exception):
            raise target
        target, is_watching = replace(target, timeout_s=given["timeout_s"]), given["watch_s"] is not None
        async with open_cluster(target, counts_hidden=True, with_timeline=is_watching) as cluster:
            await _look_on(asked, cluster, given["groups_s"], given["watch_s"])
    except AdapterError as error:
        asked.tell(None, _why(error))
    except Exception as error:  # The other clusters are still reported.
        log.exception("could not check %s", asked.profile.name)
        asked.tell(
            None, f"unexpected {type(error).__name__}. Run ktui status -p {asked.profile.name} for details"
        )


async def _look_on(asked: Asked, cluster: OpenCluster, groups_s: float | None, watch_s: float | None) -> None:
    """Check an open cluster once, or every `watch_s` seconds, and store each result in `status`."""
    watch = ProblemWatch()
    watch.limits = cluster.target.limits
    dated: Dated = {}
    while True:
        try:
            look = await look_at(cluster.target, cluster, watch, dated, groups_s)
        except AdapterError as error:
            asked.tell(None, _why(error, cluster.target))
        else:
            if (silence := cluster.silence) is not None:
                asked.tell(None, _why(silence, cluster.target))
            elif (unreachable := unreachable_listeners(look.wrong)) is not None:
                asked.tell(None, f"{unreachable.reason}; try: {shell_step(unreachable)}")
            else:
                asked.tell(look)
        if watch_s is None:
            return
        await asyncio.sleep(watch_s)


def _why(error: AdapterError, target: ConnectionConfig | None = None) -> str:
    """Return the message for a failed check, with advice or a note that an interactive login is required."""
    needs_person = target is not None and target.via is not None and target.via.needs_person
    return NEEDS_LOGIN if needs_person or isinstance(error, NeedsLogin) else with_advice(error)


def _code(clusters: Sequence[Asked], *, is_strict: bool) -> Exit:
    """Return the worst exit code of all clusters, or NO_CONNECTION if any cluster is unreachable."""
    codes = [asked.look.code(is_strict=is_strict) for asked in clusters if asked.look is not None]
    return worst_code(codes) if len(codes) == len(clusters) else Exit.NO_CONNECTION


def _brokers(snapshot: ClusterSnapshot) -> dict[str, int]:
    """Return the number of brokers that are up and the number that are known."""
    return {
        "up": sum(one.state is BrokerState.UP for one in snapshot.brokers),
        "known": len(snapshot.brokers),
    }


def _document(asked: Asked) -> dict[str, Any]:
    """Return the JSON representation of one profile's status."""
    look, worst = asked.look, asked.worst
    return {
        "profile": asked.profile.name,
        "environment": asked.profile.environment,
        "worst": worst and problem_document(worst),
        "brokers": look and _brokers(look.snapshot),
        "controller": look and controller_document(look.snapshot),
        "counts": look and counts(look.snapshot),
        "not_known": look and list(look.wrong.not_known),
        "age_s": None if asked.seen_at is None else round(time.monotonic() - asked.seen_at, 1),
        "error": asked.error,
    }


def _lines(clusters: Sequence[Asked], *, with_groups: bool) -> Iterator[str]:
    """Yield the table with one row per cluster, and a note if groups were not checked."""
    tones = [SEVERITY_TONE[worst.severity] if (worst := one.worst) else Tone.NORMAL for one in clusters]
    rows = list(map(_row, clusters))
    yield from table_lines(_TITLES, rows, right=_TITLES[3:6], tones=tones, is_coloured=takes_colour())
    if not with_groups:
        yield "Not checked: groups (--groups)"


def _row(asked: Asked) -> tuple[str, ...]:
    """Return the table cells for one profile's status."""
    first = (safe(asked.profile.name), safe(asked.profile.environment or "-"), asked.state)
    if asked.look is None:
        return (*first, UNKNOWN, UNKNOWN, UNKNOWN, "", safe(asked.error or ""))
    snapshot, wrong, worst = asked.look.snapshot, asked.look.wrong, asked.worst
    told = [] if worst is None else [": ".join(filter(None, (what(worst), effect_words(worst.effect))))]
    told += [f"{counted(len(wrong.wrong) - 1, 'more problem')}"] if len(wrong.wrong) > 1 else []
    told += [f"unknown: {gaps(wrong)}"] if wrong.not_known else []
    nobody = "none" if snapshot.has_no_controller else UNKNOWN
    return (
        *first,
        "{up}/{known}".format_map(_brokers(snapshot)),
        nobody if snapshot.controller is None else str(snapshot.controller.id),
        number(counts(snapshot)["partitions"]),
        "" if worst is None else duration(worst, time.time()),
        "; ".join(told),
    )
