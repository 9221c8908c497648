"""Decode a batch into changes, in record order. An undecodable record is reported as such, never guessed.

A record consists of: length, attributes i8, timestamp delta, offset delta, key length, key, value length, value
and header count. Lengths and deltas are zigzag varints. The value consists of frame version 1, the type and the
version (unsigned varints), followed by the fields.
"""

import struct
from collections.abc import Iterable
from typing import Final

from ktui.adapters.client.protocol.primitive_types import WireReader, uvarint
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.kraft.decoding.batches import LogBatch
from ktui.adapters.kraft.decoding.bodies import BODY_READERS
from ktui.adapters.kraft.decoding.change_runs import ChangeRunDecoder
from ktui.adapters.kraft.decoding.partition_records import (
    MAX_CHANGE_VERSION,
    MAX_PARTITION_VERSION,
    read_partition,
    read_partition_change,
    read_topic,
)
from ktui.adapters.kraft.decoding.partition_runs import PartitionRunDecoder
from ktui.adapters.kraft.decoding.record_shapes import RecordParts, TopicRecordDecoder
from ktui.adapters.kraft.decoding.records import (
    LeaderElected,
    MetadataChange,
    RecordType,
    TopicCreated,
    TransactionMark,
    UnreadableRecord,
)

_FRAME_VERSION: Final = 1
_CLOCK_CHECK_INTERVAL: Final = 64
"""The number of records decoded between checks of the time slice."""
_MIN_RECORDS_FOR_RUNS: Final = 32
"""The smallest batch in which looking for runs of changes pays off."""
_TOPIC: Final = int(RecordType.TOPIC)
_PARTITION: Final = int(RecordType.PARTITION)
_CHANGE: Final = int(RecordType.PARTITION_CHANGE)
_TRANSACTION: Final = frozenset(map(int, TransactionMark))
_LEADER_CHANGE: Final = 2
_MALFORMED: Final = (IndexError, struct.error, ValueError, OverflowError)
UNKNOWN_RECORD_TYPE: Final = -1
"""The placeholder type of a record whose frame cannot be read."""
_MALFORMED_RECORD: Final = UnreadableRecord(UNKNOWN_RECORD_TYPE, 0, is_malformed=True)
_FLUSH_ROWS: Final = 2048
"""The number of rows converted to columns at once, which takes a few hundred microseconds."""


def decode_metadata_batch(batch: LogBatch) -> Steps[list[MetadataChange]]:
    """Decode all records of a batch into changes, yielding to the event loop."""
    changes: list[MetadataChange] = []
    if batch.is_control:
        _decode_control_batch(batch, changes)
        return changes
    yield from _BatchDecoder(batch, changes).run()
    return changes


class _BatchDecoder:
    """A decoder for the records of one batch, with fast paths for runs of similar records."""

    def __init__(self, batch: LogBatch, changes: list[MetadataChange]) -> None:
        self._data = batch.records
        self._remaining = batch.count
        self._changes = changes
        self._runs = PartitionRunDecoder(batch.records)
        self._topics = TopicRecordDecoder(batch.records)
        self._change_runs = ChangeRunDecoder() if batch.count >= _MIN_RECORDS_FOR_RUNS else None
        self._since_clock_check = 0
        """The number of records read since the last check of the time slice."""

    def run(self) -> Steps[None]:
        """Decode all records and append their changes, yielding to the event loop."""
        pace = StepTimer()
        position = 0
        runs = self._runs
        topics = self._topics
        while self._remaining > 0:
            if (taken := runs.collect(position, self._remaining)) is not None:
                count, position = taken
                self._remaining -= count
            elif (found := topics.try_decode(position)) is not None:
                topic, position = found
                self._changes.append(topic)
                self._remaining -= 1
            else:
                try:
                    after_length, end = _record_bounds(self._data, position)
                except _MALFORMED:
                    self._flush_runs()
                    self._changes.extend([_MALFORMED_RECORD] * self._remaining)
                    return
                position = self._decode_next(position, after_length, end)
            self._since_clock_check += 1
            if self._since_clock_check >= _CLOCK_CHECK_INTERVAL or runs.rows >= _FLUSH_ROWS:
                self._since_clock_check = 0
                if runs.rows >= _FLUSH_ROWS:
                    self._flush_runs()
                if pace.is_over():
                    yield
                    pace.restart()
        self._flush_runs()

    def _decode_next(self, position: int, after_length: int, end: int) -> int:
        """Decode one record or a run of partition changes, and return the position at which to continue.

        Returns the same position if it has just learned the record's shape, so that the fast path reads it.
        """
        try:
            frame, kind, version = _parse_frame(self._data, position, after_length, end)
        except _MALFORMED:
            self._flush_runs()
            self._remaining -= 1
            self._changes.append(_MALFORMED_RECORD)
            return end
        if kind == _PARTITION and version <= MAX_PARTITION_VERSION and self._runs.learn(frame):
            return position
        if kind != _TOPIC:
            self._flush_runs()
        if kind == _CHANGE and version <= MAX_CHANGE_VERSION and self._change_runs is not None:
            taken = self._change_runs.decode_run(self._data, frame, self._remaining)
            if taken is not None:
                self._remaining -= taken.size
                self._since_clock_check += taken.size
                self._append_changes(taken.parts)
                return taken.after
        self._remaining -= 1
        change = _decode_record(self._data, frame, kind, version)
        if isinstance(change, TopicCreated):
            self._topics.learn(frame, change)
        if change is not None:
            self._changes.append(change)
        return frame.end

    def _flush_runs(self) -> None:
        """Convert the collected Partition records to changes, and append them."""
        self._append_changes(self._runs.flush())

    def _append_changes(self, parts: Iterable[MetadataChange | bytes]) -> None:
        """Append decoded changes, first decoding any raw records among them one by one."""
        for part in parts:
            if isinstance(part, bytes):
                self._changes.extend(_decode_individually(part))
            else:
                self._changes.append(part)


def _decode_individually(piece: bytes) -> list[MetadataChange]:
    """Decode consecutive records one by one. Their lengths must already have been verified."""
    changes: list[MetadataChange] = []
    position = 0
    while position < len(piece):
        after_length, end = _record_bounds(piece, position)
        try:
            change = _decode_record(piece, *_parse_frame(piece, position, after_length, end))
        except _MALFORMED:
            change = _MALFORMED_RECORD
        if change is not None:
            changes.append(change)
        position = end
    return changes


def _decode_record(data: bytes, frame: RecordParts, kind: int, version: int) -> MetadataChange | None:
    """Decode one record's body into a change, or return None if the record is irrelevant.

    An unknown or malformed record is returned as an `UnreadableRecord`.
    """
    end = frame.end - 1
    try:
        if kind == _CHANGE and version <= MAX_CHANGE_VERSION:
            return read_partition_change(data, frame.body, end, version)
        if kind == _PARTITION and version <= MAX_PARTITION_VERSION:
            return read_partition(data, frame.body, end, version)
        if kind == _TOPIC and not version:
            return read_topic(data, frame.body, end)
        if kind in _TRANSACTION and not version:
            return TransactionMark(kind)
        newest, read = BODY_READERS.get(kind, (UNKNOWN_RECORD_TYPE, None))
        if read is None or version > newest:
            return UnreadableRecord(kind, version, is_malformed=False)
        wire = WireReader(data[frame.body : end], is_flexible=True)
        change = read(wire, version)
        wire.end()
    except _MALFORMED:
        return UnreadableRecord(kind, version, is_malformed=True)
    return change


def _record_bounds(data: bytes, position: int) -> tuple[int, int]:
    """Return the positions after a record's length prefix and after the record. Raises if the bytes are malformed."""
    length, after_length = _read_zigzag(data, position)
    end = after_length + length
    if length <= 0 or end > len(data):
        raise ValueError("a record is truncated")
    return after_length, end


def _parse_frame(data: bytes, position: int, after_length: int, end: int) -> tuple[RecordParts, int, int]:
    """Return the positions of a record's parts, its type and its version. Raises if the bytes are malformed."""
    delta = after_length + 1
    while data[delta] > 0x7F:
        delta += 1
    delta += 1
    after_delta = delta
    while data[after_delta] > 0x7F:
        after_delta += 1
    after_delta += 1
    cursor = after_delta
    if data[cursor] == 1:
        cursor += 1
    else:
        size, cursor = _read_zigzag(data, cursor)
        cursor += max(0, size)
    size, cursor = _read_zigzag(data, cursor)
    if size < 0 or cursor + size + 1 != end or data[end - 1]:
        raise ValueError("a record's length does not match its value")
    kind = data[cursor + 1]
    version = data[cursor + 2]
    body = cursor + 3
    if data[cursor] != _FRAME_VERSION or body > end - 1:
        raise ValueError("a record has an unknown frame version")
    if kind > 0x7F or version > 0x7F:
        kind, body = uvarint(data, cursor + 1)
        version, body = uvarint(data, body)
    return RecordParts(position, after_length - position, delta, after_delta, body, end), kind, version


def _read_zigzag(data: bytes, position: int) -> tuple[int, int]:
    """Read a zigzag varint, and return its value and the position after it."""
    value = data[position]
    position += 1
    if value > 0x7F:
        second = data[position]
        if second > 0x7F:
            value, position = uvarint(data, position - 1)
        else:
            value = value + (second - 1 << 7)
            position += 1
    return (value >> 1) ^ -(value & 1), position


def _decode_control_batch(batch: LogBatch, changes: list[MetadataChange]) -> None:
    """Append the leader elections in a control batch to `changes`, ignoring other control records.

    The key is version i16 and type i16. The value starts with version i16 and leader i32.
    """
    position = 0
    for _ in range(batch.count):
        try:
            start, end = _record_bounds(batch.records, position)
            key, value = _read_key_and_value(batch.records, start, end)
            _, kind = struct.unpack_from(">hh", key)
            if kind == _LEADER_CHANGE:
                changes.append(LeaderElected(*struct.unpack_from(">2xi", value)))
        except _MALFORMED:
            changes.append(_MALFORMED_RECORD)
            return
        position = end


def _read_key_and_value(data: bytes, start: int, end: int) -> tuple[bytes, bytes]:
    """Return a record's key and value. Raises ValueError if the record is truncated."""
    _, cursor = _read_zigzag(data, start + 1)
    _, cursor = _read_zigzag(data, cursor)
    size, cursor = _read_zigzag(data, cursor)
    key = data[cursor : cursor + max(0, size)]
    size, cursor = _read_zigzag(data, cursor + max(0, size))
    if cursor + max(0, size) > end:
        raise ValueError("a record is truncated")
    return key, data[cursor : cursor + max(0, size)]
