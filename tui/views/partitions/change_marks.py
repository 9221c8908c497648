"""Tracks which of the visible partitions changed recently."""

from collections.abc import Callable, Iterable
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.tui.cells.partition_cells import ChangedPart, RecentChanges, changed_parts

HIGHLIGHT_S: Final = 2.0


class ChangeMarks:
    """A tracker of recent changes to visible partitions, so that their rows can be highlighted briefly.

    It compares only visible partitions, and skips topics that are the same object as before.
    """

    def __init__(self, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self._marks: dict[TopicPartition, tuple[frozenset[ChangedPart], float]] = {}

    def compare(self, seen: Iterable[tuple[Topic, int]], topics: TopicMap) -> None:
        """Mark the visible partitions that differ in `topics`.

        `seen` holds each visible partition as its currently displayed topic and its index.
        """
        until = self._monotonic() + HIGHLIGHT_S
        for before, index in seen:
            after = topics.get(before.name)
            if after is None or after is before or after.table == before.table:
                continue
            if index >= min(after.partition_count, before.partition_count):
                continue
            parts = changed_parts(partition_at(before.table, index), partition_at(after.table, index))
            if parts:
                self._marks[(after.name, index)] = (parts, until)

    def current(self) -> RecentChanges:
        """Discard expired marks and return the remaining changes."""
        now = self._monotonic()
        self._marks = {key: mark for key, mark in self._marks.items() if mark[1] > now}
        return RecentChanges({key: parts for key, (parts, _) in self._marks.items()})
