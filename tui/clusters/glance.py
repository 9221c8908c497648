"""The immutable summary of one cluster that the cluster list shows, and the functions that derive its health."""

from __future__ import annotations

from dataclasses import field, replace
from enum import IntEnum
from typing import Final

from ktui.adapters.live.picture import ClusterPicture
from ktui.adapters.problems.book import ProblemsView
from ktui.adapters.problems.model import Kind, Problem, Severity
from ktui.adapters.watching.day import Day, State, Stretch
from ktui.frozen import frozen

OF_GROUPS: Final = (Kind.GROUP_STUCK, Kind.GROUP_LOSING_RECORDS, Kind.GROUP_BEHIND, Kind.OPEN_TRANSACTION)
NEEDS_LOGIN: Final = "authentication required"
FIRST_LOOK_S: Final = 15.0
"""The longest time for which a cluster that has started to respond is polled as often as in a console."""
FOUND_OUT_S: Final = 180.0
"""The time after which the list knows as much about groups as `ktui watch`. A stuck group takes a minute or two
to detect.
"""


class Health(IntEnum):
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
    WELL = 7


STATES: Final = {
    Health.RED: State.RED,
    Health.AMBER: State.AMBER,
    Health.SILENT: State.BLIND,
    Health.PARTLY_KNOWN: State.PARTLY_KNOWN,
    Health.WELL: State.WELL,
}
"""The state that the 24-hour history stores for each health value."""


@frozen
class Glance:
    """The health, latest state and history of one cluster, as shown in the cluster list."""

    name: str
    health: Health = Health.CONNECTING
    environment: str | None = None
    guard: str = ""
    """A label for the cluster's write protection, such as `read-only`."""
    picture: ClusterPicture = field(default_factory=ClusterPicture)
    """The last known cluster state. It is current only if `is_answering` is set."""
    problems: ProblemsView = field(default_factory=lambda: ClusterPicture().problems)
    """The cluster's problems, with the snoozed ones marked."""
    is_answering: bool = False
    trouble: str = ""
    """A short label for why the cluster cannot be checked, such as `not responding`."""
    reason: str = ""
    """The full explanation of `trouble`."""
    day: Day = field(default_factory=Day)
    """The health history that this process has observed."""
    watcher: Day = field(default_factory=Day)
    """The health history that `ktui watch` has recorded."""
    told: Stretch | None = None
    """A problem that `ktui watch` reports and that this process cannot see, or not yet."""
    hour: tuple[float | None, ...] = ()
    """The messages per second for each minute of the last hour, oldest first."""

    @property
    def worst(self) -> Problem | None:
        """Return the worst problem, or None if there is none or the cluster is not responding."""
        return self.problems.worst if self.is_answering else None

    @property
    def needs_attention(self) -> bool:
        """Return whether the cluster's health is critical or warning."""
        return self.health <= Health.AMBER


def health_of(problems: ProblemsView) -> Health:
    """Return the health of a responding cluster, given its problems."""
    if problems.worst is not None:
        return Health.RED if problems.worst.severity is Severity.RED else Health.AMBER
    return Health.PARTLY_KNOWN if problems.not_known else Health.WELL


def with_watcher(glance: Glance, watcher: Day, now: float) -> Glance:
    """Add the `ktui watch` history to a summary, and adopt its problem if that is worse than this process can
    see yet.
    """
    glance, reported = replace(glance, watcher=watcher), watcher.current(now)
    if (
        reported is None
        or reported.state not in (State.RED, State.AMBER)
        or reported.key in glance.problems.by_key
    ):
        return glance
    if glance.is_answering:
        observed = glance.day.stretches
        outage_ends = [stretch.until for stretch in observed if stretch.state is State.BLIND]
        is_early = not observed or now - max(outage_ends, default=observed[0].since) < FOUND_OUT_S
        knows_more = is_early and (reported.key or "").partition(":")[0] in OF_GROUPS
    else:
        knows_more = glance.health is not Health.SILENT
    health = Health.RED if reported.state is State.RED else Health.AMBER
    return replace(glance, health=health, told=reported) if knows_more and health < glance.health else glance


def since_of(glance: Glance, now: float) -> tuple[float | None, bool]:
    """Return when the current health state began, or None, and whether it may have begun earlier.

    The time comes from the best source: the problem itself or one of the two histories.
    """
    if glance.told is not None:
        return began(glance.watcher, now, glance.told.state, glance.told.key) or (None, True)
    worst, state = glance.worst, STATES.get(glance.health)
    if worst is not None and not worst.is_at_least:
        return worst.since, False
    key = None if worst is None else worst.key
    candidates = [] if worst is None or worst.since is None else [(worst.since, True)]
    candidates += filter(None, (began(day, now, state, key) for day in (glance.day, glance.watcher)))
    if worst is None and state is State.WELL:
        # Either history may contain a problem that the other missed.
        recent = (stretch for day in (glance.day, glance.watcher) for stretch in day.stretches[-2:])
        ended = max(
            (stretch.until for stretch in recent if stretch.state in (State.RED, State.AMBER)), default=0.0
        )
        candidates = [
            (since, is_lower_bound) if since >= ended else (ended, False)
            for since, is_lower_bound in candidates
        ]
    return min(candidates, default=(None, True))


def began(day: Day, now: float, state: State | None, key: str | None) -> tuple[float, bool] | None:
    """Return when a history entered `state`, and whether the state may have begun earlier.

    Return None if the history's current state or problem key is different. A problem may have been hidden by a
    worse one, or may have existed while the first responses were still arriving.
    """
    last = day.current(now)
    if last is None or last.state is not state or key not in (None, last.key):
        return None
    before = day.stretches[-2] if len(day.stretches) > 1 else None
    if before is None or before.until < last.since:
        return last.since, True
    was_healthy = before.state is State.WELL and before.until - before.since > FIRST_LOOK_S
    return last.since, key is not None and not was_healthy


def worst_first(glance: Glance) -> tuple[int, int, str]:
    """Return a sort key that orders clusters by health, then by most unavailable partitions.

    Ties are ordered by name, so that rows do not move around.
    """
    effect = None if glance.worst is None else glance.worst.effect
    return glance.health, 0 if effect is None else -(effect.offline + effect.refuse_writes), glance.name
