"""The result of a list command, from which `printer.py` makes the text, JSON, CSV and exit code."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from ktui.adapters.cluster.model import ReadFailure
from ktui.widgets.text.cells import TextRun

Json = dict[str, Any]

ROWS: Final = object()
"""The placeholder for the rows in `Report.envelope`."""


@dataclass(frozen=True)
class Column[R]:
    """A column of the text table."""

    title: str
    field: str
    """The field of a row's JSON object that has the exact value. `tasks.failed` selects a nested field."""
    text: Callable[[R], str | TextRun]
    """Returns a row's sanitised cell. A `TextRun` is coloured by its tone."""
    is_right: bool = False
    is_essential: bool = False
    """Whether the column stays on a terminal even if all its cells are empty or unknown."""
    drop_order: int | None = None
    """If set, a narrow terminal omits the column to keep each row on one line. The lowest number goes first."""
    sort_key: Callable[[R], Any] | None = None
    """Returns what `--sort` compares, if that is not the value of `field`. None is unknown."""
    is_greatest_first: bool = False


@dataclass(frozen=True, kw_only=True)
class Report[R]:
    """The rows of a list command, their columns in each format, and what is missing."""

    rows: Iterable[R]
    """The rows, which are iterated once."""
    gaps: Sequence[ReadFailure | str]
    """The reasons why rows may be missing or a count may be low. There is no default, so that no command forgets."""
    document: Callable[[R], Json]
    """Returns a row as a JSON object."""
    envelope: Callable[[], Mapping[str, object]]
    """Returns the JSON document, with `ROWS` as the value of one field."""
    csv_columns: Sequence[str]
    """The JSON fields that CSV has. Their order never changes, so it can differ from the table's."""
    csv_rows: Callable[[R], Iterable[Json]] | None = None
    """Returns the CSV rows for a row, if they differ from its JSON object."""
    columns: Sequence[Column[R]] = ()
    text: Callable[[], Iterable[str]] | None = None
    """Returns the lines of text, if they are not a table of `columns`."""
    widths: Callable[[], Sequence[int]] | None = None
    """Returns the column widths without reading the rows, so that a long table can be streamed."""
    if_empty: str | None = None
    """The message, possibly empty, that replaces a table without rows. It goes to standard error."""
    faults: Sequence[ReadFailure] = ()
    """The read failures to print with text and CSV, including those that only leave a cell unknown."""
    notes: Sequence[str] = ()
    """The messages to print with text and CSV."""
    has_record_data: bool = False
    """Whether the JSON quotes records. It is then ASCII, as in `ktui tail --json`, and cannot control a terminal."""
