"""Prints a `Report` as text, JSON or CSV, and derives the exit code from its gaps."""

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
from ktui.tui.cli.reports.report import ROWS, Column, Report, table_columns
from ktui.tui.cli.text_table import table_lines
from ktui.widgets.text.cells import TextRun, Tone

MAX_FITTED_ROWS: Final = 2_000
"""Fitting a table to the terminal needs all of its rows in memory, so a longer one is streamed if it can be."""
_JSON_BATCH: Final = 500


def print_report[R](report: Report[R], *, as_json: bool, as_csv: bool) -> ExitCode:
    """Print the rows to standard output and what is missing to standard error, and return the exit code."""
    if as_json:
        encode = _ascii_json if report.has_record_data else partial(json.dumps, ensure_ascii=False)
        print_lines(_json_pieces(report.envelope(), map(report.document, report.rows), encode), end="")
        return report_gaps(report.gaps)
    if as_csv:
        _print_csv(report)
    else:
        _print_text(report)
    return report_gaps(report.gaps, faults=report.faults, notes=report.notes)


def column_lines[R](columns: Sequence[Column[R]], rows: Iterable[R], *, is_coloured: bool) -> Iterator[str]:
    """Return the lines of a table, fitted to standard output if that is a terminal."""
    columns = table_columns(columns)
    cells = [[column.cell(row) for column in columns] for row in rows]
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


def streamed_widths[R](columns: Sequence[Column[R]], room: int | None) -> dict[Column[R], int]:
    """Return the columns of a streamed table with their widths, omitting optional ones until it fits into `room`."""
    kept = {
        column: max(len(column.title), 0 if column.width is None else column.width())
        for column in table_columns(columns)
    }
    for column in _optional([*kept]):
        if room is not None and sum(kept.values()) + len(GAP) * (len(kept) - 1) > room:
            del kept[column]
    return kept


def _optional[R](columns: Sequence[Column[R]]) -> list[Column[R]]:
    """Return the columns that a narrow terminal may omit, in the order in which it does."""
    return sorted(
        (each for each in columns if each.drop_order is not None), key=lambda each: each.drop_order or 0
    )


def _print_csv[R](report: Report[R]) -> None:
    columns = [column for column in report.columns if column.in_csv]
    documents = report.csv_rows or (lambda row: [report.document(row)])
    values = (
        [column.exact_value(row, document) for column in columns]
        for row in report.rows
        for document in documents(row)
    )
    print_csv([column.field for column in columns], values)


def _print_text[R](report: Report[R]) -> None:
    if report.text is not None:
        print_lines(report.text())
        return
    rows = iter(report.rows)
    first = list(islice(rows, MAX_FITTED_ROWS + 1))
    if not first and report.if_empty is not None:
        if report.if_empty:
            print_error(report.if_empty)
    elif len(first) > MAX_FITTED_ROWS and report.can_stream:
        print_lines(_streamed_lines(report.columns, chain(first, rows)))
    else:
        print_lines(column_lines(report.columns, chain(first, rows), is_coloured=supports_colour()))


def _streamed_lines[R](columns: Sequence[Column[R]], rows: Iterable[R]) -> Iterator[str]:
    """Yield a table with fixed column widths. Only its last column may be coloured."""
    kept = streamed_widths(columns, output_width())
    *padded, last = kept
    fields = (
        f"{{:{'>' if column.is_right else '<'}{width}}}"
        for column, width in zip(padded, kept.values(), strict=False)
    )
    template = GAP.join([*fields, "{}"])
    is_coloured = supports_colour()
    yield colourise(template.format(*(column.title for column in kept)), Tone.TITLE, is_coloured=is_coloured)
    cells = [column.cell for column in padded]
    for row in rows:
        yield template.format(*[cell(row) for cell in cells], _coloured(last.cell(row), is_coloured))
    if omitted := [column.title for column in table_columns(columns) if column not in kept]:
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
