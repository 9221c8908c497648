"""The next key reaches the right widget after a click, a dialog or a deletion."""

import asyncio
from typing import Any

import pytest
from textual import events
from textual.command import CommandPalette

from ktui.adapters.changes.admin import TopicDefaults
from ktui.tui.views.topics import changes as topic_changes
from ktui.widgets.forms.form import FormScreen
from tests.tui.builders import kraft, small
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow


async def click_on(ui: Console, part: str) -> None:
    row = next(at for at, line in enumerate(ui.lines) if part in line)
    await ui.pilot.click(offset=(ui.lines[row].index(part), row))
    await ui.settle()


async def test_clicking_a_row_closes_the_filter_bar_and_keeps_the_filter() -> None:
    async with console(small()) as ui:
        await ui.press("3", "slash", "o", "r", "d")
        await click_on(ui, "orders")
        assert ui.app.pages.view.filter_text == "ord"
        await ui.press("4")
        assert ui.lines[2].startswith("Partitions")


@pytest.mark.extended
async def test_clicking_a_tab_closes_the_command_bar() -> None:
    async with console(small()) as ui:
        await ui.press("3", "colon", "t")
        await click_on(ui, "Brok")
        assert not ui.app.command_bar.is_open
        await ui.press("4")
        assert ui.lines[2].startswith("Partitions")


@pytest.mark.extended
async def test_the_filter_bar_keeps_its_input_when_the_terminal_regains_focus() -> None:
    async with console(small()) as ui:
        await ui.press("3", "slash", "o")
        ui.app.post_message(events.AppBlur())
        await ui.settle()
        ui.app.post_message(events.AppFocus())
        await ui.settle()
        await ui.press("r")
        assert ui.app.filter_bar.text == "or"


async def test_command_palette_does_not_open_over_a_dialog() -> None:
    async with console(small()) as ui:
        await ui.press("3", "n")
        await ui.until(lambda: "╭" in ui.text)
        form = ui.app.screen
        await ui.press("ctrl+p")
        assert ui.app.screen is form


async def _choose(ui: Console, words: str) -> None:
    await ui.press("3", "ctrl+p")
    await ui.until(lambda: isinstance(ui.app.screen, CommandPalette))
    await ui.type(words)
    await ui.until(lambda: f"{words}  (" in ui.text)


@pytest.mark.extended
async def test_palette_refuses_a_command_if_the_selected_topic_no_longer_exists() -> None:
    async with console(small()) as ui:
        await _choose(ui, "produce")
        await ui.publish(kraft([]))
        await ui.press("enter")
        await ui.until(lambda: "Not done" in ui.text)
        await ui.press("2")
        assert ui.lines[2].startswith("Brokers")


async def test_palette_refuses_to_delete_if_the_selected_topic_changes_before_enter() -> None:
    snapshot = small()
    async with console(snapshot) as ui:
        await _choose(ui, "delete")
        await ui.publish(kraft([topic for topic in snapshot.topics if topic.name != "audit.log"]))
        await ui.press("enter")
        await ui.until(lambda: "The selection has changed" in ui.text)


@pytest.mark.extended
async def test_palette_opens_the_create_topic_form_even_if_the_selected_topic_changed() -> None:
    snapshot = small()
    async with console(snapshot) as ui:
        await _choose(ui, "new")
        await ui.publish(kraft([topic for topic in snapshot.topics if topic.name != "audit.log"]))
        await ui.press("enter")
        await ui.until(lambda: isinstance(ui.app.screen, FormScreen))


@pytest.mark.extended(only=["n42"])
@pytest.mark.parametrize("impatience", ["", "n42"])
async def test_escape_cancels_a_dialog_that_is_slow_to_open(monkeypatch: Any, impatience: str) -> None:
    async def never(state: object) -> TopicDefaults:
        await asyncio.Event().wait()
        return TopicDefaults()

    monkeypatch.setattr(topic_changes, "_fetch_defaults", never)
    async with console(small()) as ui:
        for key in ("3", "n"):
            ui.app.post_message(events.Key(key, key))
        await ui.until(ui.app.holds_keys)
        await ui.until(lambda: not ui.app.has_waiting_keys)
        for key in impatience:
            ui.app.post_message(events.Key(key, key))
        ui.app.post_message(events.Key("escape", None))
        await ui.until(lambda: not ui.app.holds_keys())
        await ui.press("4")
        assert ui.lines[2].startswith("Partitions")
