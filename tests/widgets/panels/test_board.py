"""Panels are drawn whole, and every row of them can be reached."""

import pytest
from textual.app import App, ComposeResult
from textual.geometry import Region

from ktui.widgets.panels.board import PanelBoard
from ktui.widgets.panels.panel import Panel, PanelRow, PlacedPanel
from ktui.widgets.text.cells import line


def panel(name: str, count: int, region: Region, *, is_boxed: bool = True) -> PlacedPanel:
    rows = tuple(PanelRow(line(f"{name} {number}"), f"{name}{number}") for number in range(count))
    return PlacedPanel(Panel(line(name), line("notes"), rows), region, is_boxed)


LEFT = panel("left", 2, Region(0, 0, 20, 4))
RIGHT = panel("right", 3, Region(21, 0, 19, 4))
FOOT = panel("foot", 1, Region(0, 4, 40, 2), is_boxed=False)


class Shown(App[None]):
    def __init__(self, *, moves_sideways: bool = True) -> None:
        super().__init__()
        self.board = PanelBoard(moves_sideways=moves_sideways)
        self.opened: list[object] = []

    def compose(self) -> ComposeResult:
        yield self.board

    def on_panel_board_opened(self, event: PanelBoard.Opened) -> None:
        self.opened.append(event.key)


async def test_dashboard_panels_are_drawn_side_by_side() -> None:
    app = Shown()
    async with app.run_test(size=(40, 6)) as pilot:
        app.board.show((LEFT, RIGHT, FOOT))
        await pilot.pause()
        assert [strip.text.rstrip() for strip in app.board._strips] == [
            "╭─ left ── notes ─╮ ╭─ right ─ notes ─╮".replace("── notes", "─── notes"),
            "│▌left 0           │ │ right 0         │",
            "│ left 1           │ │ right 1         │",
            "╰──────────────────╯ ╰─────────────────╯",
            "─ foot ───────────────────────── notes ─",
            " foot 0",
        ]


@pytest.mark.slow
async def test_arrow_keys_move_to_the_nearest_dashboard_row_and_enter_opens_it() -> None:
    app = Shown()
    async with app.run_test(size=(40, 6)) as pilot:
        board = app.board
        board.show((LEFT, RIGHT, FOOT))
        board.focus()
        seen = []
        for key in ("down", "right", "up", "left", "end", "up", "shift+tab", "home", "shift+tab"):
            await pilot.press(key)
            seen.append(board.selected)
        assert seen == ["left1", "right1", "right0", "left0", "foot0", "left1", "foot0", "left0", "foot0"]
        await pilot.press("enter")
        assert app.opened == ["foot0"]


async def test_dashboard_selection_is_kept_while_rows_are_added_and_removed() -> None:
    app = Shown()
    async with app.run_test(size=(40, 6)) as pilot:
        board = app.board
        board.show((RIGHT,))
        board.show((LEFT, RIGHT))
        assert board.selected == "left0", "nobody has chosen yet"
        board.focus()
        await pilot.press("right")
        board.show((RIGHT, FOOT))
        assert board.selected == "right0"
        board.show((FOOT,))
        assert board.selected == "foot0"
        board.show(())
        assert board.selected is None
        await pilot.press("down", "enter", "home", "shift+tab")


async def test_horizontal_dashboard_navigation_can_be_disabled() -> None:
    app = Shown(moves_sideways=False)
    async with app.run_test(size=(40, 6)) as pilot:
        app.board.show((LEFT, RIGHT))
        app.board.focus()
        await pilot.press("right")
        assert app.board.selected == "left0"
        await pilot.press("down")
        assert app.board.selected == "left1"
