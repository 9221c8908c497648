"""Records that are made when somebody looks at them: of tens of thousands a second a screen shows some tens."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from itertools import chain, repeat
from typing import Final, NamedTuple, overload

from ktui import old_names_of
from ktui.adapters.client.batches.compiled_reader import Raw
from ktui.adapters.records.record import HEADER_OVERHEAD, OVERHEAD, Record, TimestampType

_FEW: Final = 1 << 16
"""Bytes of a batch below which it is not worth looking how long its values are."""


class Size(NamedTuple):
    """What they take."""

    kept: int
    """Bytes of memory, about, as `Record.kept_bytes`."""
    longest: int
    """Bytes of the longest value."""


class Origin(NamedTuple):
    """What records of one batch have in common."""

    topic: str
    partition: int
    kind: TimestampType


class LazyRecords(Sequence[Record]):
    """Neighbours of one partition as the reader gave them. Unchanging: it may be looked at from any thread."""

    def __init__(
        self,
        topic: str,
        partition: int,
        kind: TimestampType,
        raws: Sequence[Raw],
        most_bytes: int | None = None,
    ) -> None:
        """`most_bytes`: they are no larger together, headers included; None: that is not known."""
        self._most_bytes = most_bytes
        self.origin = Origin(topic, partition, kind)
        self.raws = raws

    def __len__(self) -> int:
        return len(self.raws)

    @overload
    def __getitem__(self, index: int) -> Record: ...

    @overload
    def __getitem__(self, index: slice) -> LazyRecords: ...

    def __getitem__(self, index: int | slice) -> Record | LazyRecords:
        if isinstance(index, slice):
            return LazyRecords(*self.origin, self.raws[index])
        return _made(self.origin, self.raws[index])

    def __iter__(self) -> Iterator[Record]:
        return map(_made, repeat(self.origin), self.raws)

    def size(self) -> Size:
        raws, most = self.raws, self._most_bytes
        kept = OVERHEAD * len(raws) + sum(HEADER_OVERHEAD * len(raw.headers) for raw in raws if raw.headers)
        if most is not None:
            longest = most if most <= _FEW else max((len(raw.value or b"") for raw in raws), default=0)
            return Size(kept + most, longest)
        longest = 0
        for raw in raws:
            value = len(raw.value or b"")
            longest = max(longest, value)
            kept += value + len(raw.key or b"")
            kept += sum(len(name) + len(content or b"") for name, content in raw.headers)
        return Size(kept, longest)


class MixedRecords(Sequence[Record]):
    """The same of several partitions, in any order."""

    def __init__(self, origins: Sequence[Origin], raws: Sequence[Raw], size: Size) -> None:
        """`size` is an estimate for all of them; no value is longer than it says."""
        self._origins = origins
        self._raws = raws
        self._size = size

    def __len__(self) -> int:
        return len(self._raws)

    @overload
    def __getitem__(self, index: int) -> Record: ...

    @overload
    def __getitem__(self, index: slice) -> MixedRecords: ...

    def __getitem__(self, index: int | slice) -> Record | MixedRecords:
        if isinstance(index, slice):
            raws = self._raws[index]
            kept = self._size.kept * len(raws) // max(1, len(self._raws))
            return MixedRecords(self._origins[index], raws, Size(kept, self._size.longest))
        return _made(self._origins[index], self._raws[index])

    def __iter__(self) -> Iterator[Record]:
        return map(_made, self._origins, self._raws)

    def size(self) -> Size:
        return self._size

    def topics(self) -> Iterator[str]:
        """Of each record, which is not made for that."""
        return (origin.topic for origin in self._origins)


def _made(origin: Origin, raw: Raw) -> Record:
    topic, partition, kind = origin
    at = raw.timestamp
    return Record(
        topic, partition, raw.offset, -1 if at is None else at, kind, raw.key, raw.value, tuple(raw.headers)
    )


class Joined(Sequence[Record]):
    """Several short stretches as one."""

    def __init__(self, parts: Sequence[Sequence[Record]]) -> None:
        self._parts = tuple(parts)
        self._ends: list[int] = []
        end = 0
        for part in self._parts:
            end += len(part)
            self._ends.append(end)

    def __len__(self) -> int:
        return self._ends[-1] if self._ends else 0

    @overload
    def __getitem__(self, index: int) -> Record: ...

    @overload
    def __getitem__(self, index: slice) -> Sequence[Record]: ...

    def __getitem__(self, index: int | slice) -> Record | Sequence[Record]:
        if isinstance(index, slice):
            return list(self)[index]
        at = bisect_right(self._ends, index)
        return self._parts[at][index - (self._ends[at - 1] if at else 0)]

    def __iter__(self) -> Iterator[Record]:
        return chain.from_iterable(self._parts)


__getattr__ = old_names_of(__name__)
