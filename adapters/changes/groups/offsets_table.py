"""Finds the separator and the columns of an offset file, once for the whole file, and yields its rows."""

import contextlib
import csv
import io
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.common.formats import counted

_POSITIONS: Final = ("group", "topic", "partition", "offset")
_ALIGNED: Final = " "
"""The separator of the tables that Kafka's tools print, which need their header."""
_SEPARATORS: Final = (",", ";", "\t", _ALIGNED)
_HEADINGS: Final = {
    "group": re.compile(r".*group.*|consumer"),
    "topic": re.compile(r"topic(?:name)?"),
    "partition": re.compile(r"partition(?:id|number)?"),
    "offset": re.compile(r"(?:current|new|committed|target)?offset|committed"),
}
"""The headings of each column, in lower case and without other characters than letters."""
_ENDS_WITH_NUMBER: Final = re.compile(r"[\s,;=][\d.]+$")
_NUMBER: Final = re.compile(r"\d+(?:[.,]0+)?")
_EXPECTED: Final = "expected topic,partition,offset, or a header that names these columns"


class RowError(ValueError):
    """Raised when a row does not fit. The message starts with the row's line."""

    def __init__(self, line: int, reason: object) -> None:
        super().__init__(f"line {line}: {reason}")


class _Row(NamedTuple):
    line: int
    text: str
    """The row's first line as it was written."""
    cells: Sequence[str]
    """The stripped cells, without empty ones at the end."""
    width: int
    """The number of cells, including empty ones at the end."""


class OffsetRow(NamedTuple):
    """A row of data, with its cells by column name. A file for one group may have no `group`."""

    line: int
    text: str
    cells: Mapping[str, str]


def read_rows(text: str, groups: Collection[str]) -> Iterator[OffsetRow]:
    """Yield the rows of data, without titles, headers, comments and empty rows. Raises RowError.

    `groups` are the requested groups, whose names may start with `#`.
    """
    separator, first = _find_start(text, groups)
    header = first if first and _is_header(first) else None
    columns = _named_columns(header) if header else _positional_columns(first) if first else {}
    for row in _split_rows(text, separator):
        if _is_header(row) and first and row.line >= first.line:
            if _named_columns(row) != columns:
                raise RowError(row.line, f"this header does not match the columns of line {first.line}")
        elif _is_comment(row, groups):
            continue
        elif first is None or row.line < first.line:
            # Without a header, a mistyped first row must not pass for a title.
            if not header and (not first or len(row.cells) > 1 or _ENDS_WITH_NUMBER.search(row.cells[0])):
                raise RowError(row.line, _EXPECTED)
        else:
            _check_width(row, first, columns)
            cells = {name: "".join(row.cells[index : index + 1]) for name, index in columns.items()}
            yield OffsetRow(row.line, row.text, cells)


def _find_start(text: str, groups: Collection[str]) -> tuple[str, _Row | None]:
    """Return the separator that gives the earliest header or row of data, and that row."""
    found: list[tuple[str, _Row]] = []
    for separator in _SEPARATORS:
        if separator == _ALIGNED and found:
            break
        with contextlib.suppress(RowError):  # The quotes fit another separator, or are reported later.
            for row in _split_rows(text, separator):
                is_data = separator != _ALIGNED and len(row.cells) > 2 and _NUMBER.fullmatch(row.cells[-2])
                if _is_header(row) or (is_data and not _is_comment(row, groups)):
                    found.append((separator, row))
                    break
    return min(found, key=lambda start: start[1].line) if found else (",", None)


def _split_rows(text: str, separator: str) -> Iterator[_Row]:
    """Yield the rows that are not empty. Raises RowError if a quote is not closed."""
    lines = io.StringIO(text).readlines()
    line = 1

    def source() -> Iterator[str]:
        for number, written in enumerate(lines, 1):
            # A quote in a comment opens no cell. Only a row's first line can start a comment.
            is_comment = number == line and written.lstrip().startswith("#")
            kept = written.replace('"', "") if is_comment else written
            yield f"{kept.strip()}\n" if separator == _ALIGNED else kept

    reader = csv.reader(source(), delimiter=separator, skipinitialspace=True, strict=True)
    try:
        for written in reader:
            cells = [cell.strip() for cell in written]
            while cells and not cells[-1]:
                cells.pop()
            if cells:
                yield _Row(line, lines[line - 1], cells, len(written))
            line = reader.line_num + 1
    except csv.Error as error:
        raise RowError(line, f"invalid CSV, perhaps because of a stray quote ({error})") from None


def _is_comment(row: _Row, groups: Collection[str]) -> bool:
    return row.cells[0].startswith("#") and not any(group.strip() == row.cells[0] for group in groups)


def _headed(row: _Row, column: str) -> list[int]:
    """Return the positions of the cells that are a heading of the column."""
    headings = (re.sub("[^a-z]", "", cell.lower()) for cell in row.cells)
    return [index for index, heading in enumerate(headings) if _HEADINGS[column].fullmatch(heading)]


def _is_header(row: _Row) -> bool:
    """Return whether the row names the topic and partition columns. A row of data has a number."""
    return not any(map(str.isdigit, row.cells)) and bool(_headed(row, "topic") and _headed(row, "partition"))


def _named_columns(header: _Row) -> dict[str, int]:
    """Return the position of each column. Raises RowError if the offset is missing or a column is ambiguous."""
    columns = {}
    for name in _POSITIONS:
        indexes = _headed(header, name)
        if len(indexes) > 1:
            named = " and ".join(repr(header.cells[index]) for index in indexes)
            raise RowError(header.line, f"{named} could each be the {name}. Remove or rename one")
        if indexes:
            columns[name] = indexes[0]
    if "offset" not in columns:
        raise RowError(header.line, "the header has no column named offset, current-offset or new-offset")
    return columns


def _positional_columns(first: _Row) -> dict[str, int]:
    """Return the columns of Kafka's format. Raises RowError if the row has more."""
    if len(first.cells) > len(_POSITIONS):
        reason = "Remove thousands separators, or name the columns in a header"
        raise RowError(first.line, f"{len(first.cells)} cells are too many. {reason}")
    return {name: index for index, name in enumerate(_POSITIONS[-len(first.cells) :])}


def _check_width(row: _Row, first: _Row, columns: Mapping[str, int]) -> None:
    """Raise RowError if the row has another number of cells than the header or first row."""
    # If a column follows the offset, only the empty cells at the end reveal that `1,200` has shifted it.
    is_offset_last = columns["offset"] == len(first.cells) - 1
    found, expected = (len(row.cells), len(first.cells)) if is_offset_last else (row.width, first.width)
    if found != expected:
        raise RowError(
            row.line,
            f"the row has {counted(found, 'cell')}, but line {first.line} has {expected}. "
            "Use the same separator and columns in every row, and no thousands separators",
        )
