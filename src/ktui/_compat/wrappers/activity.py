"""The released tracker of starts and stops, which reports them sooner than the console's rule does."""

from __future__ import annotations

from typing import Final

from ktui._adapters.rates.activity import MAX_CHANGES, ActivityChange, TopicActivity

STEADY_SAMPLES: Final = 5
"""The number of samples with traffic after which a topic counts as steadily active."""
MAX_PAUSE_SAMPLES: Final = 30
"""The cap on a pause, in samples. A longer pause says little about the usual interval."""
LATEST_PAUSE_WEIGHT: Final = 0.3
"""The weight of the latest pause in the moving average of the interval."""
MIN_IDLE_S: Final = 10.0
"""The minimum time a topic must have been idle for new traffic to count as a start."""


class ActivityTracker:
    """A tracker of the topics that most recently started or stopped, with at most one change per topic."""

    def __init__(self) -> None:
        self._began: dict[str, ActivityChange] = {}
        self._stopped: dict[str, ActivityChange] = {}

    def add_sample(self, name: str, activity: TopicActivity, number: float, at: float, clock: float) -> None:
        """Update a topic's activity with a sample, and record a start or stop if one is detected.

        `number` is the displayed rate after the sample. Zero means that no records arrived since the previous
        sample.
        """
        if number > 0:
            self._record_traffic(name, activity, number, at, clock)
            return
        activity.idle_since = clock if activity.idle_since is None else activity.idle_since
        activity.still += 1
        if activity.still == activity.stop_threshold:
            if activity.moving >= STEADY_SAMPLES:
                self._began.pop(name, None)
                before = max(activity.last_number, activity.number_before)
                _add_change(self._stopped, ActivityChange(name, activity.moved_at, before))
            activity.moving = 0

    def _record_traffic(
        self, name: str, activity: TopicActivity, rate: float, at: float, clock: float
    ) -> None:
        """Handle a sample with traffic, and record a start if the topic had been idle long enough."""
        idle_since, activity.idle_since = activity.idle_since, None
        min_idle_s = max(MIN_IDLE_S, activity.stop_threshold)
        pause = min(activity.still + 1, MAX_PAUSE_SAMPLES)
        activity.interval += (pause - activity.interval) * LATEST_PAUSE_WEIGHT
        activity.still, activity.moved_at = 0, at
        activity.moving = min(activity.moving + 1, STEADY_SAMPLES)
        activity.last_number, activity.number_before = rate, activity.last_number
        self._stopped.pop(name, None)
        if idle_since is not None and clock - idle_since >= min_idle_s:
            _add_change(self._began, ActivityChange(name, at, 0.0))

    def forget(self, name: str) -> None:
        """Remove the changes recorded for a deleted topic."""
        self._began.pop(name, None)
        self._stopped.pop(name, None)

    def began(self) -> tuple[ActivityChange, ...]:
        """Return the topics that recently became active, newest first."""
        return tuple(reversed(self._began.values()))

    def stopped(self) -> tuple[ActivityChange, ...]:
        """Return the topics that recently stopped and have not resumed, newest first."""
        return tuple(sorted(self._stopped.values(), key=lambda change: change.at, reverse=True))


def _add_change(changes: dict[str, ActivityChange], change: ActivityChange) -> None:
    """Store a change as the newest entry, evicting the oldest entry if there are too many."""
    changes.pop(change.topic, None)
    changes[change.topic] = change
    if len(changes) > MAX_CHANGES:
        del changes[next(iter(changes))]
