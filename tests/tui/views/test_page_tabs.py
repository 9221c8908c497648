"""The tabs of a broker's page and of a group's page."""

import asyncio
from types import SimpleNamespace

import pytest
from textual import events

from ktui.tui.actions.page_stack import Location
from tests.tui.builders import small
from tests.tui.harness import SMALL, console
from tests.tui.views.filled_console import filled_console

pytestmark = pytest.mark.slow

TAB_LINE = 3


async def press_for_tab(ui, key, label):
    await ui.press(key)
    await ui.until(lambda: f"[{label}]" in ui.lines[TAB_LINE])


@pytest.mark.parametrize(
    ("page", "tabs", "keys"),
    [
        (Location("broker", 1), ["configs", "log levels"], {"V": "log levels", "d": "configs"}),
        (Location("placement", "1", "orders"), ["configs", "log levels"], {"V": "log levels"}),
        (
            Location("group", "billing"),
            ["members", "configs", "lag causes", "history"],
            {"W": "lag causes", "d": "configs", "h": "history"},
        ),
    ],
)
async def test_keys_switch_tabs_and_escape_leaves_the_whole_page(page, tabs, keys, monkeypatch, tmp_path):
    async with filled_console(monkeypatch, tmp_path, size=SMALL) as ui:
        before = ui.app.page_stack.here
        await ui.app.dispatch.go(page)
        for label in (*tabs, "partitions"):
            await press_for_tab(ui, "tab", label)
        assert ui.app.page_stack.here == page
        for key in ("shift+tab", "shift+tab"):  # Typed faster than the tabs appear.
            ui.app.post_message(events.Key(key, None))
        await ui.until(lambda: f"[{tabs[-2]}]" in ui.lines[TAB_LINE])
        for key, label in keys.items():
            await press_for_tab(ui, key, label)
        await ui.app.dispatch.go(Location("events"))
        await press_for_tab(ui, "escape", label)
        await ui.press("escape")
        assert ui.app.page_stack.places == (before,)


async def test_leaving_a_tab_cancels_its_read_and_returning_restarts_it(monkeypatch):
    running = set()

    def endless(name):
        async def read(*_):
            running.add(name)
            try:
                await asyncio.Event().wait()
            finally:
                running.remove(name)

        return read

    monkeypatch.setattr("ktui.tui.views.groups.why.view.CausesView._inspect_group", endless("causes"))
    monkeypatch.setattr("ktui.tui.views.groups.history.view.read_history", endless("history"))
    async with console(small()) as ui:
        ui.feed.cluster = SimpleNamespace(pool=None)
        await ui.app.dispatch.go(Location("group", "billing"))
        steps = [("shift+tab", {"history"}), ("shift+tab", {"causes"}), ("tab", {"history"}), ("tab", set())]
        for key, expected in steps:
            await ui.press(key)
            await ui.until(lambda expected=expected: running == expected)
