"""Detects that a running consumer has skipped deleted records.

Its offset is below the log start for seconds at most, because it resets its position and commits again.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from ktui.adapters.cluster.streams_topics import REPARTITION_NAME

JUMP_FACTOR: Final = 3
"""A commit that advances by more than this many usual commits has not processed the records in between."""


class Offsets(NamedTuple):
    """One sample of a partition. An unknown log start is negative."""

    start: int
    committed: int
    end: int


def usual_step(usual: float, step: int) -> float:
    """Return the number of records by which a commit usually advances, updated with one more commit."""
    return max(step, (usual + step) / 2)


def count_skipped(before: Offsets, after: Offsets, step: float, *, was_interrupted: bool) -> int:
    """Return the least number of records that a lagging consumer skipped. Its commits usually advance by `step`."""
    reach = JUMP_FACTOR * max(step, 1)
    # A consumer resets to either end of the log. A client that purges what it has read leaves the start at its commit.
    has_reset = after.start < after.committed and (
        after.committed - after.start <= reach or after.committed >= before.end
    )
    # After an interruption, it may have raced through the records just before they were deleted.
    start = after.start if has_reset and not was_interrupted else before.start
    jump = min(start, after.committed) - before.committed
    return round(jump - step) if jump > reach else 0


def is_purged(topic: str) -> bool:
    """Return whether Kafka Streams deletes the topic's records as soon as it has committed them."""
    return REPARTITION_NAME.search(topic) is not None
