"""A following tail survives outages, and reports a deletion only on evidence."""

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.records.reading.start import LiveTail, start_tail
from ktui.adapters.records.search.start import start_search
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.tui.cli.records.tail_json import summary_document
from ktui.tui.cli.records.tail_notes import LiveNotes
from ktui.tui.views.records.tail.lines import footnote_lines, state_note
from ktui.widgets.text.cells import plain
from tests.support.clusters.simulated.presets import BROKERS, TwoBrokerCluster
from tests.support.virtual_time import run_virtual


def with_tail(
    scenario: Callable[[TwoBrokerCluster, LiveTail], Awaitable[None]],
    monkeypatch: pytest.MonkeyPatch,
    *,
    has_topic_ids: bool = True,
) -> None:
    async def run() -> None:
        cluster = TwoBrokerCluster()
        if not has_topic_ids:
            cluster.disable_topic_ids()
        cluster.create("t")[0].append([(b"k", b"before")])
        tail = await start_tail(cluster, TailSpec("t", EARLIEST))
        await asyncio.sleep(2)
        await scenario(cluster, tail)

    run_virtual(run(), monkeypatch)


async def restart_without_topics(cluster: TwoBrokerCluster) -> None:
    """Restart brokers as in ZooKeeper mode, where they respond before they know any topic."""
    cluster.unreachable = set(BROKERS)
    await asyncio.sleep(6)
    cluster.topics = {}
    cluster.topic_ids = {}
    cluster.unreachable = set()


@pytest.mark.slow
@pytest.mark.parametrize("has_topic_ids", [True, False])
def test_tail_retries_until_restarted_brokers_have_loaded_the_topic(
    has_topic_ids: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scenario(cluster: TwoBrokerCluster, tail: LiveTail) -> None:
        stored = cluster.topics, cluster.topic_ids
        await restart_without_topics(cluster)
        await asyncio.sleep(120)
        assert (tail.view.stopped, tail.view.is_complete) == (None, False)
        assert "may still be starting" in str(tail.view.why_incomplete)
        assert plain(state_note(tail.view, is_following=True, newer=0, key="f")) == "retrying"
        cluster.topics, cluster.topic_ids = stored
        cluster.topics["t"][0].append([(b"k", b"after")])
        await asyncio.sleep(5)
        assert [record.value for record in tail.view.window] == [b"before", b"after"]
        assert (tail.view.is_complete, footnote_lines(tail.view, None)) == (True, ())

    with_tail(scenario, monkeypatch, has_topic_ids=has_topic_ids)


@pytest.mark.slow
def test_tail_continues_if_a_restarted_broker_loads_the_tailed_topic_later_than_others(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def scenario(cluster: TwoBrokerCluster, tail: LiveTail) -> None:
        logs = cluster.topics["t"]
        topic_id = cluster.topic_ids["t"]
        await restart_without_topics(cluster)
        cluster.topics["other"] = logs
        cluster.topic_ids["other"] = b"o" * 16
        await asyncio.sleep(8)
        cluster.topics["t"] = logs
        cluster.topic_ids["t"] = topic_id
        await asyncio.sleep(30)
        assert (tail.view.stopped, tail.view.is_complete) == (None, True)

    with_tail(scenario, monkeypatch)


@pytest.mark.slow
def test_tail_continues_if_metadata_reports_an_unknown_topic_but_fetches_still_succeed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def scenario(cluster: TwoBrokerCluster, tail: LiveTail) -> None:
        unknown = {"name": "t", "error_code": ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
        monkeypatch.setattr(cluster, "_describe", lambda _: unknown)
        await asyncio.sleep(30)
        assert (tail.view.stopped, tail.view.is_complete) == (None, True)

    with_tail(scenario, monkeypatch)


def test_tail_stops_within_three_seconds_when_the_topic_is_deleted(monkeypatch: pytest.MonkeyPatch) -> None:
    async def scenario(cluster: TwoBrokerCluster, tail: LiveTail) -> None:
        del cluster.topics["t"], cluster.topic_ids["t"]
        await asyncio.sleep(3)
        assert (tail.view.stopped, tail.view.is_complete) == (StopReason.DELETED, False)

    with_tail(scenario, monkeypatch)


@pytest.mark.slow
def test_tail_reports_its_topic_as_deleted_if_the_topic_is_gone_after_a_cluster_restart(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def scenario(cluster: TwoBrokerCluster, tail: LiveTail) -> None:
        await restart_without_topics(cluster)
        cluster.create("other")
        cluster.topic_ids["other"] = b"o" * 16
        await asyncio.sleep(15)
        assert tail.view.stopped is StopReason.DELETED

    with_tail(scenario, monkeypatch)


@pytest.mark.slow
def test_search_across_topics_reports_each_topic_recreation_once(monkeypatch: pytest.MonkeyPatch) -> None:
    async def run() -> None:
        cluster = TwoBrokerCluster()
        notes = LiveNotes()
        messages = []
        for name in ("kept", "t1", "t2"):
            cluster.create(name)
        search = await start_search(cluster, TailSpec("kept,t1,t2"), lambda _: None)
        for second in range(12):
            await asyncio.sleep(1)
            messages += notes.take(search.view, second)
            if name := {2: "t1", 6: "t2"}.get(second, ""):
                cluster.create(name)
        assert messages == [f"{name}: Topic {name} was deleted and recreated." for name in ("t1", "t2")]
        summary = summary_document(search.view, StopReason.INTERRUPT)
        assert summary["complete"] is False
        assert [topic["read_through"] for topic in summary["topics"]] == [True, False, False]

    run_virtual(run(), monkeypatch)


@pytest.mark.slow
def test_tail_detects_a_quickly_recreated_topic_on_a_cluster_without_topic_ids(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def scenario(cluster: TwoBrokerCluster, tail: LiveTail) -> None:
        del cluster.topics["t"]
        await asyncio.sleep(0.9)
        cluster.create("t")[0].append([(b"k", b"skipped"), (b"k", b"read")])
        await asyncio.sleep(5)
        assert tail.view.stopped is StopReason.DELETED
        assert "recreated" in str(tail.view.message)

    with_tail(scenario, monkeypatch, has_topic_ids=False)


@pytest.mark.slow
def test_tail_reports_truncation_if_the_log_is_replaced_by_a_shorter_log(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def scenario(cluster: TwoBrokerCluster, tail: LiveTail) -> None:
        cluster.topics["t"][0].append([(b"k", b"old")] * 9)
        await asyncio.sleep(2)
        cluster.create("t")[0].append([(b"k", b"skipped")] * 3)
        await asyncio.sleep(5)
        summary = summary_document(tail.view, StopReason.INTERRUPT)
        assert (summary["complete"], [gap["kind"] for gap in summary["gaps"]]) == (False, ["truncated"])
        tail.want(tail.spec.beginning_at(EARLIEST))
        await asyncio.sleep(5)
        assert (tail.view.is_complete, len(tail.view.window)) == (True, 3)

    with_tail(scenario, monkeypatch, has_topic_ids=False)


def test_tail_summary_lists_a_topic_recreation_as_a_gap(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def scenario(cluster: TwoBrokerCluster, tail: LiveTail) -> None:
        cluster.create("t")
        await asyncio.sleep(6)
        gaps = summary_document(tail.view, StopReason.INTERRUPT)["gaps"]
        assert [gap["kind"] for gap in gaps] == ["topic-deleted"]

    with_tail(scenario, monkeypatch)


@pytest.mark.slow
def test_search_reports_the_missing_read_permission_if_an_acl_is_removed_while_reading(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> None:
        cluster = TwoBrokerCluster()
        notes = LiveNotes()
        for name in ("kept", "t"):
            cluster.create(name)
        search = await start_search(cluster, TailSpec("kept,t"), lambda _: None)
        await asyncio.sleep(2)
        cluster.denied.add("t")
        await asyncio.sleep(2)
        (message,) = notes.take(search.view, 0)
        assert "Read on topic t" in message
        assert [gap.kind for gap in search.view.account.gaps] == ["failed"]

    run_virtual(run(), monkeypatch)
