"""Keeps the latest record of each key as compaction does: per partition, by offset, and comparing bytes."""

from __future__ import annotations

import heapq
import marshal
from collections import defaultdict
from collections.abc import Iterator
from operator import attrgetter, countOf
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import counted, format_limit
from ktui.adapters.records.record import Record, TimestampType

MAX_LATEST_BYTES: Final = 256 << 20
_KEY_OVERHEAD: Final = 95
_RECORD_OVERHEAD: Final = 45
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

    def add(self, record: Record, *, is_match: bool) -> None:
        """Replace the previous record of a key. Raises ConfigError if the matches exceed the memory limit."""
        key, held = record.key, self._partitions[record.topic, record.partition]
        if key is None:
            self._without_key += 1
            return
        if key in held:
            previous = held.pop(key)
            self._bytes -= _size(key, previous)
            self.matches[record.topic] -= previous is not None
        if is_match or self._keeps_all_keys:
            held[key] = packed = self._pack(record) if is_match else None
            self._bytes += _size(key, packed)
            self.matches[record.topic] += is_match
        if self._bytes > MAX_LATEST_BYTES:
            self._free_memory()

    def _pack(self, record: Record) -> bytes:
        if not self._keeps_records:
            return _OLDER if 0 <= record.timestamp < self._start_ms else b""
        return marshal.dumps(
            (record.offset, record.timestamp, str(record.timestamp_type), record.value, record.headers)
        )

    def _free_memory(self) -> None:
        self._keeps_all_keys = False
        for held in self._partitions.values():
            for key in [key for key, packed in held.items() if packed is None]:
                self._bytes -= _size(key, held.pop(key))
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
                yield Record(
                    topic=topic,
                    partition=partition,
                    offset=offset,
                    timestamp=timestamp,
                    timestamp_type=TimestampType(kind),
                    key=key,
                    value=value,
                    headers=headers,
                )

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


def _size(key: bytes, packed: bytes | None) -> int:
    return _KEY_OVERHEAD + len(key) + (_RECORD_OVERHEAD + len(packed) if packed else 0)
