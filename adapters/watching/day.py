"""The last day of a cluster as its watcher saw it: the worst that was wrong at each moment."""

from __future__ import annotations

from dataclasses import asdict, replace
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from ktui.adapters.watching.memory import Memory
from ktui.frozen import frozen

FILE: Final = "day"
DAY_S: Final = 86_400.0
WRITTEN_S: Final = 30.0
"""How often it is written while nothing changes."""
GAP_S: Final = 3 * WRITTEN_S
"""After a longer silence nobody knows what was; a restart takes less."""
MOST: Final = 2_000
"""Stretches; the oldest go first."""


class State(StrEnum):
    WELL = "well"
    PARTLY_KNOWN = "partly known"
    """Nothing was wrong with what could be looked at."""
    AMBER = "amber"
    RED = "red"
    BLIND = "blind"
    """The cluster did not answer, or did not let the watcher in."""


@frozen
class Stretch:
    """A time in which the worst was the same. Seconds since the epoch."""

    since: float
    until: float
    state: State
    key: str | None = None
    """Of the worst problem."""
    summary: str | None = None
    """The same in words, as they were at the beginning."""


@frozen
class Day:
    """Oldest first; between two that do not touch nobody watched. The first may have begun weeks ago."""

    stretches: tuple[Stretch, ...] = ()

    def current(self, now: float) -> Stretch | None:
        """How it is, and since when; None: no watcher runs."""
        last = self.stretches[-1] if self.stretches else None
        return last if last is not None and now - last.until <= GAP_S else None

    def continued(self, now: float, state: State, key: str | None = None, summary: str | None = None) -> Day:
        """With how it is now."""
        kept = [one for one in self.stretches[-MOST:] if now - DAY_S < one.until and one.since <= now]
        last = kept[-1] if kept and now - kept[-1].until <= GAP_S else None
        if last and (last.state, state) == (State.PARTLY_KNOWN, State.WELL) and now - last.since <= GAP_S:
            # The first answers, or those about a new group, took a moment: that is less than a gap.
            return Day(tuple(kept[:-1])).continued(last.since, state).continued(now, state)
        if last is not None:
            kept[-1] = replace(last, until=now)
        if last is None or (last.state, last.key) != (state, key):
            kept.append(Stretch(now, now, state, key, summary))
        return Day(tuple(kept))

    def document(self) -> object:
        return {"stretches": [asdict(one) for one in self.stretches]}


def read_day(profile: str, state_folder: Path | None = None) -> Day:
    """Empty where no watcher ever ran, or its file cannot be read."""
    return Memory(profile, state_folder).read(FILE, day_of) or Day()


def day_of(document: Any) -> Day:
    return Day(tuple(map(_stretch, document["stretches"])))


def _stretch(told: Any) -> Stretch:
    key, summary = (None if told[name] is None else str(told[name]) for name in ("key", "summary"))
    return Stretch(float(told["since"]), float(told["until"]), State(told["state"]), key, summary)
