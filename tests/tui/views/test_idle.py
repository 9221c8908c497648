"""Unchanged content is not redrawn."""

from dataclasses import replace
from typing import Any

import pytest
from textual.widget import Widget

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.rates.store import RateStore
from ktui.tui.views.topics import rows
from ktui.widgets.tables.rows import Row
from tests.tui.builders import NOW, quorum, small, zookeeper
from tests.tui.harness import console

pytestmark = pytest.mark.every_frame

VIEWS = ["1", "2", "3", "4", "5"]


@pytest.fixture
def repaints(monkeypatch: pytest.MonkeyPatch) -> list[Widget]:
    made: list[Widget] = []
    original = Widget.refresh

    def counted(self: Widget, *regions: Any, **options: Any) -> Widget:
        made.append(self)
        return original(self, *regions, **options)

    monkeypatch.setattr(Widget, "refresh", counted)
    return made


@pytest.mark.slow
@pytest.mark.extended(only=["zookeeper-*"])
@pytest.mark.parametrize("key", VIEWS)
@pytest.mark.parametrize("snapshot", [small(), zookeeper(small().topics)], ids=["kraft", "zookeeper"])
async def test_console_does_not_redraw_while_the_cluster_is_idle(
    key: str, snapshot: ClusterSnapshot, repaints: list[Widget]
) -> None:
    async with console(snapshot) as ui:
        await ui.press(key)
        await ui.pass_time(1)
        repaints.clear()
        for revision in range(2, 5):
            ui.feed.mark_response()
            await ui.publish(replace(snapshot, revision=revision, taken_at=snapshot.taken_at + revision))
            await ui.pass_time(1)
        assert repaints == []


@pytest.mark.slow
async def test_quorum_offset_changes_cause_no_redraw_outside_the_quorum_screen(
    repaints: list[Widget],
) -> None:
    async with console(small()) as ui:
        for key in VIEWS:
            await ui.press(key)
            repaints.clear()
            moved = replace(quorum(lag=3), high_watermark=9_999)
            await ui.publish(replace(small(), quorum=moved))
            await ui.publish(small())
            assert repaints == [], key


@pytest.mark.slow
async def test_quorum_screen_shows_a_new_high_watermark_only_at_the_next_periodic_refresh() -> None:
    snapshot = small()
    async with console(snapshot) as ui:
        await ui.press("9")
        await ui.publish(replace(snapshot, quorum=replace(quorum(), high_watermark=9_999)))
        assert "9,999" not in ui.text
        await ui.pass_time(1)
        assert "9,999" in ui.text


@pytest.mark.slow
async def test_periodic_refresh_redraws_only_the_header_if_no_data_has_changed(
    repaints: list[Widget],
) -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.pass_time(2)
        repaints.clear()
        await ui.pass_time(1)
        assert repaints == [ui.app.header]
        assert ui.header.endswith("3s old")


@pytest.mark.slow
async def test_hidden_screen_is_not_redrawn_when_its_data_changes(repaints: list[Widget]) -> None:
    async with console(small()) as ui:
        await ui.press("4", "3")
        hidden = ui.app.pages.view
        await ui.press("1")
        repaints.clear()
        await ui.publish(replace(small(), topics=zookeeper([]).topics))
        assert not any(widget in hidden.walk_children() for widget in repaints)


@pytest.mark.slow
async def test_topic_rows_are_rebuilt_every_second_only_while_there_is_recent_traffic(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    made = list[str]()
    topic_row = rows.topic_row

    def noted(topic: Topic, context: rows.TopicRowContext) -> Row:
        made.append(topic.name)
        return topic_row(topic, context)

    monkeypatch.setattr(rows, "topic_row", noted)
    store = RateStore()
    async with console(small()) as ui:
        await ui.press("3")

        async def seconds(count: int, *, moves: float = 0.0) -> int:
            """Publish new rates for `count` seconds and return the number of rows built."""
            before = len(made)
            for _ in range(count):
                at = ui.feed.clocks.passed
                store.topics.begin()
                if moves:
                    store.topics.put("orders", moves, moves)
                for _ in store.topics.end(NOW + at, at, [300, 360, 288]):
                    pass
                await ui.move(store.snapshot(NOW + at, at, own=None, active_period_s=1.0))
            return len(made) - before

        topics = sum(not topic.is_internal for topic in small().topics)
        headers = list[dict[str, bool]]()
        monkeypatch.setattr(ui.app, "show_header", lambda **parts: headers.append(parts))
        await seconds(20)
        assert len(headers) < 15, "about every other second"
        headers.clear()
        await seconds(2)
        assert await seconds(20) <= 5 * topics, "now and then, not every second"
        assert await seconds(1, moves=5.0) >= topics
        assert await seconds(10) >= 10 * topics, "as long as a line shows it"
