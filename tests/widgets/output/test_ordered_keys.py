import asyncio
from collections.abc import Callable
from typing import ClassVar

import pytest
from textual import events, on
from textual.app import ComposeResult, SystemCommand
from textual.binding import Binding, BindingType
from textual.command import CommandList
from textual.pilot import Pilot

from ktui.widgets.bars.filter_bar import FilterBar
from ktui.widgets.forms.confirm import ConfirmName
from ktui.widgets.forms.push_button import PushButton
from ktui.widgets.output.ordered_keys import OrderedKeysApp
from tests.support.patience import PATIENCE_S

pytestmark = pytest.mark.slow

SLOW_S = 2.5


class SlowDialog(ConfirmName):
    """A dialog that opens slowly, as on a busy machine."""

    async def on_mount(self) -> None:
        await asyncio.sleep(SLOW_S)


class OpeningApp(OrderedKeysApp[None]):
    """Opens its filter bar with `o`, and counts the letters that reach its own bindings."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("o", "open"),
        Binding("a,b", "note"),
        Binding("d", "open_dialog"),
    ]

    def __init__(self) -> None:
        super().__init__()
        self.bar = FilterBar()
        self.noted = 0
        self.kept: list[str] = []
        self.is_held = False
        self.dialog_results: list[bool | None] = []

    def compose(self) -> ComposeResult:
        yield PushButton("Focused")
        yield self.bar

    def holds_keys(self) -> bool:
        return self.is_held

    def action_open(self) -> None:
        self.bar.open()

    def action_open_dialog(self) -> None:
        self.push_screen(SlowDialog("Change it", (), expected="yes"), self.dialog_results.append)

    def action_note(self) -> None:
        self.noted += 1

    @on(FilterBar.FilterClosed)
    def closed(self, event: FilterBar.FilterClosed) -> None:
        self.kept.append(event.bar.text)

    def put(self, *keys: str) -> None:
        for key in keys:
            self.post_message(events.Key(key, key if len(key) == 1 else None))


async def until(pilot: Pilot[None], condition: Callable[[], bool]) -> None:
    async with asyncio.timeout(PATIENCE_S):
        while not condition():
            await pilot.pause()


async def test_rapid_keystrokes_reach_the_text_field_that_an_earlier_keystroke_opened() -> None:
    app = OpeningApp()
    async with app.run_test() as pilot:
        app.put("a", "o", "a", "b", "o", "enter", "b")
        await until(pilot, lambda: app.noted == 2)
        assert app.kept == ["abo"]


async def test_ctrl_j_in_typed_ahead_input_acts_as_enter() -> None:
    app = OpeningApp()
    async with app.run_test() as pilot:
        app.put("o", "a", "ctrl+j")
        await until(pilot, lambda: app.kept == ["a"])


async def test_key_presses_are_queued_while_a_dialog_is_about_to_open() -> None:
    app = OpeningApp()
    async with app.run_test() as pilot:
        app.is_held = True
        app.put("a", "b")
        await pilot.pause()
        assert app.noted == 0
        app.is_held = False
        await until(pilot, lambda: app.noted == 2)


async def test_keys_typed_while_a_dialog_opens_reach_it_in_order() -> None:
    app = OpeningApp()
    async with app.run_test() as pilot:
        app.put("d", "y", "e", "s", "enter", "b")
        await until(pilot, lambda: app.noted == 1)
        assert app.dialog_results == [True]


@pytest.mark.extended
async def test_dialog_opened_programmatically_receives_keystrokes_typed_before_it_appears() -> None:
    app = OpeningApp()
    async with app.run_test() as pilot:
        app.action_open_dialog()
        app.put("y", "e", "s", "enter")
        await until(pilot, lambda: app.dialog_results == [True])


class ClickedApp(OpeningApp):
    """Counts the clicks that reach its main screen, and the runs of its only palette command."""

    CLICK_CHAIN_TIME_THRESHOLD = PATIENCE_S
    clicks = runs = 0

    def get_system_commands(self, screen):
        yield SystemCommand("Run", "", lambda: setattr(self, "runs", self.runs + 1))

    def on_click(self, event):
        self.clicks += event.widget is self.screen_stack[0]

    def click(self, x, y):
        for kind in (events.MouseDown, events.MouseUp):
            self.post_message(kind(None, x, y, 0, 0, 1, False, False, False))

    async def double_click(self, pilot, place, passes):
        """Click twice, this many passes of the event loop apart, and wait until both clicks were handled."""
        self.click(*place)
        for _ in range(passes):
            await asyncio.sleep(0)
        self.click(*place)
        self.put("a")
        await until(pilot, lambda: self.noted == 1)


@pytest.mark.parametrize("passes", [0, 10, 30, 300])
async def test_double_click_closes_a_notification_and_does_not_reach_what_is_below(passes):
    app = ClickedApp()
    async with app.run_test(notifications=True) as pilot:
        app.notify("Times are shown in UTC.", timeout=PATIENCE_S)
        await until(pilot, lambda: any(toast.region for toast in app.query("Toast")))
        await app.double_click(pilot, app.query_one("Toast").content_region.offset, passes)
        await until(pilot, lambda: not app.query("Toast"))
        assert app.clicks == 0


@pytest.mark.parametrize("passes", [0, 10, 300])
@pytest.mark.parametrize("is_on_entry", [False, True])
async def test_double_click_closes_the_palette_once(is_on_entry, passes):
    app = ClickedApp()
    async with app.run_test() as pilot:
        await pilot.press("ctrl+p")
        entries = app.screen.query_one(CommandList)
        await until(pilot, lambda: entries.option_count == 1 and bool(entries.content_region))
        await app.double_click(pilot, (3, entries.content_region.y if is_on_entry else 23), passes)
        assert (len(app.screen_stack), app.runs, app.clicks) == (1, is_on_entry, 0)


async def test_both_clicks_of_a_double_click_reach_a_widget_that_stays():
    app = ClickedApp()
    async with app.run_test() as pilot:
        await app.double_click(pilot, (40, 12), 0)
        assert app.clicks == 2
