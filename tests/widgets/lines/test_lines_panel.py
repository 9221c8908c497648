import pytest
from textual.strip import Strip

from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from tests.widgets.doubles import WidgetApp, shown_lines

SIZE = (40, 10)


class CountingPanel(LinesPanel):
    rendered: list[int]

    def render_line(self, y: int) -> Strip:
        self.__dict__.setdefault("rendered", []).append(y)
        return super().render_line(y)


def numbered(count: int) -> list[Line]:
    return [line(f"line {number}") for number in range(count)]


async def test_text_panel_redraws_only_changed_lines() -> None:
    panel = CountingPanel(numbered(8))
    async with WidgetApp(panel).run_test(size=SIZE) as pilot:
        await pilot.pause()
        panel.rendered = []
        panel.show(numbered(8))
        await pilot.pause()
        assert panel.rendered == []
        panel.show([*numbered(3), line(TextRun("other", Tone.BAD)), *numbered(8)[4:]])
        await pilot.pause()
        assert panel.rendered == [3]
        assert shown_lines(panel)[2:5] == ["line 2", "other", "line 4"]


async def test_text_panel_truncates_long_lines_and_keeps_empty_lines() -> None:
    panel = LinesPanel([line("x" * 50), (), line("end")])
    async with WidgetApp(panel).run_test(size=SIZE):
        assert shown_lines(panel)[:3] == ["x" * 39 + "…", "", "end"]


@pytest.mark.slow
async def test_navigation_keys_scroll_a_focused_text_panel() -> None:
    panel = LinesPanel(numbered(100), focusable=True)
    async with WidgetApp(panel).run_test(size=SIZE) as pilot:
        panel.focus()
        await pilot.press("j", "down")
        assert shown_lines(panel)[0] == "line 2"
        await pilot.press("pagedown")
        assert shown_lines(panel)[0] == "line 11"
        await pilot.press("G")
        assert shown_lines(panel)[-1] == "line 99"
        await pilot.press("g", "k")
        assert shown_lines(panel)[0] == "line 0"


@pytest.mark.slow
async def test_text_panel_keeps_its_scroll_position_when_lines_change() -> None:
    panel = LinesPanel(numbered(100), focusable=True)
    async with WidgetApp(panel).run_test(size=SIZE) as pilot:
        panel.focus()
        await pilot.press("pagedown")
        panel.show([*numbered(50), line("changed"), *numbered(100)[51:]])
        await pilot.pause()
        assert shown_lines(panel)[0] == "line 9"
        panel.show(numbered(5))
        await pilot.pause()
        assert shown_lines(panel)[0] == "line 0"


async def test_text_panel_wraps_to_its_current_width() -> None:
    panel = LinesPanel([line("one two three four five six seven eight nine")], wrap=True)
    async with WidgetApp(panel).run_test(size=SIZE) as pilot:
        assert shown_lines(panel)[:2] == ["one two three four five six seven eight", "nine"]
        await pilot.resize_terminal(20, 10)
        await pilot.pause()
        assert shown_lines(panel)[:3] == ["one two three four", "five six seven eight", "nine"]


async def test_tab_does_not_focus_a_text_panel_by_default() -> None:
    panel = LinesPanel(numbered(3))
    async with WidgetApp(panel).run_test(size=SIZE) as pilot:
        await pilot.press("tab")
        assert not panel.has_focus


async def test_text_panel_grows_to_fit_lines_added_while_a_layout_is_pending() -> None:
    panel = LinesPanel(numbered(1))
    panel.styles.height = "auto"
    async with WidgetApp(panel).run_test(size=SIZE) as pilot:
        await pilot.pause()
        panel.show(())
        pilot.app.screen._clear_arrangement_cache()
        pilot.app.screen._refresh_layout()
        panel.show(numbered(3))
        await pilot.pause()
        assert panel.size.height == 3


async def test_rule_of_a_heading_makes_room_for_the_scrollbar() -> None:
    panel = LinesPanel([line("─ title ", TextRun("─" * 32, Tone.RULE)), *numbered(100)])
    async with WidgetApp(panel).run_test(size=SIZE) as pilot:
        await pilot.pause()
        assert shown_lines(panel)[0] == "─ title " + "─" * 31
