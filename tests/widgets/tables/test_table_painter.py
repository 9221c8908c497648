"""Rows that are assembled from cached cells equal freshly built ones, and only changed cells cost work."""

import random
from unittest.mock import Mock

import pytest

from ktui.widgets.tables import table_painter
from ktui.widgets.tables.names import NameList
from ktui.widgets.tables.rows import Row, TupleModel
from ktui.widgets.tables.table_lines import MARK_SIGN, row_runs
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun, Tone
from ktui.widgets.text.painting import build_strip
from tests.widgets.doubles import LETTERS, Names, TableApp

WORDS = (
    "",
    " ",
    "12",
    "日本語",
    "▁▃█",
    "two words",
    *(f"prod.{area}.invoices.settled.v1" for area in ("eu", "us")),
)
TONES = (Tone.NORMAL, Tone.MUTED, Tone.CHANGED, Tone.CURRENT)


def random_cell(dice: random.Random) -> Cell:
    runs = tuple(
        TextRun(dice.choice(WORDS), dice.choice(TONES), dice.random() < 0.2) for _ in range(dice.randrange(4))
    )
    if dice.random() < 0.2:  # These are equal as tuples, but may look different.
        return NameList.of([TextRun("billing")], TextRun(str(dice.randrange(9))), dice.randrange(30))
    return runs[0] if len(runs) == 1 else runs


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_cached_rows_equal_fresh_ones_as_data_columns_and_themes_change(seed: int) -> None:
    dice = random.Random(seed)
    app = TableApp()
    cells = [random_cell(dice) for _ in range(15)]
    async with app.run_test() as pilot:
        painter = app.table._painter
        styles = app.table._tones
        for step in range(60):
            if step % 20 == 10:
                app.theme = "textual-light" if app.current_theme.dark else "textual-dark"
                await pilot.pause()
            painter.use_columns(
                tuple(
                    ColumnSpec(key, key, dice.choice((5, 16)), dice.choice([*Align]), holds_names=key == "a")
                    for key in "abc"
                )
            )
            rows = [
                Row(key, tuple(dice.choices(cells, k=3)), dice.choice(TONES[:2]), key == 3)
                for key in range(8)
            ]
            painter.label_among(TupleModel(rows))
            width = dice.choice((20, 60))
            for row in rows:
                cursor = dice.random() < 0.3
                style = styles.selected if cursor else styles.__getitem__
                runs = row_runs(
                    row, painter.column_layout(width), width, is_selected=cursor, names=painter._names
                )
                fresh = [(run.text, style(row.tone if run.tone is Tone.NORMAL else run.tone)) for run in runs]
                assert painter.row(row, width, cursor=cursor) == build_strip(fresh, width)


@pytest.mark.slow
async def test_only_new_cells_are_fitted_and_the_cache_stays_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    app = TableApp()
    names = LETTERS[:10]
    async with app.run_test() as pilot:
        await pilot.pause()
        app.table.show(Names(names))
        monkeypatch.setattr(table_painter, "fitted_runs", fit := Mock(wraps=table_painter.fitted_runs))
        app.table.show(Names([names[0], *reversed(names[1:])], {"a3": 7, "a4": 8}))
        assert fit.call_count == 2
        monkeypatch.setattr(table_painter, "MAX_CACHED_CELLS", 30)
        for value in range(50):
            app.table.show(Names(names, {"a3": value}))
        assert len(app.table._painter._cells) <= 30


def test_marked_row_has_the_mark_in_its_gutter() -> None:
    runs = row_runs(Row("a", (), marked=True), (), 10, is_selected=False)
    assert "".join(run.text for run in runs).strip() == MARK_SIGN
