"""The result of a list command and its columns, from which `printer.py` makes the text, JSON, CSV and exit code."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from enum import IntEnum
from operator import attrgetter
from typing import Any, Final

from ktui.adapters.cluster.model import ReadFailure
from ktui.widgets.text.cells import TextRun

type Json = dict[str, Any]

ROWS: Final = object()
"""The placeholder for the rows in `Report.envelope`."""


class Place(IntEnum):
    """A part of the table. The columns within a part keep their declared order."""

    FIRST = 0
    MIDDLE = 1
    LAST = 2


@dataclass(frozen=True)
class Column[R]:
    """A column of a list command: in its table, in its CSV and for `--sort`.

    Declare columns in the order of the CSV, and new ones at the end, because scripts rely on that order.
    """

    title: str
    field: str
    """The name in CSV and for `--sort`, and the JSON field with the exact value. `tasks.failed` is a nested field."""
    cell: Callable[[R], str | TextRun]
    """Returns a row's sanitised text in the table. A `TextRun` is coloured by its tone."""
    _: KW_ONLY
    value: Callable[[R], object] | None = None
    """Returns the exact value, if JSON does not have it."""

    in_csv: bool = True
    in_table: bool = True
    place: Place = Place.MIDDLE

    is_right: bool = False
    is_essential: bool = False
    """Whether the column stays on a terminal even if all its cells are empty or unknown."""
    drop_order: int | None = None
    """If set, a narrow terminal omits the column to keep each row on one line. The lowest number goes first."""
    width: Callable[[], int] | None = None
    """Returns the width of the cells without reading the rows. A streamed table otherwise uses the title's width."""

    sort_key: Callable[[R], Any] | None = None
    """Returns what `--sort` compares, if that is not the exact value. None is unknown."""
    is_greatest_first: bool = False

    def plain_cell(self, row: R) -> str:
        """Return a row's cell without its tone."""
        cell = self.cell(row)
        return cell if isinstance(cell, str) else cell.text

    def exact_value(self, row: R, document: Json) -> Any:
        """Return the value for CSV and sorting, given a row and its JSON object."""
        if self.value is not None:
            return self.value(row)
        value: Any = document
        for name in self.field.split("."):
            value = value[name]
        return value


def csv_only(*fields: str) -> list[Column[Any]]:
    """Return columns for JSON fields that CSV has, but the table does not."""
    return [Column("", field, lambda _: "", in_table=False) for field in fields]


def table_columns[R](columns: Iterable[Column[R]]) -> list[Column[R]]:
    """Return the columns that the table shows, from left to right."""
    return sorted((column for column in columns if column.in_table), key=attrgetter("place"))


@dataclass(frozen=True, kw_only=True)
class Report[R]:
    """The rows of a list command, their columns, and what is missing."""

    rows: Iterable[R]
    """The rows, which are iterated once."""
    gaps: Sequence[ReadFailure | str]
    """The reasons why rows may be missing or a count may be low. There is no default, so that no command forgets."""
    document: Callable[[R], Json]
    """Returns a row as a JSON object."""
    envelope: Callable[[], Mapping[str, object]]
    """Returns the JSON document, with `ROWS` as the value of one field."""
    columns: Sequence[Column[R]]
    csv_rows: Callable[[R], Iterable[Json]] | None = None
    """Returns an object with the columns' fields for each CSV row, if a row can have several."""
    text: Callable[[], Iterable[str]] | None = None
    """Returns the lines of text, if they are not a table of `columns`."""
    can_stream: bool = False
    """Whether each cell fits its column's `width`, so that a long table need not be held in memory."""
    if_empty: str | None = None
    """The message, possibly empty, that replaces a table without rows. It goes to standard error."""
    faults: Sequence[ReadFailure] = ()
    """The read failures to print with text and CSV, including those that only leave a cell unknown."""
    notes: Sequence[str] = ()
    """The messages to print with text and CSV."""
    has_record_data: bool = False
    """Whether the JSON quotes records. It is then ASCII, as in `ktui tail --json`, and cannot control a terminal."""
