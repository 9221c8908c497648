"""Keeps the latest record of each key as compaction does: per partition, by offset, and comparing bytes."""

import heapq
import marshal
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import compress
from operator import attrgetter, countOf
from typing import Any, Final

from ktui.adapters.common.columns import group_indexes, map_distinct, pick
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import counted, format_limit
from ktui.adapters.records.lazy_records import MixedRecords
from ktui.adapters.records.record import Record, TimestampType

MAX_LATEST_BYTES: Final = 256 << 20
_KEY_OVERHEAD: Final = 95
_RECORD_OVERHEAD: Final = 45
_KINDS: Final = {str(kind): kind for kind in TimestampType}
_OLDER: Final = b"<"
"""The placeholder for a match that is only counted, and is older than the start time."""


class LatestRecords:
    """The latest records that match. They are packed, because a `Record` takes three times the memory."""

    def __init__(self, *, keeps_records: bool, start_ms: int = 0) -> None:
        self._start_ms = start_ms
        self._keeps_records = keeps_records
        self._partitions: dict[tuple[str, int], dict[bytes, bytes | None]] = defaultdict(dict)
        """The records in offset order. A key that does not match has None, to detect it in other partitions."""
        self._keeps_all_keys = True
        self._bytes = self._without_key = 0
        self.matches: dict[str, int] = defaultdict(int)
        """The number of matching keys in each topic."""

    def add(self, records: MixedRecords, matches: Sequence[bool]) -> None:
        """Replace the previous records of these keys. Raises ConfigError if the matches exceed the memory limit."""
        places = map_distinct(attrgetter("topic", "partition"), records.origins)
        for (topic, partition), indexes in group_indexes(places, range(len(records))).items():
            keys = pick(records.raws.keys, indexes)
            packed = self._pack(records.picked(indexes), pick(matches, indexes))
            newest: dict[Any, bytes | None] = dict(zip(keys, packed, strict=True))
            if len(newest) < len(keys):  # A key belongs at the position of its last record.
                newest = {key: newest[key] for key in reversed(dict.fromkeys(reversed(keys)))}
            if None in newest:
                self._without_key += keys.count(None)
                del newest[None]
            held = self._partitions[topic, partition]
            if newest:
                self.matches[topic] += self._replace(held, newest)
        if self._bytes > MAX_LATEST_BYTES:
            self._free_memory()

    def _replace(self, held: dict[bytes, bytes | None], newest: dict[bytes, bytes | None]) -> int:
        """Move the keys to the end with their newest records, and return by how much the matches have grown."""
        known = list(filter(held.__contains__, newest))
        previous = list(map(held.pop, known))
        if not self._keeps_all_keys:
            newest = {key: packed for key, packed in newest.items() if packed is not None}
        held.update(newest)
        self._bytes += _size(newest, newest.values()) - _size(known, previous)
        return len(newest) - countOf(newest.values(), None) - (len(previous) - previous.count(None))

    def _pack(self, records: MixedRecords, matches: Sequence[bool]) -> Iterable[bytes | None]:
        raws = records.raws
        packed: Iterator[bytes]
        if self._keeps_records:
            kinds = map_distinct(lambda origin: str(origin.kind), records.origins)
            rows = zip(raws.offsets, raws.timestamps, kinds, raws.values, raws.headers, strict=True)
            packed = map(marshal.dumps, compress(rows, matches))
        else:
            packed = (
                _OLDER if 0 <= at < self._start_ms else b"" for at in compress(raws.timestamps, matches)
            )
        return packed if all(matches) else [next(packed) if is_match else None for is_match in matches]

    def _free_memory(self) -> None:
        self._keeps_all_keys = False
        for held in self._partitions.values():
            unmatched = [key for key, packed in held.items() if packed is None]
            self._bytes -= _size(unmatched, list(map(held.pop, unmatched)))
        if self._bytes > MAX_LATEST_BYTES:
            raise ConfigError(
                f"Too many keys: the latest records of {sum(self.matches.values()):,} keys fill the memory limit "
                f"of {format_limit(MAX_LATEST_BYTES)}. Narrow the search with a filter, or read one partition "
                "at a time."
            )

    def __iter__(self) -> Iterator[Record]:
        """Return the matches in the order of a tail: by timestamp, and by offset within a partition."""
        return heapq.merge(
            *(self._unpack(*place, self._partitions[place]) for place in sorted(self._partitions)),
            key=attrgetter("timestamp"),
        )

    def matches_in(self, topic: str) -> Iterator[Record]:
        """Yield the matches of one topic, which may be added again meanwhile."""
        for place, held in self._partitions.items():
            if place[0] == topic:
                yield from self._unpack(*place, held.copy())

    def _unpack(self, topic: str, partition: int, held: dict[bytes, bytes | None]) -> Iterator[Record]:
        for key, packed in held.items():
            if packed:
                offset, timestamp, kind, value, headers = marshal.loads(packed)
                # Keywords would slow down a call that is made for every record.
                yield Record(topic, partition, offset, timestamp, _KINDS[kind], key, value, headers)

    def count_older(self) -> int:
        """Return the number of matches that were only counted and are older than the start time."""
        return sum(countOf(held.values(), _OLDER) for held in self._partitions.values())

    def hints(self) -> Iterator[str]:
        """Yield sentences about the records that have no single latest value."""
        if count := self._without_key:
            yield f"Skipped {counted(count, 'record')} without a key."
        if count := sum(map(self._count_split_keys, self.matches)):
            yield (
                f"{count:,} {'key is' if count == 1 else 'keys are'} in more than one partition. "
                "Each partition has its own latest record."
            )
        if not self._keeps_all_keys:
            yield "To save memory, only matching keys were compared across partitions."

    def _count_split_keys(self, topic: str) -> int:
        seen: set[bytes] = set()
        split: set[bytes] = set()
        *others, last = (held for (name, _), held in self._partitions.items() if name == topic)
        for held in others:
            split |= seen.intersection(held)
            seen.update(held)
        return len(split | seen.intersection(last))


def _size(keys: Collection[bytes], packed: Iterable[bytes | None]) -> int:
    records = list(map(len, filter(None, packed)))
    return _KEY_OVERHEAD * len(keys) + sum(map(len, keys)) + _RECORD_OVERHEAD * len(records) + sum(records)
