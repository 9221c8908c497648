"""Writes a table's rows with their exact values to a CSV or JSON file in the current directory."""

import asyncio
import json
import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from math import isfinite
from pathlib import Path
from time import perf_counter
from typing import Final

from ktui.adapters.common.exact_json import ExactFloat
from ktui.adapters.common.formats import counted
from ktui.lower_bound import LowerBound
from ktui.tui.cells.values import Timestamp, cell_value
from ktui.tui.exports.csv_table import csv_lines, value_text
from ktui.tui.exports.event_json import format_timestamp
from ktui.tui.exports.new_files import new_export
from ktui.tui.lists.slices import BUDGET_S
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row, RowModel
from ktui.widgets.text.cells import ColumnSpec

_LINES_PER_WRITE: Final = 2_000


def field_name(column: ColumnSpec) -> str:
    """Return a column's name in an exported file, such as `msg_per_s` or `size_bytes`."""
    return "_".join(re.findall(r"\w+", f"{column.name.replace('/', ' per ')} {column.unit}"))


def table_lines(rows: RowModel, columns: Sequence[ColumnSpec], file_format: str) -> Iterator[str]:
    """Yield the lines of a `csv` file with a header, or of a `json` array with one object per row."""
    order = _export_order(columns)
    names = [field_name(columns[index]) for index in order]
    records = (_record(rows.row(index), columns, order) for index in range(rows.count))
    if file_format == "csv":
        yield from csv_lines(names, records)
        return
    yield "["
    for number, values in enumerate(records, 1):
        pairs = (f"{json.dumps(name)}: {_to_json(value)}" for name, value in zip(names, values, strict=True))
        yield f"{{{', '.join(pairs)}}}" + ("," if number < rows.count else "")
    yield "]"


def tab_separated(row: Row, columns: Sequence[ColumnSpec]) -> str:
    """Format the values that a row has in an exported file as one line, with control characters escaped."""
    return "\t".join(safe(value_text(value)) for value in _record(row, columns, _export_order(columns)))


def _export_order(columns: Sequence[ColumnSpec]) -> list[int]:
    return sorted(range(len(columns)), key=lambda index: columns[index].export_position)


def _to_json(value: object) -> str:
    return value.text if isinstance(value, ExactFloat) else json.dumps(value)


def _record(row: Row, columns: Sequence[ColumnSpec], order: Sequence[int]) -> list[object]:
    """Return the exact values of a row, one for each column in `order`."""
    cells = row.cells
    return [_exported(cell_value(cells[at], columns[at])) if at < len(cells) else None for at in order]


def _exported(value: object) -> object:
    """Convert a time to ISO 8601. An infinite value, which stands for "never" or "forever", becomes None."""
    if isinstance(value, LowerBound):  # In a file, it would pass for the whole.
        return None
    if isinstance(value, Timestamp):
        return format_timestamp(value)
    return None if isinstance(value, float) and not isfinite(value) else value


async def export_table(
    rows: RowModel, columns: Sequence[ColumnSpec], path: Path, pause: Callable[[], Awaitable[None]]
) -> str:
    """Write the rows to a new file in the format that its extension names, and return a message with the result.

    `pause` is awaited between time slices. An existing file is never overwritten, and a partial one is removed.
    """
    try:
        with new_export(path) as file:
            pending = list[str]()
            deadline = perf_counter() + BUDGET_S
            for line in table_lines(rows, columns, path.suffix.removeprefix(".")):
                pending.append(f"{line}\n")
                if perf_counter() >= deadline:
                    if len(pending) >= _LINES_PER_WRITE:
                        await asyncio.to_thread(file.write, "".join(pending))
                        pending.clear()
                    await pause()
                    deadline = perf_counter() + BUDGET_S
            await asyncio.to_thread(file.write, "".join(pending))
    except OSError as error:
        return f"Cannot write {safe(str(path))}: {safe(error.strerror or str(error))}."
    return f"Written to {safe(str(Path.cwd()))}: {counted(rows.count, 'row')} in {path.name}"
