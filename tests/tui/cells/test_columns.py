import pytest

from ktui.tui.cells.columns import Column, Columns, Sort
from ktui.widgets.text.cells import ColumnSpec, TextRun, plain

NAME = Column(ColumnSpec("name", "NAME", 8), lambda name, _: TextRun(name), is_presorted=True)
SIZE = Column(
    lambda width: ColumnSpec("size", " SIZE", width),
    lambda name, sizes: TextRun(str(sizes[name])),
    help="bytes on disk",
    terms=(("?", "unknown"),),
    sort=Sort(lambda name, sizes: sizes[name]),
)
UPPER = Column(
    ColumnSpec("upper", "UPPER", 8),
    lambda name, _: TextRun(name.upper()),
    help="the name in capitals",
    shown_if=lambda width: width > 5,
)
TABLE = Columns(NAME, UPPER, SIZE, layout=9)


@pytest.mark.parametrize(
    ("layout", "shown"),
    [
        (None, [("name", 8, "a"), ("upper", 8, "A"), ("size", 9, "7")]),
        (0, [("name", 8, "a"), ("size", 0, "7")]),
    ],
)
def test_a_layout_has_the_same_columns_in_the_heading_and_the_rows(layout, shown) -> None:
    pairs = zip(TABLE.specs(layout), TABLE.cells("a", {"a": 7}, layout), strict=True)
    assert [(spec.key, spec.width, plain(cell)) for spec, cell in pairs] == shown


def test_a_column_without_a_sort_is_left_to_the_table() -> None:
    assert TABLE.sort_keys(initial="size") == ("size", "name")
    assert TABLE.greatest_first == {"size"}
    assert TABLE.sort("size").key_with({"a": 7})("a") == 7
    with pytest.raises(KeyError):
        TABLE.sort("upper")


def test_the_legend_lists_the_chosen_columns_first_and_omits_none() -> None:
    size = (("SIZE", "bytes on disk"), ("?", "unknown"))
    upper = (("UPPER", "the name in capitals"),)
    assert TABLE.legend() == upper + size
    assert TABLE.legend("size") == size + upper
    assert TABLE.legend_of("size") == size


def test_a_repeated_key_is_refused() -> None:
    with pytest.raises(ValueError, match="same key"):
        Columns(NAME, SIZE, NAME, layout=9)
