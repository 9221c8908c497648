"""Operations on columns: sequences with one cell for each record of a batch.

Each is a few passes that run in C, which is ten times as fast as a Python call for each cell.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from itertools import islice
from operator import itemgetter
from typing import Any, Final

PRINTABLE_ASCII: Final = bytes(range(0x20, 0x7F))
_CONTROLS: Final = [*map(chr, range(0x20)), "\x7f"]
_LONG_TEXT: Final = 2_000
"""The length from which a `memchr` for each control character is faster than one loop over the bytes."""


def map_distinct[H: Hashable, T](convert: Callable[[H], T], column: Sequence[H]) -> list[T]:
    """Convert each cell, with one call for each distinct value."""
    converted = {cell: convert(cell) for cell in set(column)}
    if len(converted) == 1:
        return [*converted.values()] * len(column)
    return list(map(converted.__getitem__, column))


def pick[T](column: Sequence[T], indexes: Sequence[int]) -> Sequence[T]:
    """Return the cells at these indexes."""
    if isinstance(indexes, range):
        return (
            column if indexes == range(len(column)) else column[indexes.start : indexes.stop : indexes.step]
        )
    return itemgetter(*indexes)(column) if len(indexes) > 1 else [column[index] for index in indexes]


def group_indexes[H: Hashable](labels: Sequence[H], indexes: Sequence[int]) -> dict[H, Sequence[int]]:
    """Split the indexes by their labels, which are in the same order."""
    if labels and labels.count(labels[0]) == len(labels):
        return {labels[0]: indexes}
    groups: dict[H, Any] = defaultdict(list)
    for label, index in zip(labels, indexes, strict=True):
        groups[label].append(index)
    return dict(groups)


def scatter[T](parts: Sequence[tuple[Sequence[int], Sequence[T]]]) -> Sequence[T]:
    """Return one column from parts that each have ascending indexes, and the cells at those indexes."""
    if len(parts) == 1:
        return parts[0][1]
    column: list[Any] = [None] * sum(len(indexes) for indexes, _ in parts)
    for indexes, cells in parts:
        for index, cell in zip(indexes, cells, strict=True):
            column[index] = cell
    return column


def join_rows(columns: Sequence[str | Sequence[str]], rows: int) -> str:
    """Concatenate the cells row by row. A string stands for a column that has it in every row."""
    cells = [column if isinstance(column, str) else "" for column in columns] * rows
    for index, column in enumerate(columns):
        if not isinstance(column, str):
            cells[index :: len(columns)] = column
    return "".join(cells)


def join_runs(separator: str, cells: Iterable[str], lengths: Sequence[int]) -> list[str]:
    """Join consecutive runs of cells, which have these lengths."""
    rest = iter(cells)
    if lengths and lengths[0] and lengths.count(lengths[0]) == len(lengths):
        return list(map(separator.join, zip(*[rest] * lengths[0], strict=True)))
    return [separator.join(islice(rest, length)) for length in lengths]


def is_printable_ascii(text: str) -> bool:
    """Return whether the text has only ASCII without control characters. This is faster than `str.isprintable`."""
    return text.isascii() and not unusual_characters(text)


def unusual_characters(text: str) -> str:
    """Return the characters of a text that are not printable ASCII, each at least once."""
    if len(text) > _LONG_TEXT and text.isascii():
        return "".join(filter(text.__contains__, _CONTROLS))
    return (
        text.encode("utf-8", "surrogatepass")
        .translate(None, PRINTABLE_ASCII)
        .decode("utf-8", "surrogatepass")
    )
