from __future__ import annotations

from ktui.tui.views.table_screen import _without_drawing
from ktui.widgets.text.cells import TextRun


def test_text_copied_from_a_cell_keeps_commas_but_omits_the_sparkline():
    names = (TextRun("", value=("a", "b")), TextRun("a"), TextRun(", "), TextRun("b"))
    assert _without_drawing(names) == "a, b"
    assert _without_drawing((TextRun("12", value=12), TextRun(" ▂▃▂"))) == "12"
