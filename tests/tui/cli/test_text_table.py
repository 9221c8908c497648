from ktui.tui.cli.text_table import table_lines
from ktui.widgets.text.cells import Tone


def test_text_table_columns_are_aligned_and_lines_end_without_spaces() -> None:
    lines = list(table_lines(("NAME", "N", "STATE"), [("a", "10", "ok"), ("long", "2", "")], right=("N",)))
    assert lines == ["NAME   N  STATE", "a     10  ok", "long   2"]


def test_text_table_counts_wide_characters_as_two_cells() -> None:
    lines = list(table_lines(("A", "B"), [("日本", "x"), ("a", "y")]))
    assert lines[1:] == ["日本  x", "a     y"]


def test_text_table_colours_only_the_last_cell() -> None:
    lines = list(table_lines(("A", "B"), [("x", "bad")], tones=[Tone.BAD], is_coloured=True))
    assert lines[1] == "x  \x1b[31mbad\x1b[0m"


def test_text_table_without_rows_has_only_its_header() -> None:
    assert list(table_lines(("A", "B"), [])) == ["A  B"]
