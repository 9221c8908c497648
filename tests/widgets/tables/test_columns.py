from itertools import pairwise

import pytest

from ktui.widgets.tables.columns import GAP, lay_out
from ktui.widgets.text.cells import ColumnSpec

NAME = ColumnSpec("name", "NAME", 20, grow=True, min_width=10)
RATE = ColumnSpec("rate", "RATE", 8, rank=1)
SIZE = ColumnSpec("size", "SIZE", 6, rank=2)
STATE = ColumnSpec("state", "STATE", 12, min_width=6)
COLUMNS = (NAME, STATE, RATE, SIZE)


def widths(width: int, columns: tuple[ColumnSpec, ...] = COLUMNS) -> dict[str, int]:
    return {placed.spec.key: placed.width for placed in lay_out(columns, width)}


def test_flexible_table_column_takes_the_remaining_width() -> None:
    assert widths(80) == {"name": 80 - 12 - 8 - 6 - 3 * GAP, "state": 12, "rate": 8, "size": 6}


def test_table_columns_shrink_before_any_is_dropped() -> None:
    assert widths(10 + 6 + 8 + 6 + 3) == {"name": 10, "state": 6, "rate": 8, "size": 6}


def test_least_important_column_is_dropped_first_if_the_table_is_too_narrow() -> None:
    assert list(widths(32)) == ["name", "state", "rate"]
    assert list(widths(25)) == ["name", "state"]


def test_optional_column_is_dropped_if_it_would_leave_too_little_room_for_the_name() -> None:
    columns = (NAME, ColumnSpec("note", "NOTE", 5, rank=1, min_spare=6))
    assert widths(10 + GAP + 5 + 6, columns) == {"name": 16, "note": 5}
    assert widths(10 + GAP + 5 + 5, columns) == {"name": 21}


def test_essential_columns_are_kept_however_narrow_the_table_is() -> None:
    assert list(widths(3)) == ["name", "state"]


def test_rightmost_of_equally_important_columns_is_dropped_first() -> None:
    columns = (NAME, ColumnSpec("a", "A", 10, rank=1), ColumnSpec("b", "B", 10, rank=1))
    assert list(widths(25, columns)) == ["name", "a"]


def test_table_column_does_not_grow_beyond_its_maximum_width() -> None:
    columns = (
        ColumnSpec("name", "NAME", 10, grow=True, max_width=30),
        ColumnSpec("note", "NOTE", 5, grow=True),
    )
    assert widths(100, columns) == {"name": 30, "note": 100 - 30 - GAP}


@pytest.mark.parametrize("width", range(24, 120))
def test_columns_are_evenly_spaced_and_fit_within_the_table(width: int) -> None:
    placed = lay_out(COLUMNS, width)
    for left, right in pairwise(placed):
        assert right.start == left.start + left.width + GAP
    assert placed[-1].start + placed[-1].width <= width


def test_on_a_very_wide_screen_only_the_last_column_keeps_growing() -> None:
    assert widths(300) == widths(200)
    columns = (NAME, RATE, ColumnSpec("note", "NOTE", 20, grow=True))
    assert widths(200, columns) == {"name": 95, "rate": 8, "note": 95}
    assert widths(300, columns) == {"name": 95, "rate": 8, "note": 195}


def test_layout_is_empty_for_a_table_with_no_columns() -> None:
    assert lay_out((), -3) == ()
