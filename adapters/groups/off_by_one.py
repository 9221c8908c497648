"""Recognises consumers that commit the offset of their last record instead of the next one.

Such a group rests one offset before the end of an idle partition, exactly like one that is stuck on the last record.
The difference is whether its commits ever reach the end. Pure.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, Protocol

from ktui.adapters.common.steps import Steps, portions
from ktui.adapters.groups.model import CLOCK_SKEW_S

LEAST_PARTITIONS: Final = 2
"""One partition proves nothing: its last record may really be the one that the consumer cannot process."""


class Watched(Protocol):
    """What was seen of one partition."""

    is_off_by_one: bool

    def reaches_end(self) -> bool | None: ...

    def mark_off_by_one(self) -> None: ...


def was_at_end(committed_at: float, written_at: float) -> bool:
    """Return whether an offset was committed before the record at it was written, and so was the end then."""
    return written_at > committed_at + CLOCK_SKEW_S


def classify(partitions: Collection[Watched]) -> Steps[bool]:
    """Mark all partitions of a group if it is off by one. Return whether its commits are known to reach the end."""
    short, is_known = 0, False
    for some in portions(partitions):
        for one in some:
            reaches_end = one.reaches_end()
            if reaches_end:
                return True
            short += reaches_end is False
            is_known |= one.is_off_by_one
        yield
    if is_known or short >= LEAST_PARTITIONS:
        for some in portions(partitions):
            for one in some:
                one.mark_off_by_one()
            yield
    return False
