"""Keys that arrive in a burst behave as if they were pressed one at a time."""

import asyncio

import pytest
from textual import events
from textual.keys import _character_to_key

from ktui.adapters.changes.admin import TopicDefaults
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.topics import changes
from tests.tui.builders import small
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow

NAMED = {"\r": "enter", "\t": "tab", "\x1b": "escape", "\x15": "ctrl+u"}


async def burst(ui: Console, text: str) -> None:
    """Queue all keys before any of them is handled."""
    for character in text:
        key = NAMED.get(character) or _character_to_key(character)
        ui.app.post_message(events.Key(key, character))
    await ui.until(lambda: ui.app._drain_task is None and not ui.app.message_queue_size)


async def test_topic_command_typed_in_one_burst_opens_the_named_topic() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await burst(ui, ":topic orders\r")
        assert ui.lines[2].startswith("orders")


async def test_one_burst_of_keystrokes_can_filter_the_topics_and_open_the_match() -> None:
    async with console(small()) as ui:
        await burst(ui, "3/ord\r\r")
        assert ui.lines[2].startswith("orders")


async def test_letters_typed_right_after_a_slash_go_to_the_filter_instead_of_triggering_shortcuts() -> None:
    async with console(small()) as ui:
        await burst(ui, "3/nqp")
        assert ui.app.filter_bar.text == "nqp"
        assert not ui.app.state.is_paused
        await burst(ui, "\x15ord")
        assert ui.app.filter_bar.text == "ord"


async def test_colon_and_slash_are_treated_as_text_when_typed_rapidly_into_the_filter() -> None:
    async with console(small()) as ui:
        await burst(ui, "3/a:b/c")
        assert ui.app.filter_bar.text == "a:b/c"


async def test_enter_pressed_right_after_a_cursor_move_opens_the_newly_selected_row() -> None:
    async with console(small()) as ui:
        await burst(ui, "3G\r")
        assert ui.lines[2].startswith("payments")


async def test_ctrl_c_exits_with_code_130_while_other_keys_are_still_queued(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with console(small()) as ui:
        await burst(ui, "3")
        monkeypatch.setattr(ui.app, "holds_keys", lambda: True)
        ui.app.post_message(events.Key("j", "j"))
        await ui.until(lambda: ui.app.has_waiting_keys)
        await ui.press("ctrl+c")
        await ui.until(lambda: not ui.app.is_running)
        assert ui.app.return_code == 130


async def test_rapidly_typed_text_reaches_the_intended_form_fields() -> None:
    async with console(small()) as ui:
        await burst(ui, "3nhello\r4\r")
        assert "> hello" in ui.text
        rows = ui.app.screen.query("FieldRow")
        values = [getattr(row, "value", "") for row in rows]
        assert values[:2] == ["hello", "4"]


@pytest.mark.extended
async def test_letters_typed_while_a_form_is_loading_appear_in_its_first_field(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    may_open = asyncio.Event()

    async def slowly(state: ConsoleState) -> TopicDefaults:
        await may_open.wait()
        return TopicDefaults()

    monkeypatch.setattr(changes, "_fetch_defaults", slowly)
    async with console(small()) as ui:
        for key in ("3", "n", "q", "p"):
            ui.app.post_message(events.Key(key, key))
        await ui.until(ui.app.holds_keys)
        assert not ui.app.state.is_paused
        may_open.set()
        await ui.until(lambda: "> qp" in ui.text)
        assert not ui.app.state.is_paused


async def test_ctrl_u_in_a_key_burst_clears_only_the_text_typed_before_it() -> None:
    async with console(small()) as ui:
        await burst(ui, "3nwrong\x15hello")
        assert "> hello" in ui.text


async def test_text_pasted_right_after_a_slash_goes_to_the_filter() -> None:
    async with console(small()) as ui:
        ui.app.post_message(events.Key("3", "3"))
        ui.app.post_message(events.Key("slash", "/"))
        ui.app.post_message(events.Paste("orders"))
        await burst(ui, "\r\r")
        assert ui.lines[2].startswith("orders")


@pytest.mark.extended
async def test_every_repeat_of_a_held_key_reaches_the_filter() -> None:
    async with console(small()) as ui:
        await burst(ui, "3/" + "x" * 200)
        assert ui.app.filter_bar.text == "x" * 200
