"""Decides where each column of a table goes on a terminal. No value is ever cut."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Final

from ktui.tui.cli.fitting.prose import printed_width
from ktui.tui.text.formats import UNKNOWN

GAP: Final = "  "
BLANKS: Final = frozenset({"", "-"})
_SHORT_TITLES: Final = {"PARTITION": "PART", "PARTITIONS": "PARTS", "COORDINATOR": "COORD"}
_VERBATIM_TITLES: Final = frozenset(
    {"CLIENT", "CONNECTOR", "ENTITY", "GROUP", "KEY", "NAME", "PRINCIPAL", "USER", "VALUE"}
)
_LONG_TEXT: Final = 20
"""The width from which a column holds names or sentences, and not states or numbers."""
_MIN_SUBJECT_WIDTH: Final = 28
_MIN_TEXT_WIDTH: Final = 14
_MANY_ROWS: Final = 5


@dataclass(eq=False)
class Column:
    """A column's cells, which may be coloured, and the width that it has been given."""

    title: str
    cells: Sequence[str]
    is_right: bool = False
    is_essential: bool = False
    """Whether an empty or unknown value is worth showing."""
    width: int = field(init=False)

    def __post_init__(self) -> None:
        self.name = self.title
        """The title before it was abbreviated."""
        self.is_verbatim = self.title in _VERBATIM_TITLES
        """Whether the cells are data that the user may copy, and must not wrap at their spaces."""
        self._widths = sorted(map(printed_width, self.cells)) or [0]
        self.width = self.full_width

    @property
    def full_width(self) -> int:
        return max(printed_width(self.title), self._widths[-1])

    @property
    def usual_width(self) -> int:
        """Return the width that holds three quarters of the cells."""
        return max(printed_width(self.title), self._widths[len(self._widths) * 3 // 4])

    def widest_within(self, limit: int) -> int | None:
        """Return the width that holds all cells up to `limit`, or None if every cell is wider."""
        fitting = [width for width in self._widths if width <= limit]
        return max(printed_width(self.title), fitting[-1]) if fitting else None


class Layout:
    """The columns of a table, divided between the grid and the places around it."""

    def __init__(self, columns: Sequence[Column], width: int, optional: Sequence[str] = ()) -> None:
        self._columns = columns
        self._width = width
        self._optional = optional
        self.omitted: list[Column] = []
        """The optional columns that made room for the names, which a footnote lists."""
        self.grid = [*columns]
        self.unknown: list[Column] = []
        """The columns without any known value, which a footnote names."""
        self.shared: list[Column] = []
        """The columns with only one value, which a caption shows."""
        self.heading: Column | None = None
        """The first column, if each of its values is shown once above its rows."""
        self.below: list[Column] = []
        """The columns whose cells get a line of their own below the row."""
        self._omit_empty_columns()
        for step in (
            self._shorten_titles,
            self._show_repeats_once,
            self._omit_optional_columns,
            self._move_long_text,
            self._move_last_columns,
        ):
            if self._excess > 0:
                step()
        self.below.sort(key=columns.index)
        self.shared.sort(key=columns.index)
        for column in sorted(self.grid, key=lambda each: each.full_width - each.width):
            column.width = min(column.full_width, column.width - min(0, self._excess))

    @property
    def _excess(self) -> int:
        return sum(column.width + len(GAP) for column in self.grid) - len(GAP) - self._width

    def _move(self, column: Column, place: list[Column]) -> None:
        self.grid.remove(column)
        place.append(column)

    def _omit_empty_columns(self) -> None:
        for column in self._columns[1:]:
            if column.cells and not column.is_essential and BLANKS.union([UNKNOWN]).issuperset(column.cells):
                self._move(column, self.unknown if UNKNOWN in column.cells else [])

    def _show_repeats_once(self) -> None:
        for column in sorted(self.grid, key=lambda each: -each.width):
            cells = column.cells
            if self._excess <= 0 or len(self.grid) == 1 or len(cells) < 2 or not column.title:
                continue
            if len(set(cells)) == 1 and self._is_worth_a_caption(column):
                self._move(column, self.shared)
            elif self._is_name(column) and 2 * sum(1 for _ in groupby(cells)) <= len(cells):
                self.heading = self.grid.pop(0)

    def _is_worth_a_caption(self, column: Column) -> bool:
        """Return whether a constant column may leave the grid. The last one usually holds the state, and stays."""
        if column.is_verbatim and " " in column.cells[0]:  # The caption wraps like prose.
            return False
        is_minor = len(column.cells) >= _MANY_ROWS and column is not self.grid[-1] and not column.is_essential
        return is_minor or printed_width(column.cells[0]) >= _LONG_TEXT

    def _is_name(self, column: Column) -> bool:
        return column is self._columns[0] and column.full_width >= _LONG_TEXT

    def _is_text(self, column: Column) -> bool:
        # Even a short problem is the subject of its row, so that a long impact goes below the row.
        is_subject = column.name == "PROBLEM" and column in self._columns[:2]
        return is_subject or (column.width >= _LONG_TEXT and not column.is_right)

    def _shorten_titles(self) -> None:
        for column in self.grid:
            column.title = _SHORT_TITLES.get(column.title, column.title)
            column.width = column.full_width

    def _omit_optional_columns(self) -> None:
        """Keep each row on one line. A name that would not fit without these columns either costs none of them."""
        optional = [column for name in self._optional for column in self.grid if column.name == name]
        if not optional:
            return
        first = self.grid[0]
        room = first.width - self._excess + sum(column.width + len(GAP) for column in optional)
        if (widest := first.widest_within(room)) is None:
            return
        first.width = widest
        for column in optional:
            if self._excess > 0:
                self._move(column, self.omitted)

    def _move_long_text(self) -> None:
        """Let unusually long cells overflow, and then move whole columns, starting from the right."""
        texts = [column for column in self.grid if self._is_text(column)]
        for column in texts:
            column.width = max(_MIN_TEXT_WIDTH, column.usual_width)
        for column in reversed(texts[1:]):
            if self._excess <= 0 or column.width < _LONG_TEXT:
                continue
            if column is self._columns[-1] and column.width - self._excess >= _MIN_SUBJECT_WIDTH:
                column.width -= self._excess  # Nothing follows it, so it can wrap in place.
            else:
                self._move(column, self.below)
        if not texts or self._excess <= 0:
            return
        subject = texts[0]
        if subject.width - self._excess >= _MIN_SUBJECT_WIDTH or len(self.grid) == 1:
            subject.width -= self._excess
        elif self._is_name(subject):
            self.heading = self.grid.pop(0)
        else:
            self._move(subject, self.below)

    def _move_last_columns(self) -> None:
        while self._excess > 0 and len(self.grid) > 1:
            self._move(self.grid[-1], self.below)
