"""The immutable summary of one cluster that the cluster list shows, and the functions that derive its health."""

from dataclasses import field, replace
from enum import IntEnum
from typing import Final

from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import Problem, ProblemKind, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.watch.day import HealthHistory, HealthPeriod, HealthState
from ktui.frozen import frozen

GROUP_PROBLEM_KINDS: Final = (
    ProblemKind.GROUP_STUCK,
    ProblemKind.GROUP_LOSING_RECORDS,
    ProblemKind.GROUP_BEHIND,
    ProblemKind.OPEN_TRANSACTION,
)
NEEDS_LOGIN: Final = "authentication required"
INITIAL_POLL_S: Final = 15.0
"""The longest time for which a cluster that has started to respond is polled as often as in a console."""
GROUP_WARMUP_S: Final = 180.0
"""The time after which the list knows as much about groups as `ktui watch`. A stuck group takes a minute or two
to detect.
"""


class ClusterHealth(IntEnum):
    """The overall health of a cluster, in the order of the list: worst first."""

    RED = 0
    AMBER = 1
    SILENT = 2
    """The cluster does not respond or rejects authentication, so its current state is unknown."""
    BAD_PROFILE = 3
    NEEDS_LOGIN = 4
    CONNECTING = 5
    PARTLY_KNOWN = 6
    """No problems were found, but some checks were not possible."""
    HEALTHY = 7


HISTORY_STATES: Final = {
    ClusterHealth.RED: HealthState.RED,
    ClusterHealth.AMBER: HealthState.AMBER,
    ClusterHealth.SILENT: HealthState.BLIND,
    ClusterHealth.PARTLY_KNOWN: HealthState.PARTLY_KNOWN,
    ClusterHealth.HEALTHY: HealthState.HEALTHY,
}
"""The state that the 24-hour history stores for each health value."""


@frozen
class ClusterSummary:
    """The health, latest state and history of one cluster, as shown in the cluster list."""

    name: str
    health: ClusterHealth = ClusterHealth.CONNECTING
    environment: str | None = None
    guard: str = ""
    """A label for the cluster's write protection, such as `read-only`."""
    state: ClusterState = field(default_factory=ClusterState)
    """The last known cluster state. It is current only if `is_responding` is set."""
    problems: ProblemsSnapshot = field(default_factory=lambda: ClusterState().problems)
    """The cluster's problems, with the snoozed ones marked."""
    is_responding: bool = False
    failure_label: str = ""
    """A short label for why the cluster cannot be checked, such as `not responding`."""
    reason: str = ""
    """The full explanation of `failure_label`."""
    day: HealthHistory = field(default_factory=HealthHistory)
    """The health history that this process has observed."""
    watcher: HealthHistory = field(default_factory=HealthHistory)
    """The health history that `ktui watch` has recorded."""
    reported_period: HealthPeriod | None = None
    """A problem that `ktui watch` reports and that this process cannot see, or not yet."""
    hour: tuple[float | None, ...] = ()
    """The messages per second for each minute of the last hour, oldest first."""

    @property
    def worst(self) -> Problem | None:
        """Return the worst problem, or None if there is none or the cluster is not responding."""
        return self.problems.worst if self.is_responding else None

    @property
    def leading(self) -> Problem | None:
        """Return the problem that the cluster's row names, as its console does. The health follows `worst`."""
        return self.problems.leading if self.is_responding else None

    @property
    def other_problems(self) -> list[Problem]:
        """Return the problems that count besides the leading one. The worst is first, since it explains the health."""
        return sorted(self.problems.counted_problems[1:], key=lambda problem: problem is not self.worst)

    @property
    def needs_attention(self) -> bool:
        """Return whether the cluster's health is critical or warning."""
        return self.health <= ClusterHealth.AMBER


def health_from_problems(problems: ProblemsSnapshot) -> ClusterHealth:
    """Return the health of a responding cluster, given its problems."""
    if problems.worst is not None:
        return ClusterHealth.RED if problems.worst.severity is Severity.RED else ClusterHealth.AMBER
    return ClusterHealth.PARTLY_KNOWN if problems.not_known else ClusterHealth.HEALTHY


def merge_watcher_history(summary: ClusterSummary, watcher: HealthHistory, now: float) -> ClusterSummary:
    """Add the `ktui watch` history to a summary, and adopt its problem if that is worse than this process can
    see yet.
    """
    summary = replace(summary, watcher=watcher)
    reported = watcher.current(now)
    if (
        reported is None
        or reported.state not in (HealthState.RED, HealthState.AMBER)
        or reported.key in summary.problems.by_key
    ):
        return summary
    if summary.is_responding:
        observed = summary.day.periods
        outage_ends = [period.until for period in observed if period.state is HealthState.BLIND]
        is_early = not observed or now - max(outage_ends, default=observed[0].since) < GROUP_WARMUP_S
        knows_more = is_early and (reported.key or "").partition(":")[0] in GROUP_PROBLEM_KINDS
    else:
        knows_more = summary.health is not ClusterHealth.SILENT
    health = ClusterHealth.RED if reported.state is HealthState.RED else ClusterHealth.AMBER
    return (
        replace(summary, health=health, reported_period=reported)
        if knows_more and health < summary.health
        else summary
    )


def health_since(summary: ClusterSummary, now: float) -> tuple[float | None, bool]:
    """Return when the leading problem or the health state began, or None, and whether it may have begun earlier.

    The time comes from the best source: the problem itself or one of the two histories.
    """
    if summary.reported_period is not None:
        return state_began_at(
            summary.watcher, now, summary.reported_period.state, summary.reported_period.key
        ) or (None, True)
    problem = summary.leading
    state = HISTORY_STATES.get(summary.health)
    if problem is not None and not problem.is_at_least:
        return problem.since, False
    key = None if problem is None else problem.key
    candidates = [] if problem is None or problem.since is None else [(problem.since, True)]
    candidates += filter(
        None, (state_began_at(day, now, state, key) for day in (summary.day, summary.watcher))
    )
    if problem is None and state is HealthState.HEALTHY:
        # Either history may contain a problem that the other missed.
        recent = (period for day in (summary.day, summary.watcher) for period in day.periods[-2:])
        ended = max(
            (period.until for period in recent if period.state in (HealthState.RED, HealthState.AMBER)),
            default=0.0,
        )
        candidates = [
            (since, is_lower_bound) if since >= ended else (ended, False)
            for since, is_lower_bound in candidates
        ]
    return min(candidates, default=(None, True))


def state_began_at(
    day: HealthHistory, now: float, state: HealthState | None, key: str | None
) -> tuple[float, bool] | None:
    """Return when a history entered `state`, and whether the state may have begun earlier.

    Return None if the history's current state or problem key is different. A problem may have been hidden by a
    worse one, or may have existed while the first responses were still arriving.
    """
    last = day.current(now)
    if last is None or last.state is not state or key not in (None, last.key):
        return None
    before = day.periods[-2] if len(day.periods) > 1 else None
    if before is None or before.until < last.since:
        return last.since, True
    was_healthy = before.state is HealthState.HEALTHY and before.until - before.since > INITIAL_POLL_S
    return last.since, key is not None and not was_healthy


def worst_first(summary: ClusterSummary) -> tuple[int, int, str]:
    """Return a sort key that orders clusters by health, then by most unavailable partitions.

    Ties are ordered by name, so that rows do not move around.
    """
    impact = None if summary.worst is None else summary.worst.impact
    return summary.health, 0 if impact is None else -(impact.offline + impact.refuse_writes), summary.name
