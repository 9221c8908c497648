"""Incremental partial sorting of large lists. No single call sorts more than about 15,000 rows."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import islice
from typing import Final, Generic, TypeVar

from ktui.adapters.cluster.topics import TopicMap
from ktui.tui.lists.slices import Steps

LIMIT: Final = 10_000
"""The maximum number of rows shown in any order other than by name."""

_RUN: Final = 2_000
_BATCH: Final = 1_000

NameAndBytes = tuple[str, int]
Entry = TypeVar("Entry", tuple[int, str], tuple[int, str, int])
Key = TypeVar("Key", bound=Hashable)


def first_in_order(batches: Iterable[Sequence[Entry]], limit: int = LIMIT) -> Steps[list[Entry]]:
    """Incrementally find the `limit` smallest entries in the batches, and return them sorted as tuples."""
    kept: list[Entry] = []
    waiting: list[Entry] = []
    for batch in batches:
        waiting.extend(batch)
        if len(waiting) >= _RUN:
            kept = _merged(kept, waiting, limit)
            waiting = []
        yield
    return _merged(kept, waiting, limit)


def _merged(kept: list[Entry], waiting: list[Entry], limit: int) -> list[Entry]:
    """Merge the pending entries into the sorted list in place, and keep only the `limit` smallest."""
    if len(kept) == limit:
        last = kept[-1]
        waiting = [entry for entry in waiting if entry < last]
    if waiting:
        kept.extend(waiting)
        kept.sort()
        del kept[limit:]
    return kept


class KeyOrder(Generic[Key]):
    """A fixed sequence of keys with a lazily built index from key to row."""

    def __init__(self, keys: Sequence[Key]) -> None:
        self.keys = keys
        self._rows: dict[Key, int] | None = None

    def row_of(self, key: Key) -> int | None:
        """Return the row of a key, or None if it is absent."""
        if self._rows is None:
            self._rows = {known: row for row, known in enumerate(self.keys)}
        return self._rows.get(key)


def same_names(before: TopicMap, now: TopicMap) -> Steps[bool]:
    """Incrementally check whether two topic maps have the same topic names. This is cheap if most chunks are shared."""
    if before is now:
        return True
    if len(before.chunks) != len(now.chunks):
        return False
    for old, new in zip(before.chunks, now.chunks, strict=True):
        if old is new:
            continue
        if old.names != new.names:
            return False
        yield
    return True


def largest_of(topics: Iterable[NameAndBytes], limit: int) -> Steps[tuple[NameAndBytes, ...]]:
    """Incrementally find the `limit` largest non-empty topics, and return (name, bytes) pairs, largest first."""
    found = yield from first_in_order(_batches(iter(topics)), limit)
    return tuple((name, -negative) for negative, name in found)


def _batches(held: Iterator[NameAndBytes]) -> Iterator[list[tuple[int, str]]]:
    """Yield batches of (negated size, name) sort entries, skipping empty topics."""
    while batch := list(islice(held, _BATCH)):
        yield [(-size, name) for name, size in batch if size]
