"""Prints a `Report` as text, JSON or CSV, and derives the exit code from its gaps."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain, islice
from typing import Final

from ktui.tui.cli.colour import colourise, supports_colour
from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.fitting.layout import GAP
from ktui.tui.cli.fitting.table import omission_note
from ktui.tui.cli.fitting.width import output_width
from ktui.tui.cli.printing import print_lines
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.cli.reports.report import ROWS, Column, Report
from ktui.tui.cli.text_table import table_lines
from ktui.widgets.text.cells import TextRun, Tone

MAX_FITTED_ROWS: Final = 2_000
"""Fitting a table to the terminal needs all of its rows in memory, so a longer one is streamed if it has `widths`."""
_JSON_BATCH: Final = 500


def print_report[R](report: Report[R], *, as_json: bool, as_csv: bool) -> ExitCode:
    """Print the rows to standard output and what is missing to standard error, and return the exit code."""
    if as_json:
        encode = _ascii_json if report.has_record_data else partial(json.dumps, ensure_ascii=False)
        print_lines(_json_pieces(report.envelope(), map(report.document, report.rows), encode), end="")
        return report_gaps(report.gaps)
    if not as_csv:
        _print_text(report)
    elif report.csv_rows is None:
        print_csv(report.csv_columns, map(report.document, report.rows))
    else:
        print_csv(report.csv_columns, chain.from_iterable(map(report.csv_rows, report.rows)))
    return report_gaps(report.gaps, faults=report.faults, notes=report.notes)


def column_lines[R](columns: Sequence[Column[R]], rows: Iterable[R], *, is_coloured: bool) -> Iterator[str]:
    """Return the lines of a table, fitted to standard output if that is a terminal."""
    cells = [[column.text(row) for column in columns] for row in rows]
    texts = [
        [*(_coloured(cell, is_coloured) for cell in first), last if isinstance(last, str) else last.text]
        for *first, last in cells
    ]
    return table_lines(
        [column.title for column in columns],
        texts,
        right=[column.title for column in columns if column.is_right],
        tones=[Tone.NORMAL if isinstance(row[-1], str) else row[-1].tone for row in cells],
        is_coloured=is_coloured,
        essential=[column.title for column in columns if column.is_essential],
        optional=[column.title for column in _optional(columns)],
    )


def _optional[R](columns: Sequence[Column[R]]) -> list[Column[R]]:
    """Return the columns that a narrow terminal may omit, in the order in which it does."""
    return sorted(
        (each for each in columns if each.drop_order is not None), key=lambda each: each.drop_order or 0
    )


def _print_text[R](report: Report[R]) -> None:
    if report.text is not None:
        print_lines(report.text())
        return
    rows = iter(report.rows)
    first = list(islice(rows, MAX_FITTED_ROWS + 1))
    if not first and report.if_empty is not None:
        if report.if_empty:
            print_error(report.if_empty)
    elif len(first) > MAX_FITTED_ROWS and report.widths is not None:
        print_lines(_streamed_lines(report.columns, chain(first, rows), report.widths()))
    else:
        print_lines(column_lines(report.columns, chain(first, rows), is_coloured=supports_colour()))


def _streamed_lines[R](
    columns: Sequence[Column[R]], rows: Iterable[R], widths: Sequence[int]
) -> Iterator[str]:
    """Yield a table with fixed column widths. Only its last column may be coloured."""
    kept = dict(zip(columns, widths, strict=True))
    room = output_width()
    for column in _optional(columns):
        if room is not None and sum(kept.values()) + len(GAP) * (len(kept) - 1) > room:
            del kept[column]
    *padded, last = kept
    fields = (
        f"{{:{'>' if column.is_right else '<'}{width}}}"
        for column, width in zip(padded, kept.values(), strict=False)
    )
    template = GAP.join([*fields, "{}"])
    is_coloured = supports_colour()
    yield colourise(template.format(*(column.title for column in kept)), Tone.TITLE, is_coloured=is_coloured)
    texts = [column.text for column in padded]
    for row in rows:
        yield template.format(*[text(row) for text in texts], _coloured(last.text(row), is_coloured))
    if omitted := [column.title for column in columns if column not in kept]:
        yield omission_note(omitted)


def _coloured(cell: str | TextRun, is_coloured: bool) -> str:
    return cell if isinstance(cell, str) else colourise(cell.text, cell.tone, is_coloured=is_coloured)


def _ascii_json(value: object) -> str:
    return json.dumps(value).replace("\x7f", "\\u007f")


def _json_pieces(
    envelope: Mapping[str, object], rows: Iterator[object], encode: Callable[[object], str]
) -> Iterator[str]:
    """Yield the pieces of a JSON document on one line, without holding all of its rows in memory."""
    yield "{"
    for position, (name, value) in enumerate(envelope.items()):
        yield f"{', ' * bool(position)}{json.dumps(name)}: "
        if value is not ROWS:
            yield encode(value)
            continue
        yield "["
        separator = ""
        while batch := list(islice(rows, _JSON_BATCH)):
            yield separator + encode(batch)[1:-1]
            separator = ", "
        yield "]"
    yield "}\n"
