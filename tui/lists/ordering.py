"""Incremental partial sorting of large lists. No single call sorts more than about 15,000 rows."""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import islice
from typing import Final

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.steps import Steps, sorted_in_steps

LIMIT: Final = 10_000
"""The maximum number of rows shown in any order other than by name."""

_MERGE_THRESHOLD: Final = 2_000
_BATCH_SIZE: Final = 1_000

type NameAndBytes = tuple[str, int]


def smallest_entries[Entry: (tuple[int, str], tuple[int, str, int])](
    batches: Iterable[Sequence[Entry]], limit: int | None = LIMIT
) -> Steps[list[Entry]]:
    """Incrementally find the `limit` smallest entries in the batches, and return them sorted as tuples.

    If `limit` is None, return all entries.
    """
    smallest: list[Entry] = []
    pending: list[Entry] = []
    for batch in batches:
        pending.extend(batch)
        if limit is not None and len(pending) >= _MERGE_THRESHOLD:
            smallest = _merge_smallest(smallest, pending, limit)
            pending = []
        yield
    if limit is None:
        return (yield from sorted_in_steps(pending, lambda entry: entry))
    return _merge_smallest(smallest, pending, limit)


def _merge_smallest[Entry: (tuple[int, str], tuple[int, str, int])](
    smallest: list[Entry], pending: list[Entry], limit: int
) -> list[Entry]:
    """Merge the pending entries into the sorted list in place, and keep only the `limit` smallest."""
    if len(smallest) == limit:
        last = smallest[-1]
        pending = [entry for entry in pending if entry < last]
    if pending:
        smallest.extend(pending)
        smallest.sort()
        del smallest[limit:]
    return smallest


class KeyOrder[Key: Hashable]:
    """A fixed sequence of keys with a lazily built index from key to row."""

    def __init__(self, keys: Sequence[Key]) -> None:
        self.keys = keys
        self._rows: dict[Key, int] | None = None

    def row_of(self, key: Key) -> int | None:
        """Return the row of a key, or None if it is absent."""
        if self._rows is None:
            self._rows = {candidate: row for row, candidate in enumerate(self.keys)}
        return self._rows.get(key)


def have_same_names(before: TopicMap, now: TopicMap) -> Steps[bool]:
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


def largest_topics(topics: Iterable[NameAndBytes], limit: int) -> Steps[tuple[NameAndBytes, ...]]:
    """Incrementally find the `limit` largest non-empty topics, and return (name, bytes) pairs, largest first."""
    found = yield from smallest_entries(_size_batches(iter(topics)), limit)
    return tuple((name, -negative) for negative, name in found)


def _size_batches(sizes: Iterator[NameAndBytes]) -> Iterator[list[tuple[int, str]]]:
    """Yield batches of (negated size, name) sort entries, skipping empty topics."""
    while batch := list(islice(sizes, _BATCH_SIZE)):
        yield [(-size, name) for name, size in batch if size]
