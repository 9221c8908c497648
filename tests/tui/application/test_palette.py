"""The command palette finds commands and topics."""

import asyncio
from collections.abc import AsyncIterator

import pytest
from textual import events
from textual.command import CommandList, Hit

from ktui.tui.actions.commands import COMMANDS
from ktui.tui.actions.page_stack import ScreenName
from ktui.tui.application.bindings import palette_entries
from ktui.tui.application.palette import MAX_TOPIC_RESULTS, TopicProvider, search_topics
from tests.tui.builders import kraft, large, small, topic
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_command_palette_lists_every_command_available_on_the_current_screen() -> None:
    async with console(small()) as shown:
        titles = [each.title for each in palette_entries(shown.app.dispatch)]
        offered = shown.app.dispatch.offered()
        for command in COMMANDS:
            if command.name in offered and (command.keys or command.aliases):
                assert any(title.startswith(command.title) for title in titles), command.name


@pytest.mark.extended
async def test_choosing_a_palette_command_that_needs_an_argument_prefills_the_command_bar() -> None:
    async with console(small()) as shown:
        entries = {each.title: each.callback for each in palette_entries(shown.app.dispatch)}
        entries["broker ID  (:broker)"]()
        await shown.settle()
        assert shown.app.command_bar.text == "broker "
        await shown.type("2")
        await shown.press("enter")
        assert shown.app.page_stack.here.subject == 2


async def test_choosing_reset_offsets_in_the_palette_switches_to_the_groups_screen_with_a_hint() -> None:
    async with console(small()) as shown:
        await shown.press("3", "ctrl+p", *"rewind")
        await shown.until(lambda: "reset the group's offsets (in Groups)" in shown.text)
        await shown.press("enter")
        await shown.until(lambda: "Select a consumer group, then press R" in shown.text)
        assert shown.app.page_stack.here.screen == "groups"
        assert not shown.app.has_dialog


async def test_palette_refuses_to_delete_records_in_read_only_mode() -> None:
    async with console(small(), is_read_only=True) as shown:
        await shown.press("3", "ctrl+p", *"purge")
        await shown.until(lambda: "(this console is read-only)" in shown.text)
        await shown.press("enter")
        await shown.until(lambda: "Not done" in shown.text)
        assert not shown.app.has_dialog


async def test_palette_finds_and_opens_a_topic_by_part_of_its_name() -> None:
    async with console(small()) as shown:
        await shown.press("ctrl+p", *"yment")
        await shown.until(lambda: "payments" in shown.text)
        await shown.press("down", "enter")
        await shown.until(lambda: shown.app.page_stack.here.screen is ScreenName.TOPIC)
        assert shown.app.page_stack.here.subject == "payments"


@pytest.mark.extended
async def test_enter_in_the_palette_waits_for_search_results(monkeypatch: pytest.MonkeyPatch) -> None:
    may_find = asyncio.Event()
    search = TopicProvider.search

    async def slowly(self: TopicProvider, query: str) -> AsyncIterator[Hit]:
        await may_find.wait()
        async for hit in search(self, query):
            yield hit

    monkeypatch.setattr(TopicProvider, "search", slowly)
    async with console(small()) as shown:
        for key in ("ctrl+p", *"yment", "enter"):
            shown.app.post_message(events.Key(key, key if len(key) == 1 else None))
        await shown.until(lambda: "yment" in shown.text)
        await shown.settle()
        may_find.set()
        await shown.until(lambda: len(shown.app.screen_stack) == 1)
        assert shown.app.page_stack.here.subject == "payments"


@pytest.mark.extended
async def test_selected_palette_entry_is_underlined_if_the_no_color_variable_is_set(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("NO_COLOR", "1")
    async with console(small()) as shown:

        def has_mark() -> bool:
            strips = shown.app.screen._compositor.render_strips()
            return any(each.style and each.style.underline for strip in strips for each in strip)

        await shown.press("ctrl+p")
        await shown.until(has_mark)


def test_palette_lists_topics_that_start_with_the_query_before_other_matches() -> None:
    names = ("a.orders", "orders", "orders.dead", "payments", "x\x1borders")
    assert search_topics(kraft(map(topic, names)), "orders") == [
        "orders",
        "orders.dead",
        "a.orders",
        "x\x1borders",
    ]
    assert search_topics(small(), "") == []
    assert len(search_topics(large(30_000, 1), "topic-")) == MAX_TOPIC_RESULTS
    assert search_topics(large(30_000, 1), "topic-02999")[0] == "topic-029990"


async def test_page_keys_do_nothing_in_a_palette_that_has_no_room_for_its_list() -> None:
    async with console(small(), size=(1, 1)) as shown:
        await shown.press("ctrl+p")
        entries = shown.app.screen.query_one(CommandList)
        await shown.until(lambda: entries.highlighted == 0)
        await shown.press("pagedown", "pageup")
        assert (shown.app.failure, entries.highlighted) == (None, 0)
