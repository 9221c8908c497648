"""The layout of the form that creates a topic."""

from dataclasses import replace

import pytest

from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.cluster.model import DiskSizes, LogDirUsage
from ktui.tui.views.topics.create_topic import CreateTopicForm
from tests.tui.builders import small, without_broker_2
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow

TO_ADVANCED = ("tab",) * 6


async def open_form(ui: Console, again: CreateTopic | None = None) -> CreateTopicForm:
    form = CreateTopicForm(ui.app.state, TopicDefaults(1, 1, 1), name="fresh", again=again)
    await ui.app.push_screen(form)
    await ui.until(lambda: "ktui topic create fresh" in ui.text)
    return form


@pytest.mark.parametrize("size", [(80, 24), (160, 45)])
async def test_create_topic_form_opens_with_the_advanced_section_collapsed(
    size: tuple[int, int],
) -> None:
    async with console(small(), size=size) as ui:
        form = await open_form(ui)
        for heading in ("Partitions and replication ─", "Data retention ─", "▸ Advanced"):
            assert not ui.lines[ui.lines.index(ui.line_with(heading)) - 1].strip("│ ")
        assert form.scrolling_part().max_scroll_y == 0
        assert "Other configs" not in ui.text


async def test_advanced_section_expands_on_submit_if_it_contains_an_invalid_value() -> None:
    async with console(small()) as ui:
        form = await open_form(ui)
        await ui.press(*TO_ADVANCED, "enter", "x", "shift+tab", "enter")
        await ui.until(lambda: "other configs (set)" in ui.text)
        assert form.values()["configs"] == "x"
        await ui.press("ctrl+s")
        await ui.until(lambda: "Other configs" in ui.text and "! " in ui.text)


async def test_advanced_section_is_initially_expanded_if_it_contains_a_prefilled_value() -> None:
    async with console(small(), size=(160, 45)) as ui:
        await open_form(ui, CreateTopic("fresh", 1, 3, {"segment.ms": "60000"}))
        assert "segment.ms=60000" in ui.line_with("Other configs")


async def test_create_topic_form_warns_about_a_risky_config_and_a_cordoned_broker() -> None:
    sizes = DiskSizes(directories={3: (LogDirUsage("/data", None, 100, 50, is_cordoned=True),)})
    async with console(replace(small(), sizes=sizes), size=(160, 45)) as ui:
        await open_form(ui, CreateTopic("fresh", 1, 3, {"retention.bytes": "0"}))
        assert "broker 3 is cordoned" in ui.text
        assert "▲ retention.bytes: " in ui.text


async def test_create_topic_form_keeps_three_replicas_while_a_kraft_broker_is_down() -> None:
    async with console(without_broker_2(small())) as ui:
        values = (await open_form(ui)).values()
        assert (values["replication_factor"], values["min_isr"]) == ("3", "2")
        assert "▲ Broker 2 is down" in ui.text
