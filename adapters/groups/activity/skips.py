"""Detects that a running consumer has skipped deleted records.

Its offset is below the log start for seconds at most, because it resets its position and commits again. A later log
start does not show when records were deleted, so a jump over deleted offsets alone proves no loss.
"""

from typing import Final, NamedTuple

from ktui.adapters.cluster.streams_topics import REPARTITION_NAME

JUMP_FACTOR: Final = 3
"""A commit that advances by more than this many usual commits has not processed the records in between."""


class Jump(NamedTuple):
    """A commit that advanced by far more than the usual `step`."""

    at: float
    before: int
    after: int
    step: float

    def deleted(self, start: int) -> int:
        """Return how many of the offsets that the commit passed are before this log start."""
        return max(0, min(start, self.after) - self.before)

    def skipped(self, start: int) -> int:
        """Return the least number of records that were skipped, if the log began at `start` before the commit."""
        deleted = self.deleted(start)
        return round(deleted - self.step) if deleted > JUMP_FACTOR * self.step else 0

    def is_reset(self, start: int, end: int) -> bool:
        """Return whether the commit landed at either end of the log, as it does after `auto.offset.reset`.

        A client that purges what it has read leaves the start at its commit instead.
        """
        return start < self.after and (self.after - start <= JUMP_FACTOR * self.step or self.after >= end)


def is_purged(topic: str) -> bool:
    """Return whether Kafka Streams deletes the topic's records as soon as it has committed them."""
    return REPARTITION_NAME.search(topic) is not None
