"""The health history of a cluster over the last day, as its watcher recorded it."""

from __future__ import annotations

from dataclasses import asdict, replace
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from ktui.adapters.watching.memory import Memory
from ktui.aliases import method_aliases
from ktui.frozen import frozen

FILE: Final = "day"
DAY_S: Final = 86_400.0
WRITTEN_S: Final = 30.0
"""The interval between writes of the file while nothing changes."""
GAP_S: Final = 3 * WRITTEN_S
"""The longest gap between updates that still counts as continuous. A restart of the watcher takes less."""
MOST: Final = 2_000
"""The maximum number of periods kept. The oldest are dropped first."""


class State(StrEnum):
    """The overall health of a cluster during a period."""

    WELL = "well"
    PARTLY_KNOWN = "partly known"
    """No problem was found, but some parts of the cluster could not be checked."""
    AMBER = "amber"
    RED = "red"
    BLIND = "blind"
    """The cluster did not respond, or rejected the watcher's credentials."""


@frozen
class Stretch:
    """A period in which a cluster's health and worst problem stayed the same. Times are in epoch seconds."""

    since: float
    until: float
    state: State
    key: str | None = None
    """The key of the worst problem."""
    summary: str | None = None
    """The summary of the worst problem at the start of the period."""


@method_aliases(continued="with_observation")
@frozen
class Day:
    """The health periods of a cluster during the last day, oldest first.

    A gap between two periods means that no watcher was running. The first period may have begun weeks ago.
    """

    stretches: tuple[Stretch, ...] = ()

    def current(self, now: float) -> Stretch | None:
        """Return the ongoing period, or None if no watcher is running."""
        last = self.stretches[-1] if self.stretches else None
        return last if last is not None and now - last.until <= GAP_S else None

    def with_observation(
        self, now: float, state: State, key: str | None = None, summary: str | None = None
    ) -> Day:
        """Return the history extended to `now` with the current state, without periods that ended over a day ago."""
        retained = [
            period for period in self.stretches[-MOST:] if now - DAY_S < period.until and period.since <= now
        ]
        last = retained[-1] if retained and now - retained[-1].until <= GAP_S else None
        if last and (last.state, state) == (State.PARTLY_KNOWN, State.WELL) and now - last.since <= GAP_S:
            # The first responses, or those for a new group, were briefly missing. That is too short to count as a
            # gap.
            return Day(tuple(retained[:-1])).with_observation(last.since, state).with_observation(now, state)
        if last is not None:
            retained[-1] = replace(last, until=now)
        if last is None or (last.state, last.key) != (state, key):
            retained.append(Stretch(now, now, state, key, summary))
        return Day(tuple(retained))

    def document(self) -> object:
        """Return the history as a JSON-serializable value."""
        return {"stretches": [asdict(period) for period in self.stretches]}


def read_day(profile: str, state_folder: Path | None = None) -> Day:
    """Load a profile's health history. It is empty if no watcher has run or the file is unreadable."""
    return Memory(profile, state_folder).read(FILE, day_of) or Day()


def day_of(document: Any) -> Day:
    """Build a health history from its saved JSON form."""
    return Day(tuple(map(_parse_period, document["stretches"])))


def _parse_period(entry: Any) -> Stretch:
    """Build a health period from its saved JSON form."""
    key, summary = (None if entry[name] is None else str(entry[name]) for name in ("key", "summary"))
    return Stretch(float(entry["since"]), float(entry["until"]), State(entry["state"]), key, summary)
