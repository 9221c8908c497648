"""Sorts a `Report` by the column that `--sort` names."""

from collections.abc import Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any, NamedTuple

from ktui.adapters.common.errors import ConfigError
from ktui.tui.actions.command import CommandError
from ktui.tui.cli.reports.report import Column, Report, table_columns
from ktui.tui.lists.sort_argument import parse_sort_argument
from ktui.widgets.text.cells import ColumnSpec


class SortOrder(NamedTuple):
    """A column's field, and the direction."""

    field: str
    is_descending: bool


def parse_sort_order[R](text: str, columns: Sequence[Column[R]], hint: str = "") -> SortOrder:
    """Parse `COLUMN`, `COLUMN:asc` or `COLUMN:desc`. Raises ConfigError, which ends with `hint`."""
    columns = table_columns(columns)
    specs = [ColumnSpec(column.field, column.title, 0) for column in columns]
    try:
        spec, is_descending = parse_sort_argument(text.replace(":", " "), specs)
    except CommandError as error:
        raise ConfigError(f"--sort: {error} {hint}".rstrip()) from None
    column = columns[specs.index(spec)]
    return SortOrder(column.field, column.is_greatest_first if is_descending is None else is_descending)


def sorted_report[R](report: Report[R], order: SortOrder) -> Report[R]:
    """Return the report with its rows sorted. Unknown values come last, and equal ones keep their order."""
    column = next(each for each in report.columns if each.field == order.field)

    def value(row: R) -> Any:
        return column.exact_value(row, report.document(row))

    keyed = [((column.sort_key or value)(row), row) for row in report.rows]
    known = sorted(
        (each for each in keyed if each[0] is not None), key=itemgetter(0), reverse=order.is_descending
    )
    return replace(
        report,
        rows=[*(row for _, row in known), *(row for key, row in keyed if key is None)],
        columns=[replace(each, drop_order=None) if each is column else each for each in report.columns],
    )
