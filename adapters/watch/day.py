"""The health history of a cluster over the last day, as its watcher recorded it."""

from dataclasses import replace
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from ktui.adapters.watch.state_store import WatchStateStore
from ktui.frozen import frozen

FILE: Final = "day"
DAY_S: Final = 86_400.0
SAVE_INTERVAL_S: Final = 30.0
"""The interval between writes of the file while nothing changes."""
MAX_GAP_S: Final = 3 * SAVE_INTERVAL_S
"""The longest gap between updates that still counts as continuous. A restart of the watcher takes less."""
MAX_PERIODS: Final = 2_000
"""The maximum number of periods kept. The oldest are dropped first."""


class HealthState(StrEnum):
    """The overall health of a cluster during a period."""

    HEALTHY = "well"
    PARTLY_KNOWN = "partly known"
    """No problem was found, but some parts of the cluster could not be checked."""
    AMBER = "amber"
    RED = "red"
    BLIND = "blind"
    """The cluster did not respond, or rejected the watcher's credentials."""


@frozen
class HealthPeriod:
    """A period in which a cluster's health and worst problem stayed the same. Times are in epoch seconds."""

    since: float
    until: float
    state: HealthState
    key: str | None = None
    """The key of the worst problem."""
    summary: str | None = None
    """The summary of the worst problem at the start of the period."""


@frozen
class HealthHistory:
    """The health periods of a cluster during the last day, oldest first.

    A gap between two periods means that no watcher was running. The first period may have begun weeks ago.
    """

    periods: tuple[HealthPeriod, ...] = ()

    def current(self, now: float) -> HealthPeriod | None:
        """Return the ongoing period, or None if no watcher is running."""
        last = self.periods[-1] if self.periods else None
        return last if last is not None and now - last.until <= MAX_GAP_S else None

    def with_observation(
        self, now: float, state: HealthState, key: str | None = None, summary: str | None = None
    ) -> HealthHistory:
        """Return the history extended to `now` with the current state, without periods that ended over a day ago."""
        retained = [
            period
            for period in self.periods[-MAX_PERIODS:]
            if now - DAY_S < period.until and period.since <= now
        ]
        last = retained[-1] if retained and now - retained[-1].until <= MAX_GAP_S else None
        if (
            last
            and (last.state, state) == (HealthState.PARTLY_KNOWN, HealthState.HEALTHY)
            and now - last.since <= MAX_GAP_S
        ):
            # The first responses, or those for a new group, were briefly missing. That is too short to count as a
            # gap.
            return (
                HealthHistory(tuple(retained[:-1]))
                .with_observation(last.since, state)
                .with_observation(now, state)
            )
        if last is not None:
            retained[-1] = replace(last, until=now)
        if last is None or (last.state, last.key) != (state, key):
            retained.append(HealthPeriod(now, now, state, key, summary))
        return HealthHistory(tuple(retained))

    def document(self) -> object:
        """Return the history as a JSON-serializable value."""
        return {"stretches": [_serialize_period(period) for period in self.periods]}


def read_health_history(profile: str, state_directory: Path | None = None) -> HealthHistory:
    """Load a profile's health history. It is empty if no watcher has run or the file is unreadable."""
    return WatchStateStore(profile, state_directory).read(FILE, parse_health_history) or HealthHistory()


def parse_health_history(document: Any) -> HealthHistory:
    """Build a health history from its saved JSON form."""
    return HealthHistory(tuple(map(_parse_period, document["stretches"])))


def _serialize_period(period: HealthPeriod) -> object:
    return {
        "since": period.since,
        "until": period.until,
        "state": period.state,
        "key": period.key,
        "summary": period.summary,
    }


def _parse_period(entry: Any) -> HealthPeriod:
    """Build a health period from its saved JSON form."""
    key, summary = (None if entry[name] is None else str(entry[name]) for name in ("key", "summary"))
    return HealthPeriod(
        float(entry["since"]), float(entry["until"]), HealthState(entry["state"]), key, summary
    )
