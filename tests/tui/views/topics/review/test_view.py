"""The `:review` screen."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.topics.review.model import (
    DAY_MS,
    EndOffsets,
)
from ktui.tui.actions.page_stack import Location
from ktui.tui.views.topics.review import view
from tests.tui.builders import small, topic
from tests.tui.harness import Console, console
from tests.tui.views.topics.review.stubs import REVIEW, Reviewer

pytestmark = pytest.mark.slow

CLUSTER = SimpleNamespace(pool=None, target=ConnectionConfig(), publisher=SimpleNamespace(snapshot=small))


@pytest.fixture
def reviewer(monkeypatch: pytest.MonkeyPatch) -> Reviewer:
    reviewer = Reviewer()
    monkeypatch.setattr(view, "TopicReviewer", reviewer)
    return reviewer


@asynccontextmanager
async def opened(
    command: str = "review", awaited: str = "Evidence", **settings: Any
) -> AsyncIterator[Console]:
    async with console(small(), cluster=CLUSTER, **settings) as ui:
        await ui.command(command)
        await ui.pass_time(1)
        await ui.until(lambda: awaited in ui.text)
        yield ui


@pytest.mark.usefixtures("reviewer")
async def test_topic_review_shows_its_findings_with_a_suggested_fix() -> None:
    async with opened("unused") as ui:
        assert "4 topics reviewed, 3 findings, up to 11 GiB to free  1 unknown" in ui.text
        assert "ktui topic delete payments" in ui.line_with("Command")
        assert "are not visible" in ui.line_with("Caveat")
        assert ui.line_with("invoices").split()[:3] == ["invoices", "?", "unknown:"]


async def test_progress_is_shown_until_the_topic_review_ends(reviewer: Reviewer) -> None:
    reviewer.may_finish = asyncio.Event()
    async with opened(awaited="Reviewing topics, step 2 of 5") as ui:
        reviewer.may_finish.set()
        await ui.until(lambda: "3 findings" in ui.text)


async def test_topic_review_rescans_only_on_request(reviewer: Reviewer) -> None:
    async with opened() as ui:
        await ui.pass_time(3_600)
        await ui.command("brokers")
        await ui.command("review")
        assert "1h ago" in ui.text
        assert reviewer.idle_times == [30 * DAY_MS]
        await ui.command("refresh")
        await ui.pass_time(1)
        await ui.until(lambda: len(reviewer.idle_times) == 2)
        await ui.command("review 7d")
        await ui.until(lambda: "idle: 7d" in ui.text)
        assert reviewer.idle_times[1:] == [30 * DAY_MS, 7 * DAY_MS]


@pytest.mark.usefixtures("reviewer")
async def test_config_edit_targets_a_topic_once_even_if_several_of_its_findings_are_marked() -> None:
    async with opened() as ui:
        await ui.press("space", "space", "space")
        selection = ui.app.pages.view.selection_for_command("edit-config")
        assert (selection.topics, selection.setting) == (("payments", "orders"), "retention.ms")


@pytest.mark.usefixtures("reviewer")
async def test_deleting_a_topic_removes_its_findings_from_the_review() -> None:
    async with opened() as ui:
        await ui.publish(
            replace(small(), topics=TopicMap.of(t for t in small().topics if t.name != "payments"))
        )
        await ui.until(lambda: "4 topics reviewed, 2 findings, up to 2.0 GiB to free" in ui.text)


@pytest.mark.usefixtures("reviewer")
async def test_enter_on_a_review_finding_opens_its_topic() -> None:
    async with opened() as ui:
        await ui.press("enter")
        await ui.until(lambda: ui.app.pages.view.places[-1] == Location("topic", "payments"))


async def test_review_finding_is_dropped_if_the_topic_was_recreated_with_a_new_id(reviewer: Reviewer) -> None:
    ids = {"payments": b"an earlier topic", "orders": topic("orders").id}
    reviewer.review = replace(REVIEW, end_offsets={name: EndOffsets(ids[name], 5, None) for name in ids})
    async with opened() as ui:
        assert "2 findings" in ui.text
        assert "payments" not in ui.text


@pytest.mark.usefixtures("reviewer")
async def test_topic_review_in_a_read_only_console_lists_findings_but_refuses_deletion() -> None:
    async with opened(is_read_only=True) as ui:
        assert "3 findings" in ui.text
        assert "delete" not in ui.keys
        await ui.press("space", "ctrl+d")
        await ui.until(lambda: "This console is read-only." in ui.text)
        assert len(ui.app.screen_stack) == 1
