"""Decode many Partition records at once, by slicing columns out of records of equal length.

Record lengths vary with the ISR size and the leading varints. Shorter records are padded with zeros, so that
the partitions of many topics form one block of equal rows, even while a broker is down. Every assumed byte is
verified. If one differs, the surrounding records are decoded individually.
"""

from collections.abc import Sequence
from itertools import accumulate
from operator import add, itemgetter
from typing import Final

from ktui.adapters.client.requests.metadata.tables import ascending
from ktui.adapters.kraft.decoding.partition_records import MAX_TOPIC_PARTITIONS
from ktui.adapters.kraft.decoding.record_shapes import (
    RecordParts,
    RecordShape,
    RowLayout,
    partition_record_shape,
)
from ktui.adapters.kraft.decoding.records import PartitionRun

_INT: Final = 4
_UUID: Final = 16
_MIN_BISECT_ROWS: Final = 8
"""The number of rows at which bisecting to find an irregular record no longer pays off."""
_MIN_LOOKAHEAD: Final = 16
"""The minimum number of records scanned for the end of a run. The lookahead is twice the previous run's length."""
_MAX_LOOKAHEAD: Final = 2_048
_KEY: Final = 2
"""The number of leading bytes, which hold a record's length, by which its shape is looked up."""


type RecordRun = tuple[RecordShape, int, int, int]
"""Consecutive records of one shape: the shape, the start and end positions, and the record count."""

type PositionedRun = tuple[int, PartitionRun | bytes]
"""A position in a run's first record, used for sorting, and the decoded run or its raw bytes."""


class PartitionRunDecoder:
    """A bulk decoder that collects runs of Partition records in a batch, and converts them to columns together."""

    def __init__(self, data: bytes) -> None:
        self.rows = 0
        self._data = data
        self._shapes: dict[bytes, RecordShape] = {}
        self._runs: dict[RowLayout, list[RecordRun]] = {}
        """The collected runs by row layout. Runs with the same layout are converted together."""
        self._lookahead = _MIN_LOOKAHEAD

    def learn(self, frame: RecordParts) -> bool:
        """Remember a Partition record's shape. Return False if the record must be decoded individually."""
        shape = partition_record_shape(self._data, frame)
        if shape is None:
            return False
        self._shapes[self._data[frame.start : frame.start + _KEY]] = shape
        return True

    def collect(self, start: int, most: int) -> tuple[int, int] | None:
        """Collect up to `most` consecutive records of one known shape, and return their count and end position.

        Returns None if the record at `start` has no known shape.
        """
        data = self._data
        shape = self._shapes.get(data[start : start + _KEY])
        if shape is None or start + shape.stride > len(data):
            return None
        (kind_at, kind), (second_at, second), (third_at, third) = shape.marks
        if (data[start + kind_at], data[start + second_at], data[start + third_at]) != (kind, second, third):
            return None
        stride = shape.stride
        lookahead = self._lookahead
        until = min(start + stride * (lookahead if lookahead < most else most), len(data) - stride + 1)
        lengths = data[start:until:stride]
        kinds = data[start + kind_at : until + kind_at : stride]
        rows = len(lengths) - max(len(lengths.lstrip(lengths[:1])), len(kinds.lstrip(kinds[:1])))
        self._lookahead = min(max(_MIN_LOOKAHEAD, 2 * rows), _MAX_LOOKAHEAD)
        end = start + rows * stride
        self._runs.setdefault(shape.form, []).append((shape, start, end, rows))
        self.rows += rows
        return rows, end

    def flush(self) -> list[PartitionRun | bytes]:
        """Decode and clear the collected runs. Records that must be decoded individually are returned as raw bytes."""
        runs = self._runs
        self._runs = {}
        self.rows = 0
        decoded = [part for same_layout in runs.values() for part in self._decode_runs(same_layout)]
        if len(runs) > 1:
            decoded.sort(key=itemgetter(0))
        return [part for _, part in decoded]

    def _decode_runs(self, runs: Sequence[RecordRun]) -> list[PositionedRun]:
        """Convert runs with the same layout into partition tables, bisecting them if verification fails.

        Adjacent records are assumed to be consecutive partitions of one topic, and the columns confirm this.
        """
        positions, sizes = _merge_adjacent(runs)
        ids = [self._data[position : position + _UUID] for position in positions]
        view = memoryview(self._data)
        block = b"".join([
            view[start:end] if shape.is_row else shape.pad_rows(view, start, rows)
            for shape, start, end, rows in runs
        ])  # fmt: skip
        topics = b"".join([topic * size for topic, size in zip(ids, sizes, strict=True)])
        shaped = [(shape, rows) for shape, _, _, rows in runs]
        columns = shaped[0][0].form.columns(block, shaped, topics)
        if columns is None:
            return self._bisect(runs)
        indexes, *table = columns
        numbers = memoryview(indexes).cast("i")
        starts = [0, *accumulate(sizes)]
        lowest = [numbers[start] for start in starts[:-1]]
        is_possible = min(lowest) >= 0 and max(map(add, lowest, sizes, strict=False)) <= MAX_TOPIC_PARTITIONS
        if not (is_possible and indexes == b"".join(map(ascending, sizes, lowest, strict=False))):
            return self._bisect(runs)
        tables = [
            b"".join([column[_INT * start : _INT * (start + size)] for column in table])
            for start, size in zip(starts, sizes, strict=False)
        ]
        return list(zip(positions, map(PartitionRun, ids, lowest, tables, strict=False), strict=True))

    def _bisect(self, runs: Sequence[RecordRun]) -> list[PositionedRun]:
        """Decode each half of the runs separately to isolate an irregular record, or return a few rows as raw bytes."""
        if sum([rows for _, _, _, rows in runs]) <= _MIN_BISECT_ROWS:
            return [(start, self._data[start:end]) for _, start, end, _ in runs]
        if len(runs) == 1:
            ((shape, start, end, rows),) = runs
            middle = start + rows // 2 * shape.stride
            runs = (shape, start, middle, rows // 2), (shape, middle, end, rows - rows // 2)
        half = len(runs) // 2
        return self._decode_runs(runs[:half]) + self._decode_runs(runs[half:])


def _merge_adjacent(runs: Sequence[RecordRun]) -> tuple[list[int], list[int]]:
    """Merge adjacent runs, and return the position of each group's topic ID and each group's record count."""
    positions: list[int] = []
    sizes: list[int] = []
    before = None
    for shape, start, end, rows in runs:
        if start == before:
            sizes[-1] += rows
        else:
            positions.append(start + shape.topic)
            sizes.append(rows)
        before = end
    return positions, sizes
