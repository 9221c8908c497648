"""Which topics have just begun to move and which have just stopped."""

from __future__ import annotations

from typing import Final, NamedTuple

STEADY: Final = 5
"""Samples with movement that make a topic one that moves."""
STILL: Final = 3
"""Samples without movement after which a topic has stopped that moved in every one."""
PATIENCE: Final = 12
"""One that pauses is given this many of its usual pauses more."""
LONGEST_PAUSE: Final = 30
"""Samples: a longer one says little of what is usual."""
NEWEST_PART: Final = 0.3
"""What the newest pause counts in the usual one."""
IDLE_S: Final = 10.0
"""It must have been idle for this long to count as having begun."""
KEPT: Final = 100


class ActivityChange(NamedTuple):
    """A topic that began to move or stopped."""

    topic: str
    at: float
    """Seconds since the epoch: its first movement or its last."""
    before: float
    """Its rate until then."""


class Activity:
    """What one topic did of late."""

    __slots__ = ("idle_since", "interval", "last_number", "moved_at", "moving", "number_before", "still")

    def __init__(self) -> None:
        self.moving = 0
        self.still = 0
        self.interval = 1.0
        """Samples from one movement to the next, usually."""
        self.moved_at = 0.0
        """Its last movement, seconds since the epoch."""
        self.idle_since: float | None = None
        """Clock of the first sample without movement; None: it moves, or its past is not known."""
        self.last_number = 0.0
        self.number_before = 0.0
        """The last number but one: the last may be that of half a second."""

    @property
    def patience(self) -> int:
        """Samples without movement that mean that it has stopped."""
        return STILL + round(PATIENCE * (self.interval - 1.0))


class ActivityChanges:
    """The newest changes, of which each topic has one at most."""

    def __init__(self) -> None:
        self._began: dict[str, ActivityChange] = {}
        self._stopped: dict[str, ActivityChange] = {}

    def note(self, name: str, activity: Activity, number: float, at: float, clock: float) -> None:
        """Take a sample: the number shown after it. Zero means that nothing came since the sample before."""
        if number > 0:
            self._moved(name, activity, number, at, clock)
            return
        activity.idle_since = clock if activity.idle_since is None else activity.idle_since
        activity.still += 1
        if activity.still == activity.patience:
            if activity.moving >= STEADY:
                self._began.pop(name, None)
                before = max(activity.last_number, activity.number_before)
                _put(self._stopped, ActivityChange(name, activity.moved_at, before))
            activity.moving = 0

    def _moved(self, name: str, activity: Activity, number: float, at: float, clock: float) -> None:
        idle_since, activity.idle_since = activity.idle_since, None
        patience_s = max(IDLE_S, activity.patience)
        pause = min(activity.still + 1, LONGEST_PAUSE)
        activity.interval += (pause - activity.interval) * NEWEST_PART
        activity.still, activity.moved_at = 0, at
        activity.moving = min(activity.moving + 1, STEADY)
        activity.last_number, activity.number_before = number, activity.last_number
        self._stopped.pop(name, None)
        if idle_since is not None and clock - idle_since >= patience_s:
            _put(self._began, ActivityChange(name, at, 0.0))

    def forget(self, name: str) -> None:
        """The topic is gone."""
        self._began.pop(name, None)
        self._stopped.pop(name, None)

    def began(self) -> tuple[ActivityChange, ...]:
        """Newest first."""
        return tuple(reversed(self._began.values()))

    def stopped(self) -> tuple[ActivityChange, ...]:
        """Newest first; a topic that moves again is no longer there."""
        return tuple(sorted(self._stopped.values(), key=lambda change: change.at, reverse=True))


def _put(changes: dict[str, ActivityChange], change: ActivityChange) -> None:
    changes.pop(change.topic, None)
    changes[change.topic] = change
    if len(changes) > KEPT:
        del changes[next(iter(changes))]
