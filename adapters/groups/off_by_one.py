"""Recognises consumers that commit the offset of their last record instead of the next one.

Such a group rests one offset before the end of an idle partition, exactly like one that is stuck on the last
record. The difference is whether its commits ever reach the end. This module does no I/O.

A group that rests there is stuck if a commit has reached the end of any partition, or the unconsumed record was
written more than 5 s after the last commit. It is off by one if it rests on the last record of several partitions, or
if its offset moves to a new record within 30 s and stops again.
"""

from collections.abc import Collection
from typing import Final, Protocol

from ktui.adapters.common.steps import Steps, step_chunks
from ktui.adapters.groups.model import CLOCK_SKEW_S

MIN_OFF_BY_ONE_PARTITIONS: Final = 2
"""The number of partitions that must stop short of the end.

One proves nothing: its last record may really be the one that the consumer cannot process.
"""


class ObservedPartition(Protocol):
    """The interface of a partition whose commits are checked for off-by-one behaviour."""

    is_off_by_one: bool

    def reaches_end(self) -> bool | None:
        """Return True if a commit has reached the end offset, False if one stopped short, or None without evidence."""

    def mark_off_by_one(self) -> None:
        """Treat the record at the committed offset as already processed."""


def was_at_end(committed_at: float, written_at: float) -> bool:
    """Return whether an offset was committed before the record at it was written, and so was the end then."""
    return written_at > committed_at + CLOCK_SKEW_S


def detect_off_by_one(partitions: Collection[ObservedPartition]) -> Steps[bool]:
    """Mark all partitions of a group if it is off by one, and return whether its commits are known to reach the end."""
    short_count = 0
    is_known = False
    for chunk in step_chunks(partitions):
        for partition in chunk:
            reaches_end = partition.reaches_end()
            if reaches_end:
                return True
            short_count += reaches_end is False
            is_known |= partition.is_off_by_one
        yield
    if is_known or short_count >= MIN_OFF_BY_ONE_PARTITIONS:
        for chunk in step_chunks(partitions):
            for partition in chunk:
                partition.mark_off_by_one()
            yield
    return False
