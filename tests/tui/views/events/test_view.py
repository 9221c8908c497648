import json
import re
from pathlib import Path

import pytest

from ktui.adapters.rates.change_rule import TrafficChange
from tests.adapters.events.scripted_cluster import ScriptedCluster, topic, without
from tests.tui.builders import NOW, kraft, small
from tests.tui.builders import topic as cluster_topic
from tests.tui.harness import Console, console
from tests.tui.rate_builders import rates

pytestmark = pytest.mark.slow

A = topic("orders")


def cluster_at_noon() -> ScriptedCluster:
    scripted = ScriptedCluster()
    scripted.now = NOW - 300
    scripted.load(A, topic("payments"))
    return scripted


async def show(running: Console, scripted: ScriptedCluster) -> None:
    """Publish the current timeline and wait for the screen to update."""
    running.feed.publish(timeline=scripted.reducer.timeline.view)
    await running.settle()


def fail_broker_2(scripted: ScriptedCluster) -> None:
    scripted.wait(10)
    scripted.apply(scripted.brokers(1, 3))
    scripted.apply(scripted.topics(without(A, 2)))


async def test_empty_events_screen_explains_why_it_is_empty() -> None:
    async with console(small()) as running:
        await running.press("7")
        assert "Nothing has been loaded yet." in running.text
        await show(running, cluster_at_noon())
        assert "No events since the console started." in running.text
        assert running.lines[2].startswith("Events  0 changes since 13:55:00")


async def test_pressing_enter_expands_or_collapses_a_group_of_events() -> None:
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    async with console(small(), size=(100, 24)) as running:
        await show(running, scripted)
        await running.press("7")
        line = running.line_with("broker 2 down")
        assert "▸" in line
        assert "1 leader moved, 3 ISR shrinks" in line
        assert "ongoing 4m" in line
        assert "leader 2 → 1  epoch 1" in running.line_with("orders-1")
        lines = running.lines
        await running.press("enter")
        assert "▾" in running.line_with("broker 2 down")
        assert "leader 2 → 1  epoch 1" in running.line_with("orders-1")
        await running.press("enter")
        assert running.lines == lines
        await running.press("enter", "down", "down", "enter")
        assert running.app.page_stack.here.subject == "orders"
        await running.press("escape")
        assert "▾" in running.line_with("broker 2 down")


async def test_enter_on_a_broker_event_opens_that_brokers_page() -> None:
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    async with console(small()) as running:
        await show(running, scripted)
        await running.press("7", "enter", "down", "enter")
        assert running.app.page_stack.here.subject == 2


async def test_cursor_stays_on_the_selected_event_when_a_new_event_arrives() -> None:
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    async with console(small()) as running:
        await show(running, scripted)
        await running.press("7", "enter", "down")
        scripted.wait(5)
        scripted.apply(scripted.topics(topic("new")))
        await show(running, scripted)
        lines = running.lines
        first = next(index for index, text in enumerate(lines) if "topic created" in text)
        assert "broker 2 down" in lines[first + 1]
        assert running.app.pages.view.table.cursor_index == 2  # type: ignore[attr-defined]


async def test_pausing_the_console_also_freezes_the_events_screen() -> None:
    scripted = cluster_at_noon()
    async with console(small()) as running:
        await running.press("7", "p")
        fail_broker_2(scripted)
        await show(running, scripted)
        assert "broker 2 down" not in running.text
        await running.press("p")
        assert "broker 2 down" in running.text


async def test_events_can_be_filtered_from_the_command_bar() -> None:
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    scripted.wait(5)
    scripted.apply(scripted.topics(topic("new")))
    async with console(small()) as running:
        await show(running, scripted)
        await running.press("colon")
        await running.type("events new")
        await running.press("enter")
        assert "broker 2 down" not in running.text
        assert "topic created" in running.line_with("000 new  ")


async def test_exporting_events_writes_a_text_summary_and_a_jsonl_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    async with console(small(), uses_utc=True) as running:
        await show(running, scripted)
        await running.press("7", "ctrl+e")
        await running.until(lambda: len(list(tmp_path.iterdir())) == 2)
        await running.app.workers.wait_for_complete()
    folded = (tmp_path / "ktui-events-20261123-140000.txt").read_text()
    assert folded == "≈2026-11-23 13:55:10 UTC  broker 2 down: 1 leader moved, 3 ISR shrinks, ongoing\n"
    raw = (tmp_path / "ktui-events-20261123-140000.jsonl").read_text().splitlines()
    assert [json.loads(line)["seq"] for line in raw] == [1, 2, 3, 4, 5]


async def test_overview_shows_the_latest_events() -> None:
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    async with console(small()) as running:
        await show(running, scripted)
        assert running.line_with("Events")
        line = running.line_with("broker 2 down")
        assert line.split() == [
            "≈13:55:10",
            "broker",
            "2",
            "down",
            "1",
            "leader",
            "moved,",
            "3",
            "ISR",
            "shrinks,",
            "ongoing",
            "for",
            "4m",
        ]


async def test_history_shortcut_opens_the_history_tab_of_a_topic() -> None:
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    scripted.wait(5)
    scripted.apply(scripted.topics(topic("new")))
    async with console(small(), size=(120, 30)) as running:
        await show(running, scripted)
        await running.press("colon")
        await running.type("topics orders")
        await running.press("enter", "h")
        assert "[history]" in running.text
        lines = [line for line in running.lines if "13:55:10" in line]
        assert len(lines) == 4
        assert "ISR 1,2,3 → 1,3" in lines[0]
        assert "broker 2 down" in lines[0]
        assert "topic created" not in running.text
        await running.press("enter")
        assert running.app.page_stack.here.subject == 2


async def test_topic_history_tab_says_when_there_are_no_events() -> None:
    async with console(small()) as running:
        await show(running, cluster_at_noon())
        await running.press("colon")
        await running.type("topics audit")
        await running.press("enter", "h")
        assert "No events for this topic since the console started." in running.text


async def test_broker_history_lists_only_that_brokers_events() -> None:
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    scripted.wait(5)
    scripted.apply(scripted.topics(topic("new")))
    async with console(small()) as running:
        await show(running, scripted)
        await running.press("2", "down", "h")
        assert running.line_with("Events for broker 2")
        assert "broker 2 down" in running.text
        assert "topic created" not in running.text
        await running.press("escape", "up", "h")
        assert "No events for broker 1" in running.text
        await running.press("7")
        assert "topic created" in running.text


async def test_events_of_an_expanded_group_are_not_repeated_in_the_details_panel() -> None:
    scripted = cluster_at_noon()
    fail_broker_2(scripted)
    async with console(small(), size=(100, 24)) as running:
        await show(running, scripted)
        await running.press("7", "enter")
        await running.until(lambda: running.text.count("leader 2 → 1") == 1)
        assert "▾" in running.text


async def test_events_screen_points_to_topics_that_went_idle_until_that_is_old_news() -> None:
    async with console(small()) as running:
        await running.press("7")
        await show(running, cluster_at_noon())
        assert ":stopped" not in running.text
        await running.move(
            rates({"orders": (5.0, 0.0)}, changes={"orders": TrafficChange("stop", NOW, 5, 0)})
        )
        await running.until(lambda: ":stopped" in running.text)
        await running.move(rates({"orders": (0.0,)}, changes={}))
        assert ":stopped" not in running.text


@pytest.mark.parametrize(
    ("listed", "is_recorded", "notes"),
    [(1, False, 6), (7, False, 4), (9, False, 3), (9, True, 2), (30, False, 2), (30, True, 1)],
)
async def test_traffic_notes_leave_room_for_the_events_of_the_selected_group(
    listed: int, is_recorded: bool, notes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.tui.views.events.view.is_recorded", lambda name: is_recorded)
    scripted = cluster_at_noon()
    for number in range(listed - 1):
        scripted.wait(6)
        scripted.apply(scripted.topics(topic(f"new-{number}")))
        scripted.wait(60)
    fail_broker_2(scripted)
    names = [f"idle-{number}" for number in range(8)]
    stops = dict.fromkeys(names, TrafficChange("stop", NOW, 5, 0))
    async with console(kraft([cluster_topic(name, 1) for name in names]), size=(80, 24)) as running:
        await show(running, scripted)
        await running.move(rates(dict.fromkeys(names, (5.0, 0.0)), changes=stops))
        await running.press("7")
        await running.until(lambda: "8 traffic changes" in running.text and "─ broker 2 down" in running.text)
        await running.settle()
        assert len(re.findall(r"(?m)^   ≈\S+  (?:broker 2|orders-)", running.text)) >= 3
        assert running.text.count(":stopped") + running.text.count(":topics") == notes
        assert (":earlier" in running.text) is is_recorded
        assert ("Traffic changed in 8 topics" in running.text) is (notes == 1)
