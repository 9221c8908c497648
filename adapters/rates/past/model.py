"""The number of messages in each step of a past period, and the reasons to doubt it."""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import field
from enum import IntFlag, auto
from typing import Final, NamedTuple

from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.periods import Period
from ktui.frozen import frozen
from ktui.past_rate import PastEstimate, PastRate

BACKFILL_MS: Final = 900_000
"""The period that a console fills in by itself, which is as much as the Overview chart shows."""
APPLICATIONS: Final = "*"
"""The key of the series that sums all topics except Kafka's own. No topic can have this name.

`(APPLICATIONS, broker)` is the part that a broker leads.
"""


class Doubt(IntFlag):
    """The reasons why a count may differ from the number of messages that were written."""

    NONE = 0
    UNREAD = auto()
    """A partition failed, was skipped, or has not been searched yet."""
    DELETED = auto()
    FUTURE_TIMESTAMP = auto()
    OLD_TIMESTAMPS = auto()
    COMPACTED = auto()
    UNKNOWN_CONFIG = auto()
    """The topic may be compacted."""
    COARSE = auto()
    """The count is an even share of the count of a longer period."""


class TrafficStep(NamedTuple):
    """The messages with a timestamp from `start_ms` up to `end_ms`, or None if their number is unknown."""

    start_ms: int
    end_ms: int
    messages: float | None
    doubts: Doubt = Doubt.NONE

    @property
    def rate(self) -> PastRate | None:
        """The messages per second. The average of a longer period is not an estimate."""
        if self.messages is None:
            return None
        kind = PastRate if self.doubts in (Doubt.NONE, Doubt.COARSE) else PastEstimate
        # One batch in a step that has only just begun would look like a burst.
        return kind(self.messages / max(1.0, (self.end_ms - self.start_ms) / 1000))


@frozen
class TrafficSeries:
    """The consecutive steps of a partition, or of the sum of several."""

    steps: tuple[TrafficStep, ...] = ()
    doubts: Doubt = Doubt.NONE
    """The doubts of all steps."""
    errors: tuple[str, ...] = ()
    has_only_older_records: bool = False
    """Whether there are records, but none with a timestamp in or after the period."""
    interpolated_ms: frozenset[int] = frozenset()
    """The starts of steps that were not looked up in every partition."""

    def step_at(self, at_ms: float) -> TrafficStep | None:
        """Return the step that contains a time, or None if it is outside the period."""
        index = bisect_right(self.steps, at_ms, key=lambda step: step.start_ms) - 1
        return self.steps[index] if index >= 0 and at_ms < self.steps[index].end_ms else None


@frozen(eq=False)
class PastTraffic:
    """The result of a query, or as much of it as is known so far."""

    series: Mapping[RateKey, TrafficSeries] = field(default_factory=dict)
    end_ms: int = 0
    progress: float = 1.0
    """The share of the offsets that have been searched for."""
    periods: Mapping[RateKey, Sequence[Period]] = field(default_factory=dict)
    """The parts of the series that a console trusts enough for sparklines and marks."""
    missing: frozenset[str] = field(default=frozenset(), kw_only=True)
    """The topics whose past a console could not read, or does not trust."""


def step_boundaries(since_ms: int, until_ms: int, step_ms: int) -> tuple[int, ...]:
    """Return the start of each step, at multiples of its length since the epoch, followed by `until_ms`."""
    return (*range(since_ms - since_ms % step_ms, until_ms, step_ms), until_ms)
