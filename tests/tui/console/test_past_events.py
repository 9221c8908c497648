import json
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes, Mode
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.past.model import EventHistory, PastSource
from ktui.adapters.events.timeline import Timeline
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.tui.cli.events.lines import past_json_lines
from ktui.tui.console.saved.history import join_past, join_runs
from ktui.tui.console.saved.run import Run
from ktui.tui.text.events import short_outcome, summarize_event_group
from ktui.tui.text.past_events import describe_coverage, full_history_advice
from tests.adapters.events.scripted_cluster import LOG, ScriptedCluster, without
from tests.tui.builders import NOW, kraft, small
from tests.tui.builders import topic as cluster_topic
from tests.tui.harness import Console, console
from tests.tui.past_builders import ORDERS, QUIET, outage
from tests.tui.rate_builders import rates


@asynccontextmanager
async def opened(
    monkeypatch: pytest.MonkeyPatch,
    past: EventHistory,
    calls: list[str],
    snapshot: ClusterSnapshot | None = None,
    size: tuple[int, int] = (80, 24),
) -> AsyncIterator[Console]:
    async def read_past(*_: object) -> EventHistory:
        calls.append("past")
        return past

    async def with_epoch_hint(*_: object) -> EventHistory:
        calls.append("hint")
        return replace(past, source=PastSource.LEADER_EPOCHS, sampled=30)

    monkeypatch.setattr("ktui.tui.console.past_events.read_past", read_past)
    monkeypatch.setattr("ktui.tui.console.past_events.with_epoch_hint", with_epoch_hint)
    live = ScriptedCluster()
    live.now = NOW
    live.load(ORDERS)
    async with console(
        snapshot or small(), size=size, cluster=object(), target=ConnectionConfig()
    ) as running:
        running.feed.publish(timeline=live.reducer.timeline.view)
        await running.pass_time(1)
        assert not calls
        await tick_until_loaded(running)
        yield running


async def tick_until_loaded(running: Console) -> None:
    def is_loaded() -> bool:
        running.app.tick()
        return running.app.state.past_events.past is not None

    await running.until(is_loaded)
    await running.settle()


@pytest.mark.slow
async def test_past_is_one_line_of_the_overview_and_rows_of_events(monkeypatch: pytest.MonkeyPatch) -> None:
    calls: list[str] = []
    async with opened(monkeypatch, outage(heals=False), calls) as running:
        assert "Earlier: broker 2 down at 13:49:59" in running.text
        assert "▲" not in running.lines[1]
        await running.press("7")
        await running.pass_time(1)
        assert "was ongoing" in running.line_with("broker 2 down")
        assert "from 13:00:00 to 14:00:00 (metadata log)" in running.text
        await running.press("question_mark")
        assert "Unknown: old values." in running.text
        await running.press("escape")
        await running.publish(replace(small(), cluster_id="another"))
        await running.pass_time(1)
        assert "broker 2 down" not in running.text
    assert calls == ["past"]


@pytest.mark.slow
@pytest.mark.parametrize(("size", "is_summarized"), [((80, 24), True), ((160, 45), False)])
async def test_note_on_the_past_takes_one_line_and_displaces_no_traffic_change(
    monkeypatch: pytest.MonkeyPatch, size: tuple[int, int], is_summarized: bool
) -> None:
    past = replace(short_outages(2, 3, 2, 3), source=PastSource.ZOOKEEPER)
    names = [f"idle-{number}" for number in range(10)]
    stops = dict.fromkeys(names, TrafficChange("stop", NOW, 100, 0))
    snapshot = kraft([cluster_topic(name, 1) for name in names])
    async with opened(monkeypatch, past, [], snapshot, size) as running:
        await running.move(rates(dict.fromkeys(names, (100.0, 0.0)), changes=stops))
        await running.press("7")
        await tick_until_loaded(running)
        await running.pass_time(1)
        assert "idle-0 stopped, was 100 msg/s" in running.text
        assert ("Earlier: partly unknown." in running.text) is is_summarized
        assert ("(ZooKeeper)" in running.line_with("? details")) is not is_summarized
        assert "Unknown: old values." not in running.text


@pytest.mark.slow
async def test_leader_epochs_are_read_only_once_events_is_opened(monkeypatch: pytest.MonkeyPatch) -> None:
    calls: list[str] = []
    async with opened(monkeypatch, replace(QUIET, source=None), calls) as running:
        await running.pass_time(1)
        assert (calls, "Earlier" in running.text) == (["past"], False)
        await running.press("7")
        await tick_until_loaded(running)
        assert ":read-log for all (needs ClusterAction)" in running.line_with("Earlier: partly unknown.")
        await running.press("question_mark")
        assert "no epoch change on 30 sampled partitions" in running.text
        assert "act as any user" in " ".join(running.text.split())
        await running.pass_time(1)
    assert calls == ["past", "hint"]


@pytest.mark.slow
async def test_snapshot_that_waits_for_the_hint_keeps_no_replica_sizes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    snapshot = replace(small(), sizes=DiskSizes(1, replicas={1: {"orders": {0: 5}}}))
    kept: list[ClusterSnapshot] = []

    async def with_epoch_hint(past: EventHistory, _: object, first: ClusterSnapshot) -> EventHistory:
        kept.append(first)
        return past

    async with opened(monkeypatch, replace(QUIET, source=None), [], snapshot) as running:
        monkeypatch.setattr("ktui.tui.console.past_events.with_epoch_hint", with_epoch_hint)
        await running.press("7")
        await tick_until_loaded(running)
    assert [(first.topics, first.sizes.replicas) for first in kept] == [(snapshot.topics, {})]


@pytest.mark.slow
async def test_compatible_server_without_a_mode_gets_its_past(monkeypatch: pytest.MonkeyPatch) -> None:
    brokers = tuple(replace(broker, version=KAFKA_COMPATIBLE) for broker in small().brokers)
    snapshot = replace(small(), mode=Mode.UNKNOWN, brokers=brokers)
    async with opened(monkeypatch, replace(QUIET, source=None), [], snapshot) as running:
        await running.press("7")
        await tick_until_loaded(running)
        assert ":read-log" not in running.text
        await running.press("question_mark")
        assert "ktui watch --record DIR" in running.text


def serve_log(monkeypatch: pytest.MonkeyPatch, calls: list[str], result: EventHistory | AdapterError) -> None:
    async def read_log_once(*_: object) -> EventHistory:
        calls.append("log")
        if isinstance(result, AdapterError):
            raise result
        return result

    monkeypatch.setattr("ktui.tui.console.past_events.read_log_once", read_log_once)


async def read_log(running: Console, command: str = "read-log") -> None:
    await running.press("7")
    await tick_until_loaded(running)
    await running.command(command)

    def has_ended() -> bool:
        running.app.tick()
        return not running.app.state.past_events.is_reading_log

    await running.until(has_ended)
    await running.settle()


@pytest.mark.slow
async def test_read_log_replaces_the_hint_on_events_and_the_overview(monkeypatch: pytest.MonkeyPatch) -> None:
    serve_log(monkeypatch, calls := [], outage(heals=False))
    async with opened(monkeypatch, replace(QUIET, source=None), calls) as running:
        await read_log(running)
        assert "was ongoing" in running.line_with("broker 2 down")
        assert "(metadata log)" in running.line_with("? details")
        await running.press("y")
        assert re.match(r"\S+ 13:49:59 UTC  broker 2 down: ", running.app.clipboard)
        await running.command("read-log")
        assert "already come from the metadata log" in running.text
        await running.press("1")
        await running.until(lambda: "Earlier: broker 2 down at 13:49:59" in running.text)
    assert calls == ["past", "hint", "log"]


@pytest.mark.slow
async def test_denied_log_is_not_retried_and_leaves_the_hint(monkeypatch: pytest.MonkeyPatch) -> None:
    serve_log(monkeypatch, calls := [], AdapterError("access denied"))
    async with opened(monkeypatch, replace(QUIET, source=None), calls) as running:
        await read_log(running)
        assert "Cannot read the metadata log: access denied." in running.text
        await running.pass_time(60)
        assert ":read-log failed" in running.line_with("Earlier: partly unknown.")
        await running.press("question_mark")
        assert "access denied" in running.text
    assert calls == ["past", "hint", "log"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("case", "message"),
    [("web", "started with --live-log"), ("zookeeper", "has no metadata log"), ("typo", "")],
)
async def test_log_is_not_read_for_a_visitor_in_zookeeper_mode_or_by_a_prefix(
    monkeypatch: pytest.MonkeyPatch, case: str, message: str
) -> None:
    serve_log(monkeypatch, calls := [], outage())
    snapshot = replace(small(), mode=Mode.ZOOKEEPER) if case == "zookeeper" else small()
    async with opened(monkeypatch, replace(QUIET, source=None), calls, snapshot) as running:
        monkeypatch.setattr("ktui.tui.tty.terminal.is_served", lambda: case == "web")
        await read_log(running, "read-l" if case == "typo" else "read-log")
        assert message in running.text
    assert "log" not in calls


@pytest.mark.parametrize(
    ("source", "start"),
    [
        (PastSource.METADATA_LOG, "No changes from"),
        (PastSource.ZOOKEEPER, "No trace of a change from"),
        (None, "Events are unknown from"),
    ],
)
def test_only_a_continuous_source_says_that_nothing_happened(source: PastSource | None, start: str) -> None:
    assert describe_coverage(replace(QUIET, source=source), str).startswith(start)


def test_metadata_log_is_suggested_only_on_kraft_and_if_it_was_not_tried() -> None:
    assert "--live-log" in full_history_advice(ClusterSnapshot(mode=Mode.KRAFT), uses_log=False)[1]
    assert "--record" in full_history_advice(ClusterSnapshot(mode=Mode.KRAFT), uses_log=True)[1]
    assert "--record" in full_history_advice(ClusterSnapshot(mode=Mode.ZOOKEEPER), uses_log=False)[1]


def test_changes_that_an_earlier_run_has_saved_are_not_repeated() -> None:
    past = outage()
    assert join_past(past.groups, [(NOW - 900, NOW - 100)], past).added == ()
    run = Run(NOW - 900, NOW - 500, True, outage(heals=False).groups)
    saved = [replace(group, parts=(group.entry(0),)) for group in join_runs([run], NOW)]
    joined = join_past(saved, [(run.started_at, run.saved_at)], past)
    assert [summarize_event_group(group).partition(":")[0] for group in joined.history] == [
        "broker 2 down",
        "broker 2 joined",
    ]
    assert short_outcome(joined.added[0], NOW) == "resolved"


def test_outage_that_an_earlier_run_missed_while_it_was_disconnected_is_listed() -> None:
    past = outage()
    assert join_past((), [(NOW - 900, NOW - 100)], past).added == past.groups


def short_outages(*brokers: int) -> EventHistory:
    """Return a past in which these brokers were down in turn, each for 10 seconds of a minute."""
    cluster = ScriptedCluster(LOG)
    cluster.now = NOW - 600
    cluster.load(ORDERS)
    for broker in brokers:
        cluster.apply(cluster.brokers(*{1, 2, 3} - {broker}), cluster.topics(without(ORDERS, broker)))
        cluster.wait(10)
        cluster.apply(cluster.brokers(1, 2, 3), cluster.topics(ORDERS))
        cluster.wait(50)
    return replace(QUIET, groups=cluster.event_groups)


@pytest.mark.parametrize("brokers", [(2, 3), (2, 2)])
@pytest.mark.parametrize("saved", [0, 1])
def test_missed_outage_is_listed_although_another_was_saved_a_minute_from_it(brokers, saved) -> None:
    past = short_outages(*brokers)
    assert join_past([past.groups[saved]], [(NOW - 900, NOW - 100)], past).added == (past.groups[1 - saved],)


def test_missed_outage_is_listed_although_a_new_topic_was_saved_just_before_it() -> None:
    incidents = Timeline().incidents
    entry = TimelineEntry(EventKind.TOPIC_CREATED, Stamp(SourceName.POLL, NOW - 630), topic="new")
    incidents.add(entry, "topics")
    saved = incidents.store.snapshot().groups
    past = outage()
    assert join_past(saved, [(NOW - 900, NOW - 100)], past).added == past.groups


def test_election_that_an_earlier_run_saved_is_not_repeated_with_the_outage_that_it_missed() -> None:
    past = outage()
    (group,) = past.groups
    effects = tuple(part for part in group.parts if part.stamp.seen_at > NOW - 400)[1:]
    saved = replace(group, head=None, back=None, parts=effects)
    (added,) = join_past([saved], [(NOW - 400, NOW - 100)], past).added
    assert effects
    assert added.head == group.head
    assert added.size == group.size - saved.size


def test_json_starts_with_the_coverage_and_numbers_causes_first() -> None:
    coverage, *events = map(json.loads, past_json_lines(outage()))
    assert (coverage["kind"], coverage["source"], coverage["unknown"]) == (
        "coverage",
        "metadata-log",
        ["old values"],
    )
    assert [event["seq"] for event in events] == list(range(1, len(events) + 1))
    causes = [event["cause"] for event in events if "cause" in event]
    assert {events[cause["seq"] - 1]["kind"] for cause in causes} == {"broker-left", "broker-joined"}


def test_hint_is_dropped_if_an_earlier_run_saved_a_later_leader_move() -> None:
    incidents = Timeline().incidents
    entry = TimelineEntry(EventKind.LEADER_EPOCH_CHANGED, Stamp(SourceName.POLL, NOW - 3000), 2)
    incidents.add(entry, entry.kind)
    hint = replace(
        QUIET, source=PastSource.LEADER_EPOCHS, sampled=1, groups=incidents.store.snapshot().groups
    )
    assert join_past((), (), hint).added
    assert not join_past(outage().groups, [(NOW - 900, NOW - 100)], hint).added
