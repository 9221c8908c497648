"""The released tracker of starts and stops, on top of the rule for traffic changes."""

from __future__ import annotations

from collections import deque

from ktui.adapters.rates._change_rule import Period, find_change
from ktui.adapters.rates._changes import SHOWN_S
from ktui.adapters.rates.activity import MAX_CHANGES, ActivityChange, TopicActivity
from ktui.aliases import method_aliases


@method_aliases(note="add_sample")
class ActivityTracker:
    """A tracker of the topics that most recently started or stopped, with at most one change per topic."""

    def __init__(self) -> None:
        self._periods: dict[str, deque[Period]] = {}

    def add_sample(self, name: str, activity: TopicActivity, number: float, at: float, clock: float) -> None:
        """Add a topic's rate since its previous sample."""
        activity._record(number, clock)
        activity.still += 1
        if number > 0:
            activity.interval += 0.3 * (activity.still - activity.interval)
            activity.still, activity.moving, activity.moved_at = 0, activity.moving + 1, at
            activity.last_number, activity.number_before = number, activity.last_number
        elif activity.still >= activity.stop_threshold:
            activity.moving = 0
        own = self._periods.setdefault(name, deque(maxlen=2 * SHOWN_S))
        own.append(Period(own[-1].end if own and own[-1].end < at else at - 1, at, number))

    def forget(self, name: str) -> None:
        """Remove the changes recorded for a deleted topic."""
        self._periods.pop(name, None)

    def began(self) -> tuple[ActivityChange, ...]:
        """Return the topics that recently became active, newest first."""
        return self._changes("new")

    def stopped(self) -> tuple[ActivityChange, ...]:
        """Return the topics that recently stopped and have not resumed, newest first."""
        return self._changes("stop")

    def _changes(self, kind: str) -> tuple[ActivityChange, ...]:
        found = [
            ActivityChange(name, change.at, change.before)
            for name, own in self._periods.items()
            if (change := find_change(own, own[-1].rate)) and change.kind == kind
        ]
        return tuple(sorted(found, key=lambda change: -change.at)[:MAX_CHANGES])
