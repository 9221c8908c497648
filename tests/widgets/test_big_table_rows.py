"""A table requests only the rows that it draws, and each of them once."""

import pytest

from tests.widgets.doubles import Names, Numbers, TableApp, shown_lines, shown_rows

SIZE = (80, 24)
BODY = 23


@pytest.mark.slow
async def test_scrolling_a_table_does_not_rebuild_the_rows_that_stay_visible() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = app.table
        model = Numbers(1_000)
        table.show(model)
        await pilot.press(*["down"] * (BODY - 1))
        assert shown_rows(table)[0] == "topic-0"
        model.row_calls = 0
        await pilot.press("down")
        assert shown_rows(table)[0] == "topic-1"
        assert model.row_calls <= 2
        table.show(Numbers(1_000, {5: 7}))
        await pilot.pause()
        assert shown_lines(table)[5].split() == ["topic-5", "7"]


@pytest.mark.slow
async def test_table_of_a_million_rows_reads_only_the_visible_rows() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        model = Numbers(1_000_000)
        app.table.show(model)
        await pilot.pause()
        assert model.row_calls <= 2 * BODY + 2
        model.row_calls = 0
        await pilot.press("G")
        assert app.table.cursor_index == 999_999
        assert shown_rows(app.table)[-1] == "topic-999999"
        assert model.row_calls <= 2 * BODY + 2
        model.row_calls = 0
        await pilot.press("pageup")
        assert shown_rows(app.table)[-1] == f"topic-{999_999 - BODY}"
        await pilot.press("g")
        assert shown_rows(app.table)[0] == "topic-0"
        assert model.row_calls <= 4 * BODY + 4


@pytest.mark.slow
async def test_rows_that_did_not_fit_appear_when_the_table_is_enlarged() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = app.table
        table.show(Names(["a"]))
        await pilot.pause()
        table.styles.height = 3
        await pilot.pause()
        table.show(Names(["a", "b", "c", "d"]))
        table.styles.height = 10
        await pilot.pause()
        assert shown_rows(table) == ["a", "b", "c", "d"]
