"""Builds topics to search."""

from dataclasses import replace

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.tail_snapshot import (
    PartitionPosition,
    TailCounts,
    TailProgress,
    TailSnapshot,
    TailState,
)
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST

SPEC = TailSpec("*", EARLIEST, filter=parse_filter("key=c42", 0))


def topic(name: str, matched: int, *, is_read_through: bool = True) -> TailSnapshot:
    places = tuple(PartitionPosition(at, 0, 1, 1, is_read=at == 0) for at in range(6))
    return TailSnapshot(
        TailSpec(name), counts=TailCounts(matched=matched), places=places, is_read_through=is_read_through
    )


def search(*topics: TailSnapshot) -> TailSnapshot:
    return TailSnapshot(SPEC, topics=topics)


LONG = replace(
    search(topic("a", 0), topic("b", 0)),
    state=TailState.READING,
    progress=TailProgress(500, 5_000, 54.0, 3 << 30),
)
