"""Decode many PartitionChange records at once.

When a broker fails, a hundred thousand such records of a few distinct lengths follow each other. The changed
fields come after the partition and topic ID and have few distinct values, so each value is decoded once. Record
boundaries are found by one regular expression, which matches everything before the partition literally.
"""

import re
import struct
from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import groupby
from typing import Final, NamedTuple

from ktui.adapters.kraft.decoding.partition_records import MAX_CHANGE_VERSION, read_change_fields
from ktui.adapters.kraft.decoding.record_shapes import RecordParts
from ktui.adapters.kraft.decoding.records import ISR_UNCHANGED, LEADER_UNCHANGED, PartitionChangeRun

_HEAD: Final = 20
"""The size of the partition index and the topic ID."""
_KEY: Final = rb"\x00[\x00-\x0e].{18}"
"""The pattern for a partition index below 983,040 and a topic ID. Higher indexes are left to the general decoder."""
_MAX_SHAPES: Final = 12
_MAX_RUN_RECORDS: Final = 2_048
"""The number of records matched at once, which takes about a millisecond."""
_MAX_CACHE_ENTRIES: Final = 65_536
_NEEDS_FULL_DECODE: Final = (LEADER_UNCHANGED - 1, ISR_UNCHANGED - 1)
"""The marker for a record that changes more than the leader and ISR, or is malformed."""


class ChangeShape(NamedTuple):
    """The byte layout of PartitionChange records of one length: a regular expression and an unpacking function."""

    pattern: bytes
    unpack: Callable[[bytes], tuple[int, bytes, bytes]]
    """A function that returns a record's partition index, topic ID and tagged field bytes."""


class DecodedChanges(NamedTuple):
    """The result of decoding consecutive PartitionChange records."""

    parts: list[PartitionChangeRun | bytes]
    """The decoded runs, interleaved with raw records that must be decoded individually."""
    size: int
    """The number of records consumed."""
    after: int
    """The position of the next record."""


class ChangeRunDecoder:
    """A bulk decoder for PartitionChange records, which caches recently seen layouts by record length."""

    def __init__(self) -> None:
        self._shapes: dict[int, ChangeShape] = {}

    def decode_run(self, data: bytes, frame: RecordParts, most: int) -> DecodedChanges | None:
        """Decode up to `most` consecutive records with known layouts, or return None if the first record fits none."""
        records = self._match_records(data, frame.start)
        if not records:
            self._learn_shape(data, frame)
            records = self._match_records(data, frame.start)
            if not records:
                return None
        records = records[:most]
        return DecodedChanges(
            list(self._split_into_runs(records)), len(records), frame.start + sum(map(len, records))
        )

    def _match_records(self, data: bytes, start: int) -> list[bytes]:
        """Return the consecutive raw records from `start` that match a known layout."""
        if not self._shapes:
            return []
        run_pattern, record_pattern = _compile_patterns(
            tuple(shape.pattern for shape in self._shapes.values())
        )
        run = run_pattern.match(data, start)
        return [] if run is None else record_pattern.findall(data, start, run.end())

    def _learn_shape(self, data: bytes, frame: RecordParts) -> None:
        """Cache a record's layout, evicting the oldest layout if the cache is full."""
        length = frame.end - frame.start
        if frame.end - 1 - frame.body <= _HEAD:
            return
        self._shapes.pop(length, None)
        if len(self._shapes) >= _MAX_SHAPES:
            del self._shapes[next(iter(self._shapes))]
        self._shapes[length] = _build_shape(data, frame)

    def _split_into_runs(self, records: list[bytes]) -> Iterator[PartitionChangeRun | bytes]:
        """Yield runs of leader and ISR changes, and the raw bytes of records that change anything else."""
        unpack = {length: shape.unpack for length, shape in self._shapes.items()}
        partitions, topics, fields = zip(*[unpack[len(record)](record) for record in records], strict=True)
        changes = [_leader_isr_cache[raw] for raw in fields]
        if _NEEDS_FULL_DECODE not in changes:
            yield PartitionChangeRun(topics, partitions, changes)
            return
        first = 0
        for needs_full_decode, group in groupby(changes, _NEEDS_FULL_DECODE.__eq__):
            after = first + len(list(group))
            if needs_full_decode:
                yield b"".join(records[first:after])
            else:
                yield PartitionChangeRun(topics[first:after], partitions[first:after], changes[first:after])
            first = after


def _build_shape(data: bytes, frame: RecordParts) -> ChangeShape:
    """Build the pattern and unpacking function for records that are laid out like this one."""
    before_delta = re.escape(data[frame.start : frame.delta])
    delta = rb"[\x80-\xff]{%d}[\x00-\x7f]" % (frame.after_delta - frame.delta - 1)
    after_delta = re.escape(data[frame.after_delta : frame.body])
    fields = frame.end - 1 - frame.body - _HEAD
    pattern = b"".join((before_delta, delta, after_delta, _KEY, rb".{%d}\x00" % fields))
    return ChangeShape(pattern, struct.Struct(f">{frame.body - frame.start}xi16s{fields}sx").unpack)


class _LeaderIsrCache(dict[bytes, tuple[int, int]]):
    """A bounded cache from a record's tagged field bytes to its (leader, ISR) pair or `_NEEDS_FULL_DECODE`."""

    def __missing__(self, fields: bytes) -> tuple[int, int]:
        """Decode and cache the fields, first clearing the cache if it is full."""
        if len(self) >= _MAX_CACHE_ENTRIES:
            self.clear()
        change = self[fields] = _decode_leader_and_isr(fields)
        return change


def _decode_leader_and_isr(fields: bytes) -> tuple[int, int]:
    """Return the leader and ISR in a record's tagged fields, or `_NEEDS_FULL_DECODE` if there is more or they
    are malformed.
    """
    try:
        leader, replicas, isr, *more = read_change_fields(fields, 0, len(fields), MAX_CHANGE_VERSION)
    except IndexError, struct.error, ValueError:
        return _NEEDS_FULL_DECODE
    if replicas is not None or any(value is not None for value in more):
        return _NEEDS_FULL_DECODE
    return LEADER_UNCHANGED if leader is None else leader, ISR_UNCHANGED if isr is None else isr


_leader_isr_cache: Final = _LeaderIsrCache()


@lru_cache(maxsize=64)
def _compile_patterns(shapes: tuple[bytes, ...]) -> tuple[re.Pattern[bytes], re.Pattern[bytes]]:
    """Compile one possessive pattern for a run of records with these layouts, and one pattern for a single record."""
    record = b"|".join(shapes)
    return re.compile(rb"(?s)(?>%b){1,%d}+" % (record, _MAX_RUN_RECORDS)), re.compile(b"(?s)" + record)
