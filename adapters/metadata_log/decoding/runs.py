"""Many Partition records at once: where they are as long as each other, columns can be cut out of them.

Records differ in length by their in-sync replicas and by the numbers in front of them. Those with fewer are filled up
with zeros, so that the partitions of many topics make one block of equal rows, also while a broker is down. Every byte
that a row takes for granted is checked; where one differs, the records around it are read one by one.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate
from operator import add, itemgetter
from typing import Final, TypeAlias

from ktui.adapters.client.requests.metadata.tables import ascending
from ktui.adapters.metadata_log.decoding.partition_records import MOST_PARTITIONS
from ktui.adapters.metadata_log.decoding.record_shapes import RecordParts, RecordShape, RowForm, shape_of
from ktui.adapters.metadata_log.decoding.records import PartitionRun

_INT: Final = 4
_UUID: Final = 16
_FEW: Final = 8
"""Rows that are not worth to be halved once more to find the odd one."""
_LEAST_LOOK: Final = 16
"""Records among which the end of a run is looked for: twice as many as the last one had."""
_MOST_LOOK: Final = 2_048
_KEY: Final = 2
"""Bytes by which the shape of a record is looked up: its length."""


Run: TypeAlias = tuple[RecordShape, int, int, int]
"""Records of one shape that follow each other: where they start and end, and how many they are."""

Cut: TypeAlias = tuple[int, PartitionRun | bytes]
"""What was cut, behind a place in its first record."""


class Runs:
    """Collects the runs in the records of a batch, and cuts them into columns together."""

    def __init__(self, data: bytes) -> None:
        self.rows = 0
        self._data = data
        self._shapes: dict[bytes, RecordShape] = {}
        self._runs: dict[RowForm, list[Run]] = {}
        """By what is cut together."""
        self._look = _LEAST_LOOK

    def learn(self, frame: RecordParts) -> bool:
        """Whether the Partition record here can be taken; if not, it has to be read by itself."""
        shape = shape_of(self._data, frame)
        if shape is None:
            return False
        self._shapes[self._data[frame.start : frame.start + _KEY]] = shape
        return True

    def take(self, start: int, most: int) -> tuple[int, int] | None:
        """The records from here on that are as others before them: how many, at most this many, and where they end."""
        data = self._data
        shape = self._shapes.get(data[start : start + _KEY])
        if shape is None or start + shape.stride > len(data):
            return None
        (kind_at, kind), (second_at, second), (third_at, third) = shape.marks
        if (data[start + kind_at], data[start + second_at], data[start + third_at]) != (kind, second, third):
            return None
        stride, look = shape.stride, self._look
        until = min(start + stride * (look if look < most else most), len(data) - stride + 1)
        lengths, kinds = data[start:until:stride], data[start + kind_at : until + kind_at : stride]
        rows = len(lengths) - max(len(lengths.lstrip(lengths[:1])), len(kinds.lstrip(kinds[:1])))
        self._look = min(max(_LEAST_LOOK, 2 * rows), _MOST_LOOK)
        end = start + rows * stride
        self._runs.setdefault(shape.form, []).append((shape, start, end, rows))
        self.rows += rows
        return rows, end

    def cut(self) -> list[PartitionRun | bytes]:
        """What was collected, as columns; records that have to be read one by one are given as they came."""
        runs, self._runs, self.rows = self._runs, {}, 0
        cut = [part for some in runs.values() for part in self._cut(some)]
        if len(runs) > 1:
            cut.sort(key=itemgetter(0))
        return [part for _, part in cut]

    def _cut(self, runs: Sequence[Run]) -> list[Cut]:
        """Records between which nothing else stands are taken for partitions of one topic; columns tell whether so."""
        places, sizes = _neighbours(runs)
        ids = [self._data[place : place + _UUID] for place in places]
        view = memoryview(self._data)
        block = b"".join([
            view[start:end] if shape.is_row else shape.filled(view, start, rows)
            for shape, start, end, rows in runs
        ])  # fmt: skip
        topics = b"".join([topic * size for topic, size in zip(ids, sizes, strict=True)])
        shaped = [(shape, rows) for shape, _, _, rows in runs]
        columns = shaped[0][0].form.columns(block, shaped, topics)
        if columns is None:
            return self._halved(runs)
        indexes, *table = columns
        numbers, starts = memoryview(indexes).cast("i"), [0, *accumulate(sizes)]
        lowest = [numbers[start] for start in starts[:-1]]
        is_possible = min(lowest) >= 0 and max(map(add, lowest, sizes)) <= MOST_PARTITIONS
        if not (is_possible and indexes == b"".join(map(ascending, sizes, lowest))):
            return self._halved(runs)
        tables = [
            b"".join([column[_INT * start : _INT * (start + size)] for column in table])
            for start, size in zip(starts, sizes, strict=False)
        ]
        return list(zip(places, map(PartitionRun, ids, lowest, tables), strict=True))

    def _halved(self, runs: Sequence[Run]) -> list[Cut]:
        """The same in two parts: in one of them nothing may be odd."""
        if sum([rows for _, _, _, rows in runs]) <= _FEW:
            return [(start, self._data[start:end]) for _, start, end, _ in runs]
        if len(runs) == 1:
            ((shape, start, end, rows),) = runs
            middle = start + rows // 2 * shape.stride
            runs = (shape, start, middle, rows // 2), (shape, middle, end, rows - rows // 2)
        half = len(runs) // 2
        return self._cut(runs[:half]) + self._cut(runs[half:])


def _neighbours(runs: Sequence[Run]) -> tuple[list[int], list[int]]:
    """Of runs between which nothing else stands: where the first tells its topic, and how many records they have."""
    places: list[int] = []
    sizes: list[int] = []
    before = None
    for shape, start, end, rows in runs:
        if start == before:
            sizes[-1] += rows
        else:
            places.append(start + shape.topic)
            sizes.append(rows)
        before = end
    return places, sizes
