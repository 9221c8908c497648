import pytest
from textual.events import Paste

from ktui.widgets.bars.filter_bar import FilterBar
from ktui.widgets.text.cells import line
from tests.widgets.doubles import COLUMNS, LETTERS, CountingTable, Names, WidgetApp

pytestmark = pytest.mark.slow


class FilterApp(WidgetApp):
    def __init__(self) -> None:
        self.table = CountingTable(COLUMNS)
        self.bar = FilterBar()
        self.heard: list[str | bool] = []
        super().__init__(self.table, self.bar)

    def on_mount(self) -> None:
        self.table.show(Names(LETTERS))
        self.table.focus()

    def on_filter_bar_filter_changed(self, event: FilterBar.FilterChanged) -> None:
        self.heard.append(event.text)

    def on_filter_bar_filter_closed(self, event: FilterBar.FilterClosed) -> None:
        self.heard.append(event.kept)


async def test_the_filter_bar_is_hidden_until_opened_and_then_takes_one_line() -> None:
    app = FilterApp()
    async with app.run_test(size=(40, 10)) as pilot:
        assert app.bar.size.height == 0
        app.bar.open()
        await pilot.pause()
        assert app.bar.size.height == 1
        assert app.table.size.height == 9


async def test_filter_bar_reports_each_keystroke_and_accepts_the_filter_on_enter() -> None:
    app = FilterApp()
    async with app.run_test(size=(40, 10)) as pilot:
        app.bar.open()
        await pilot.press("p", "a", "enter")
        assert app.heard == ["p", "pa", True]
        assert not app.bar.is_open
        assert app.table.has_focus


async def test_escape_discards_the_filter_bar_text() -> None:
    app = FilterApp()
    async with app.run_test(size=(40, 10)) as pilot:
        app.bar.open()
        await pilot.press("p", "escape")
        assert app.heard == ["p", False]
        assert app.table.has_focus


async def test_filter_bar_emits_no_change_event_for_its_initial_text() -> None:
    app = FilterApp()
    async with app.run_test(size=(40, 10)) as pilot:
        app.bar.open("pay")
        await pilot.press("end", "s")
        assert app.heard == ["pays"]
        assert app.bar.text == "pays"


async def test_match_count_in_the_filter_bar_is_right_aligned() -> None:
    app = FilterApp()
    async with app.run_test(size=(40, 10)) as pilot:
        app.bar.open("pay")
        app.bar.set_note(line("12 of 204"))
        await pilot.pause()
        note = app.bar.query_one("#note")
        assert note.render_line(0).text == "12 of 204"
        assert note.region.right == 40


async def test_filter_bar_keeps_but_never_displays_pasted_control_characters() -> None:
    app = FilterApp()
    async with app.run_test(size=(40, 10)) as pilot:
        app.bar.open()
        await pilot.pause()
        app.post_message(Paste("a\x1b]0;x\x07b"))
        await pilot.pause()
        assert app.bar.text == "a\x1b]0;x\x07b"
        assert app.bar._input.render_line(0).text.rstrip() == "a?]0;x?b"


async def test_typing_in_a_reopened_filter_bar_replaces_the_previous_filter() -> None:
    app = FilterApp()
    async with app.run_test(size=(40, 10)) as pilot:
        app.bar.open("shop.orders")
        await pilot.press("p", "a", "y")
        assert app.bar.text == "pay"


async def test_line_ending_is_dropped_in_each_form_that_terminals_paste() -> None:
    app = FilterApp()
    async with app.run_test(size=(40, 10)) as pilot:
        app.bar.open()
        await pilot.pause()
        for ending in ("\n", "\r", "\r\n", "\r\r"):
            app.post_message(Paste(f"a\t{ending}"))
        await pilot.pause()
        assert app.bar.text == "a\t" * 4
