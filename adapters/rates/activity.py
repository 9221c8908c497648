"""When a topic started or stopped receiving records. `change_rule.py` decides whether it did."""

from __future__ import annotations

from typing import Final, NamedTuple

MAX_CHANGES: Final = 100


class ActivityChange(NamedTuple):
    """The start or end of traffic on a topic."""

    topic: str
    at: float
    """The time of the first traffic (start) or last traffic (end), in seconds since the epoch."""
    before: float
    """The topic's message rate before the change."""


class TopicActivity:
    """How long one topic has had no traffic."""

    __slots__ = ("idle_since", "interval", "last_number", "moved_at", "moving", "number_before", "still")

    def __init__(self) -> None:
        self.idle_since: float | None = None
        """The monotonic time of the first sample without traffic, or None if the topic is active or unmeasured."""
        # Only the released `ActivityTracker` updates these.
        self.moving = self.still = 0
        self.moved_at = self.last_number = self.number_before = 0.0
        self.interval = 1.0

    @property
    def stop_threshold(self) -> int:
        """Return the number of samples without traffic after which `ActivityTracker` reports a stop."""
        return 3 + round(12 * (self.interval - 1.0))
