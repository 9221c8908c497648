"""Rows that are built by column key."""

import pytest

from ktui.widgets.tables.rows import cells_in_order
from ktui.widgets.text.cells import ColumnSpec, TextRun

COLUMNS = (ColumnSpec("name", "NAME", 10), ColumnSpec("size", "SIZE", 5))
NAME = TextRun("orders")
SIZE = TextRun("12G")
BLANK = TextRun("")


def test_cells_follow_the_columns() -> None:
    assert cells_in_order(COLUMNS, {"size": SIZE, "name": NAME}) == (NAME, SIZE)


def test_a_missing_cell_needs_a_default() -> None:
    assert cells_in_order(COLUMNS, {"size": SIZE}, default=BLANK) == (BLANK, SIZE)
    with pytest.raises(KeyError, match="name"):
        cells_in_order(COLUMNS, {"size": SIZE})


def test_the_default_does_not_hide_an_unknown_key() -> None:
    with pytest.raises(KeyError, match="bytes"):
        cells_in_order(COLUMNS, {"bytes": SIZE}, default=BLANK)
