"""How one cluster is, as far as a list of many says it: frozen data, made of a picture."""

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
"""How long a cluster that has begun to answer is asked at the pace of a console, at most."""
FOUND_OUT_S: Final = 180.0
"""After this long the list knows as much of groups as a watcher: a stuck one takes a minute or two to show."""


class Health(IntEnum):
    """In the order of the list."""

    RED = 0
    AMBER = 1
    SILENT = 2
    """It does not answer, or does not let us in: nothing is known of it now."""
    BAD_PROFILE = 3
    NEEDS_LOGIN = 4
    CONNECTING = 5
    PARTLY_KNOWN = 6
    """Nothing is wrong with what could be looked at."""
    WELL = 7


STATES: Final = {
    Health.RED: State.RED,
    Health.AMBER: State.AMBER,
    Health.SILENT: State.BLIND,
    Health.PARTLY_KNOWN: State.PARTLY_KNOWN,
    Health.WELL: State.WELL,
}
"""As a day keeps it."""


@frozen
class Glance:
    name: str
    health: Health = Health.CONNECTING
    environment: str | None = None
    guard: str = ""
    """What stands between a key and a change there, in words."""
    picture: ClusterPicture = field(default_factory=ClusterPicture)
    """The last that was known; the present only where `is_answering`."""
    problems: ProblemsView = field(default_factory=lambda: ClusterPicture().problems)
    """Those that were put off are marked."""
    is_answering: bool = False
    trouble: str = ""
    """What keeps us from looking, in a few words: `no answer`."""
    reason: str = ""
    """The same in a sentence."""
    day: Day = field(default_factory=Day)
    """As we saw it."""
    watcher: Day = field(default_factory=Day)
    """As `ktui watch` saw it."""
    told: Stretch | None = None
    """What the watcher says is wrong, where we cannot see that ourselves, or not yet."""
    hour: tuple[float | None, ...] = ()
    """Messages a second, a value for each minute, the newest last."""

    @property
    def worst(self) -> Problem | None:
        return self.problems.worst if self.is_answering else None

    @property
    def needs_attention(self) -> bool:
        return self.health <= Health.AMBER


def health_of(problems: ProblemsView) -> Health:
    """Of a cluster that answers."""
    if problems.worst is not None:
        return Health.RED if problems.worst.severity is Severity.RED else Health.AMBER
    return Health.PARTLY_KNOWN if problems.not_known else Health.WELL


def with_watcher(glance: Glance, watcher: Day, now: float) -> Glance:
    """With the watcher's day, and with its word where it knows of worse than we can yet."""
    glance, told = replace(glance, watcher=watcher), watcher.current(now)
    if told is None or told.state not in (State.RED, State.AMBER) or told.key in glance.problems.by_key:
        return glance
    if glance.is_answering:
        seen = glance.day.stretches
        blind_until = [one.until for one in seen if one.state is State.BLIND]
        is_early = not seen or now - max(blind_until, default=seen[0].since) < FOUND_OUT_S
        knows_more = is_early and (told.key or "").partition(":")[0] in OF_GROUPS
    else:
        knows_more = glance.health is not Health.SILENT
    health = Health.RED if told.state is State.RED else Health.AMBER
    return replace(glance, health=health, told=told) if knows_more and health < glance.health else glance


def since_of(glance: Glance, now: float) -> tuple[float | None, bool]:
    """Since when it is as it is, by the best witness, and whether it may have been so before."""
    if glance.told is not None:
        return began(glance.watcher, now, glance.told.state, glance.told.key) or (None, True)
    worst, state = glance.worst, STATES.get(glance.health)
    if worst is not None and not worst.is_at_least:
        return worst.since, False
    key = None if worst is None else worst.key
    found = [] if worst is None or worst.since is None else [(worst.since, True)]
    found += filter(None, (began(day, now, state, key) for day in (glance.day, glance.watcher)))
    if worst is None and state is State.WELL:
        # One of the two may have seen what the other missed.
        ill = (one for day in (glance.day, glance.watcher) for one in day.stretches[-2:])
        ended = max((one.until for one in ill if one.state in (State.RED, State.AMBER)), default=0.0)
        found = [(since, is_open) if since >= ended else (ended, False) for since, is_open in found]
    return min(found, default=(None, True))


def began(day: Day, now: float, state: State | None, key: str | None) -> tuple[float, bool] | None:
    """Since when a day says so, and whether it may have been so before; None: it says something else.

    A problem may have been there behind a worse one, or while the first answers were still coming in.
    """
    last = day.current(now)
    if last is None or last.state is not state or key not in (None, last.key):
        return None
    before = day.stretches[-2] if len(day.stretches) > 1 else None
    if before is None or before.until < last.since:
        return last.since, True
    was_well = before.state is State.WELL and before.until - before.since > FIRST_LOOK_S
    return last.since, key is not None and not was_well


def worst_first(glance: Glance) -> tuple[int, int, str]:
    """Of those that are as bad, the one where most partitions stand still; else by name, so that rows keep still."""
    effect = None if glance.worst is None else glance.worst.effect
    return glance.health, 0 if effect is None else -(effect.offline + effect.refuse_writes), glance.name
