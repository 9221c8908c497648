import pytest
from textual.events import MouseScrollDown
from textual.pilot import Pilot

from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import EMPTY_MODEL, Row, TupleModel
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone
from tests.widgets.doubles import (
    COLUMNS,
    LETTERS,
    CountingTable,
    Names,
    Numbers,
    TableApp,
    shown_lines,
    shown_rows,
)

SIZE = (80, 24)
BODY = 23


async def show(pilot: Pilot[None], model: Names | Numbers) -> CountingTable:
    app = pilot.app
    assert isinstance(app, TableApp)
    app.table.show(model)
    await pilot.pause()
    app.table.rendered = []
    model.row_calls = 0
    return app.table


async def test_table_right_aligns_numeric_values_under_their_column_heading() -> None:
    app = TableApp()
    async with app.run_test(size=(40, 6)) as pilot:
        table = await show(pilot, Names(["orders", "payments"], {"orders": 12}))
        assert [text.split() for text in shown_lines(table)[:3]] == [
            ["NAME", "VALUE"],
            ["▌", "orders", "12"],
            ["payments", "0"],
        ]
        ends = {len(text) for text in shown_lines(table)[:3]}
        assert len(ends) == 1
        assert all(
            table.render_line(y).cell_length == table.scrollable_content_region.width for y in range(6)
        )


@pytest.mark.slow
async def test_table_sort_arrow_appears_in_the_sorted_column() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.sort = ("name", False)
        assert "NAME↑" in table.render_line(0).text
        table.sort = ("value", True)
        assert table.render_line(0).text.rstrip().endswith("VALUE↓")
        await pilot.pause()
        assert set(table.rendered) == {0}


@pytest.mark.slow
async def test_table_redraws_nothing_when_updated_with_identical_rows() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        again = Names(LETTERS)
        table.show(again)
        await pilot.pause()
        assert table.rendered == []
        assert again.row_calls == BODY


@pytest.mark.slow
async def test_table_redraws_only_the_lines_that_changed() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.show(Names(LETTERS, {"a4": 1, "a5": 1, "c0": 1, "h9": 1}))
        await pilot.pause()
        assert sorted(table.rendered) == [1 + 4, 1 + 5, 1 + 20]


@pytest.mark.slow
async def test_table_redraws_nothing_for_a_change_in_the_truncated_part_of_a_cell() -> None:
    app = TableApp(CountingTable([ColumnSpec("name", "NAME", 5)]))
    async with app.run_test(size=SIZE) as pilot:
        app.table.show(TupleModel([Row("k", (TextRun("long name one"),))]))
        await pilot.pause()
        app.table.rendered = []
        app.table.show(TupleModel([Row("k", (TextRun("long name two"),))]))
        await pilot.pause()
        assert app.table.rendered == []


@pytest.mark.slow
async def test_table_of_a_million_rows_redraws_one_line_if_one_visible_row_changes() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Numbers(1_000_000))
        table.move_to_index(500_000)
        await pilot.pause()
        table.rendered = []
        swapped = Numbers(1_000_000, {500_000: 7, 3: 7, 999_999: 7})
        table.show(swapped)
        await pilot.pause()
        assert table.rendered == [BODY]
        assert swapped.row_calls == BODY


@pytest.mark.slow
async def test_moving_the_table_cursor_down_redraws_two_lines() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Numbers(200_000))
        await pilot.press("j")
        assert sorted(table.rendered) == [1, 2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "index"),
    [
        (["down"], 1),
        (["j", "j", "k"], 1),
        (["up"], 0),
        (["pagedown"], BODY),
        (["pagedown", "pagedown", "pageup"], BODY),
        (["end"], 79),
        (["G", "down"], 79),
        (["G", "home"], 0),
        (["G", "g"], 0),
    ],
)
async def test_table_cursor_stays_visible_during_keyboard_navigation(keys: list[str], index: int) -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        await pilot.press(*keys)
        assert table.cursor_index == index
        assert table.cursor_key == LETTERS[index]
        assert index in table.visible_rows
        assert len(table.visible_rows) == BODY


@pytest.mark.slow
@pytest.mark.parametrize(("theme", "is_underlined"), [("textual-dark", False), ("ansi-dark", True)])
async def test_selected_table_row_is_highlighted_without_changing_its_text_colours(
    theme: str, is_underlined: bool
) -> None:
    app = TableApp()
    app.theme = theme
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        rows = [Row(name, (TextRun(name, Tone.BAD), TextRun("▁▃▇", Tone.ACCENT))) for name in ("one", "two")]
        table.show(TupleModel(rows))
        await pilot.pause()
        selected, other = (list(table.render_line(y)) for y in (1, 2))
        assert "".join(segment.text for segment in selected).startswith("▌  one")
        for text in ("▁▃▇", "one"):
            chosen = next(segment.style for segment in selected if text in segment.text)
            plain = next(segment.style for segment in other if text.replace("one", "two") in segment.text)
            assert chosen
            assert plain
            assert chosen.color == plain.color
            assert not chosen.reverse
            assert bool(chosen.underline) == is_underlined
            assert (chosen.bgcolor != plain.bgcolor) != is_underlined


@pytest.mark.slow
async def test_table_cursor_stays_on_its_row_when_the_order_changes() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.move_to_key("b5")
        table.show(Names(LETTERS[::-1]))
        assert table.cursor_key == "b5"
        assert table.cursor_index == LETTERS[::-1].index("b5")
        assert table.cursor_index in table.visible_rows


@pytest.mark.slow
async def test_row_inserted_above_the_table_viewport_does_not_shift_the_visible_rows() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.move_to_key("e0")
        await pilot.pause()
        before = shown_rows(table)
        table.show(Names(["a00", *LETTERS]))
        await pilot.pause()
        assert shown_rows(table) == before
        assert table.cursor_key == "e0"


@pytest.mark.slow
async def test_table_update_keeps_the_scroll_position_even_if_the_cursor_is_off_screen() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.scroll_to(y=30, animate=False)
        await pilot.pause()
        before = shown_rows(table)
        table.show(Names(["a00", *LETTERS]))
        await pilot.pause()
        assert shown_rows(table) == before
        assert table.cursor_key == "a0"


@pytest.mark.slow
async def test_table_scrolled_to_the_top_shows_newly_inserted_first_rows() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.show(Names(["a00", *LETTERS]))
        await pilot.pause()
        assert shown_rows(table)[:2] == ["a00", "a0"]
        assert table.cursor_key == "a0"


@pytest.mark.slow
async def test_follow_top_option_keeps_the_cursor_on_the_first_row_until_the_user_moves_it() -> None:
    app = TableApp(CountingTable(COLUMNS, follow_top=True))
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.show(Names(["new", *LETTERS]))
        assert table.cursor_index == 0
        await pilot.press("j")
        table.show(Names(["newer", "new", *LETTERS]))
        assert table.cursor_key == "a0"


@pytest.mark.slow
async def test_table_cursor_moves_to_the_nearest_row_when_its_row_is_removed() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.move_to_index(10)
        table.show(Names([name for name in LETTERS if name != "b0"]))
        assert (table.cursor_index, table.cursor_key) == (10, "b1")
        table.show(Names(LETTERS[:3]))
        assert (table.cursor_index, table.cursor_key) == (2, "a2")
        await pilot.pause()
        assert shown_rows(table) == LETTERS[:3]


@pytest.mark.slow
async def test_table_scrolled_to_the_end_shows_the_last_remaining_rows_after_most_are_removed() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Numbers(1_000_000))
        await pilot.press("G")
        table.show(Numbers(100))
        await pilot.pause()
        assert shown_rows(table) == [f"topic-{index}" for index in range(100 - BODY, 100)]


@pytest.mark.slow
async def test_table_remembers_the_selected_row_while_it_is_temporarily_empty() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.move_to_key("c3")
        table.show(EMPTY_MODEL)
        await pilot.pause()
        assert shown_lines(table)[2] == "   Nothing here."
        assert (table.cursor_index, table.cursor_key) == (-1, None)
        await pilot.press("j", "G", "enter", "space", "pagedown")
        table.show(Names(LETTERS))
        assert table.cursor_key == "c3"


@pytest.mark.slow
async def test_events_emitted_by_a_table_identify_the_affected_row() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        await show(pilot, Names(LETTERS))
        app.heard.clear()
        app.query_one(BigTable).can_mark = True
        await pilot.press("j", "enter", "space")
        highlighted, selected, marked, moved_on = app.heard
        assert isinstance(moved_on, BigTable.Highlighted)
        assert moved_on.index == 2
        assert isinstance(highlighted, BigTable.Highlighted)
        assert (highlighted.key, highlighted.index) == ("a1", 1)
        assert isinstance(selected, BigTable.Selected)
        assert (selected.key, selected.index) == ("a1", 1)
        assert isinstance(marked, BigTable.MarkToggled)
        assert marked.key == "a1"


@pytest.mark.slow
async def test_table_emits_a_highlighted_event_only_when_the_selected_row_changes() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.show(Names(LETTERS))
        table.show(EMPTY_MODEL)
        await pilot.pause()
        assert [event.key for event in app.heard if isinstance(event, BigTable.Highlighted)] == ["a0", None]


@pytest.mark.slow
async def test_mouse_click_selects_a_table_row_and_the_wheel_scrolls() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        await pilot.click(table, offset=(5, 4))
        assert table.cursor_key == "a3"
        await pilot.click(table, offset=(5, 4), times=2)
        assert any(isinstance(event, BigTable.Selected) and event.key == "a3" for event in app.heard)
        await pilot.click(table, offset=(4, 0))
        header = app.heard[-1]
        assert isinstance(header, BigTable.HeaderClicked)
        assert header.column == "name"
        await pilot._post_mouse_events([MouseScrollDown], table, button=0)
        assert table.visible_rows.start > 0


@pytest.mark.slow
async def test_table_draws_row_selection_marks_and_status_symbols_in_the_left_margin() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        rows = [
            Row("a", (TextRun("a"),), sign="✕"),
            Row("b", (TextRun("b"),), marked=True, sign="✕"),
            Row("c", (TextRun("c"),)),
        ]
        app.table.show(TupleModel(rows))
        await pilot.pause()
        assert [text[:4] for text in shown_lines(app.table)[1:4]] == ["▌✕ a", " * b", "   c"]


@pytest.mark.slow
async def test_table_row_with_a_single_style_renders_as_one_rich_segment() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.move_to_key(LETTERS[-1])
        table.scroll_to(y=0, animate=False, force=True)
        assert [len(list(table.render_line(y))) for y in range(24)] == [1] * 24
        await pilot.pause()


@pytest.mark.slow
async def test_narrow_table_drops_columns_by_priority_and_never_scrolls_sideways() -> None:
    columns = [*COLUMNS, ColumnSpec("extra", "EXTRA", 30, rank=1)]
    app = TableApp(CountingTable(columns))
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        assert len(table.shown_columns) == 3
        await pilot.resize_terminal(50, 20)
        await pilot.pause()
        assert list(table.shown_columns) == ["name", "value"]
        assert not table.show_horizontal_scrollbar
        assert shown_rows(table) == LETTERS[:19]


@pytest.mark.slow
async def test_table_cursor_stays_visible_when_the_terminal_shrinks() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.move_to_index(40)
        await pilot.resize_terminal(80, 10)
        await pilot.pause()
        assert table.cursor_index in table.visible_rows
        assert shown_rows(table)[-1] == LETTERS[40]


@pytest.mark.slow
async def test_selected_row_is_still_in_view_after_a_table_was_reordered_while_hidden() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        table.move_to_key("a5")
        table.display = False
        await pilot.pause()
        table.show(Names(LETTERS[::-1], {"a5": 42}))
        table.display = True
        await pilot.pause()
        assert table.cursor_key == "a5"
        assert table.cursor_index in table.visible_rows
        assert "a5" in shown_rows(table)


@pytest.mark.slow
async def test_table_displays_the_rows_and_cursor_that_were_set_before_it_was_mounted() -> None:
    table = CountingTable(COLUMNS)
    table.show(Names(LETTERS))
    table.sort = ("name", False)
    table.move_to_index(70)
    app = TableApp(table)
    async with app.run_test(size=SIZE) as pilot:
        await pilot.pause()
        assert table.cursor_key == LETTERS[70]
        assert LETTERS[70] in shown_rows(table)


@pytest.mark.slow
async def test_table_redraws_in_the_new_colours_after_a_theme_change() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(LETTERS))
        before = table.render_line(3)
        app.theme = "ansi-dark"
        await pilot.pause()
        assert table.render_line(3) != before
        assert table.render_line(3).text == before.text


async def test_wide_characters_keep_the_table_columns_in_place() -> None:
    app = TableApp()
    async with app.run_test(size=SIZE) as pilot:
        table = await show(pilot, Names(["日本語" * 30, "plain"]))
        strips = [table.render_line(y) for y in (1, 2)]
        assert [strip.cell_length for strip in strips] == [table.scrollable_content_region.width] * 2
        assert all(sum(segment.cell_length for segment in strip) == strip.cell_length for strip in strips)
        await pilot.pause()
