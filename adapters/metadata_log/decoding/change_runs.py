"""Many PartitionChange records at once: when a broker dies, a hundred thousand of a few lengths follow each other.

What such a record tells stands behind its partition and topic, and few different things are told: each is read once.
Where records begin and end one regular expression finds, in which everything before the partition is spelled out.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Callable, Iterator
from functools import lru_cache
from itertools import groupby
from typing import Final, NamedTuple

from ktui.adapters.metadata_log.decoding.partition_records import read_told
from ktui.adapters.metadata_log.decoding.record_shapes import RecordParts
from ktui.adapters.metadata_log.decoding.records import ISR_UNCHANGED, LEADER_UNCHANGED, PartitionChangeRun

_HEAD: Final = 20
"""Bytes of partition and topic id."""
_KEY: Final = rb"\x00[\x00-\x0e].{18}"
"""Both, of a partition below 983,040; one that is too high to be one is not told from others here."""
_MOST_SHAPES: Final = 12
_MOST_AT_ONCE: Final = 2_048
"""Records: about a millisecond."""
_REMEMBERED: Final = 65_536
_MORE: Final = (LEADER_UNCHANGED - 1, ISR_UNCHANGED - 1)
"""Stands for more than a leader and an in-sync set, and for what is malformed."""


class ChangeShape(NamedTuple):
    """Records of one length."""

    pattern: bytes
    unpack: Callable[[bytes], tuple[int, bytes, bytes]]
    """Partition, topic id, and the bytes of what is told."""


class Taken(NamedTuple):
    """The records from one place on."""

    parts: list[PartitionChangeRun | bytes]
    """Runs, and between them records that have to be read by themselves."""
    size: int
    """Records."""
    after: int
    """Where the next record starts."""


class ChangeRuns:
    """Knows the shapes that came lately, by their lengths."""

    def __init__(self) -> None:
        self._shapes: dict[int, ChangeShape] = {}

    def take(self, data: bytes, frame: RecordParts, most: int) -> Taken | None:
        """The records of known shapes from here on, at most this many; None: the one here is not like any other."""
        records = self._records(data, frame.start)
        if not records:
            self._learn(data, frame)
            records = self._records(data, frame.start)
            if not records:
                return None
        records = records[:most]
        return Taken(list(self._parts(records)), len(records), frame.start + sum(map(len, records)))

    def _records(self, data: bytes, start: int) -> list[bytes]:
        if not self._shapes:
            return []
        many, one = _matchers(tuple(shape.pattern for shape in self._shapes.values()))
        run = many.match(data, start)
        return [] if run is None else one.findall(data, start, run.end())

    def _learn(self, data: bytes, frame: RecordParts) -> None:
        length = frame.end - frame.start
        if frame.end - 1 - frame.body <= _HEAD:
            return
        self._shapes.pop(length, None)
        if len(self._shapes) >= _MOST_SHAPES:
            del self._shapes[next(iter(self._shapes))]
        self._shapes[length] = _shape(data, frame)

    def _parts(self, records: list[bytes]) -> Iterator[PartitionChangeRun | bytes]:
        unpack = {length: shape.unpack for length, shape in self._shapes.items()}
        partitions, topics, fields = zip(*[unpack[len(record)](record) for record in records], strict=True)
        told = [_told[each] for each in fields]
        if _MORE not in told:
            yield PartitionChangeRun(topics, partitions, told)
            return
        first = 0
        for is_more, some in groupby(told, _MORE.__eq__):
            after = first + len(list(some))
            if is_more:
                yield b"".join(records[first:after])
            else:
                yield PartitionChangeRun(topics[first:after], partitions[first:after], told[first:after])
            first = after


def _shape(data: bytes, frame: RecordParts) -> ChangeShape:
    before_delta = re.escape(data[frame.start : frame.delta])
    delta = rb"[\x80-\xff]{%d}[\x00-\x7f]" % (frame.after_delta - frame.delta - 1)
    after_delta = re.escape(data[frame.after_delta : frame.body])
    fields = frame.end - 1 - frame.body - _HEAD
    pattern = b"".join((before_delta, delta, after_delta, _KEY, rb".{%d}\x00" % fields))
    return ChangeShape(pattern, struct.Struct(f">{frame.body - frame.start}xi16s{fields}sx").unpack)


class _ToldByFields(dict[bytes, tuple[int, int]]):
    """What the bytes behind the topic id tell: leader and in-sync set, or _MORE."""

    def __missing__(self, fields: bytes) -> tuple[int, int]:
        if len(self) >= _REMEMBERED:
            self.clear()
        told = self[fields] = _leader_and_isr(fields)
        return told


def _leader_and_isr(fields: bytes) -> tuple[int, int]:
    try:
        leader, replicas, isr, *more = read_told(fields, 0, len(fields))
    except (IndexError, struct.error, ValueError):
        return _MORE
    if replicas is not None or more != [None, None, None]:
        return _MORE
    return LEADER_UNCHANGED if leader is None else leader, ISR_UNCHANGED if isr is None else isr


_told: Final = _ToldByFields()


@lru_cache(maxsize=64)
def _matchers(shapes: tuple[bytes, ...]) -> tuple[re.Pattern[bytes], re.Pattern[bytes]]:
    """One for a run of records, which gives back nothing once it has matched, and one for each record in it."""
    record = b"|".join(shapes)
    return re.compile(rb"(?s)(?:%b){1,%d}+" % (record, _MOST_AT_ONCE)), re.compile(b"(?s)" + record)
