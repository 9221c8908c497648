"""Decodes offset commits and stores them in 32 bytes each, since a large group makes 100,000 in an hour."""

import struct
from array import array
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import Final, NamedTuple, overload

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.groups.requests.commit_offsets import RESET_MARKER
from ktui.adapters.records.decoding.internal_records import read_key, read_value

_DELETED: Final = -1
_MARKER: Final = RESET_MARKER.encode()
_PLAIN: Final = struct.Struct(">hqh")
"""The version, offset and metadata length in versions 0 to 2. Version 3 adds a leader epoch before the length."""
_WITH_EPOCH: Final = struct.Struct(">hqih")
_FIRST_WITH_EPOCH: Final = 3
_LAST_PLAIN: Final = 3
_TIME: Final = struct.Struct(">q")


class Commit(NamedTuple):
    """One committed offset of one partition."""

    at_ms: int
    """The commit time in milliseconds since the epoch. For a transactional commit, the time when the
    transaction committed.
    """
    offset: int | None
    """The offset, or None if it was deleted or expired."""


class Commits(Sequence[Commit]):
    """An immutable sequence of one partition's commits, in log order."""

    __slots__ = ("_offsets", "reset_times", "times")

    def __init__(
        self, times: array[int], offsets: array[int], reset_times: frozenset[int] = frozenset()
    ) -> None:
        self.times = times
        """The commit times, made non-decreasing to allow a binary search."""
        self._offsets = offsets
        self.reset_times = reset_times
        """The times of the commits that have ktui's reset marker."""

    def __len__(self) -> int:
        return len(self.times)

    @overload
    def __getitem__(self, index: int) -> Commit: ...

    @overload
    def __getitem__(self, index: slice) -> Commits: ...

    def __getitem__(self, index: int | slice) -> Commit | Commits:
        if isinstance(index, slice):
            return Commits(self.times[index], self._offsets[index], self.reset_times)
        offset = self._offsets[index]
        return Commit(self.times[index], None if offset == _DELETED else offset)

    def __iter__(self) -> Iterator[Commit]:
        return map(self.__getitem__, range(len(self)))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Sequence) and tuple(self) == tuple(other)

    __hash__ = None  # type: ignore[assignment]


class CommitColumns:
    """A builder that collects one partition's commits, newest first, while the log is read backwards."""

    __slots__ = ("_log", "_offsets", "_times", "_written", "reset_times")

    def __init__(self) -> None:
        self._log, self._written, self._times, self._offsets = (array("q") for _ in range(4))
        self.reset_times: list[int] = []

    def add(self, log_offset: int, at_ms: int, offset: int | None, written: int | None = None) -> None:
        """Add a commit that took effect at `log_offset`. `written` is the offset of its record, if that differs."""
        self._log.append(log_offset)
        self._written.append(log_offset if written is None else written)
        self._times.append(at_ms)
        self._offsets.append(_DELETED if offset is None else offset)

    def commits(self, whole_offset: int) -> Commits:
        """Return the commits from log offset `whole_offset` on, preceded by the one that was in effect there."""
        columns = [column[::-1] for column in (self._log, self._times, self._offsets)]
        log, times, offsets = columns
        if self._written != self._log:
            order = self._effective_order()
            log, times, offsets = (array("q", map(column.__getitem__, order)) for column in columns)
        first = max(0, bisect_left(log, whole_offset) - 1)
        return Commits(
            array("q", accumulate(times[first:], max)), offsets[first:], frozenset(self.reset_times)
        )

    def _effective_order(self) -> list[int]:
        """Return the indexes of the commits in the order in which they took effect, omitting superseded ones.

        Of two commits, the one written later wins, regardless of when it took effect.
        """
        log = self._log[::-1]
        written = self._written[::-1]
        order = []
        newest = -1
        for index in sorted(range(len(log)), key=log.__getitem__):
            if written[index] >= newest:
                order.append(index)
                newest = written[index]
        return order


def decode_commit_key(key: bytes) -> TopicPartition:
    """Return the topic and partition in the key of a commit record. Raises ProtocolError."""
    decoded = read_key(OFFSETS_TOPIC, key)
    assert decoded is not None
    return decoded.fields["topic"], decoded.fields["partition"]


def read_commit(key: bytes, value: bytes) -> tuple[int, int, bool]:
    """Return a commit record's offset and timestamp, and whether it is marked as a reset. Raises ProtocolError."""
    version = int.from_bytes(value[:2], "big")
    if version <= _LAST_PLAIN:
        head = _WITH_EPOCH if version >= _FIRST_WITH_EPOCH else _PLAIN
        try:
            _, offset, *_, length = head.unpack_from(value)
            end = head.size + max(0, length)
            return offset, _TIME.unpack_from(value, end)[0], value[head.size : end] == _MARKER
        except struct.error:
            pass  # Fall back to the full decoder, which reports the error.
    decoded = read_key(OFFSETS_TOPIC, key)
    assert decoded is not None
    fields = read_value(decoded.kind, value)
    return fields["offset"], fields["commitTimestamp"], fields["metadata"] == RESET_MARKER
