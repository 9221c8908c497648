"""Every output of a tail reports each reason why records may be missing."""

import asyncio
import json
from collections.abc import Callable, Sequence
from dataclasses import replace

import pytest

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.queries.runner import QueryRunner
from ktui.adapters.records.query_spec import RecordCounts, RecordQuery
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.reading.start import start_tail
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, Offset, Since
from ktui.tui.cli.records.tail_counts import count_output
from ktui.tui.cli.records.tail_json import summary_document
from ktui.tui.cli.records.tail_text import tail_summary
from ktui.tui.views.records.tail.lines import counts_line, empty_list_message
from ktui.widgets.text.cells import plain
from tests.support.clusters.simulated.partition import NOW_MS, PRODUCER_ID, SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.virtual_time import run_virtual

SEARCH = TailSpec("t", EARLIEST, follows=False)
COUNT = RecordQuery(count_by=())
Fault = Callable[[SimulatedPartition], object]


def take_offline(log: SimulatedPartition) -> None:
    log.leader = -1


def corrupt(log: SimulatedPartition) -> None:
    log.batches[0] = log.batches[0]._replace(data=log.batches[0].data.replace(b"value", b"VALUE"))


def block(log: SimulatedPartition) -> None:
    log.open[PRODUCER_ID] = 0


FAULTS = {"unavailable": take_offline, "corrupt": corrupt, "open-transaction": block}


def cluster_with(fault: Fault) -> TwoBrokerCluster:
    """Return a topic whose only record is in partition 1, which has the fault."""
    cluster = TwoBrokerCluster()
    log = cluster.create("t", 2)[1]
    log.append([(b"k", b"value")])
    fault(log)
    return cluster


def read(cluster: TwoBrokerCluster, spec: TailSpec, monkeypatch: pytest.MonkeyPatch) -> TailSnapshot:
    async def discard(records: Sequence[Record]) -> None:
        del records

    async def run() -> TailSnapshot:
        runner = QueryRunner(cluster, spec, Decoder(), discard)
        await runner.run()
        return runner.view

    return run_virtual(run(), monkeypatch)


def follow(cluster: TwoBrokerCluster, spec: TailSpec, monkeypatch: pytest.MonkeyPatch) -> TailSnapshot:
    async def run() -> TailSnapshot:
        tail = await start_tail(cluster, replace(spec, follows=True))
        await asyncio.sleep(5)
        return tail.view

    return run_virtual(run(), monkeypatch)


def summary(view: TailSnapshot) -> tuple[bool, list[tuple[str, list[int]]]]:
    document = summary_document(view, view.stopped or StopReason.INTERRUPT)
    return document["complete"], [(gap["kind"], gap["partitions"]) for gap in document["gaps"]]


@pytest.mark.slow
@pytest.mark.parametrize("kind", FAULTS)
@pytest.mark.parametrize("query", [RecordQuery(), COUNT], ids=["search", "count"])
@pytest.mark.parametrize("topics", ["t", "t*"])
def test_unreadable_partition_is_reported_and_makes_a_search_or_count_incomplete(
    kind: str, query: RecordQuery, topics: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    view = read(cluster_with(FAULTS[kind]), replace(SEARCH, topic=topics, query=query), monkeypatch)
    assert summary(view) == (False, [(kind, [1])])
    assert "partition 1" in str(view.why_incomplete)
    assert list(count_output(RecordCounts(0), view, as_json=False, as_csv=False)) == ["at least 0\n"]
    assert view.topics_without_matches == ()


@pytest.mark.slow
@pytest.mark.parametrize("kind", FAULTS)
@pytest.mark.parametrize("text", ["", "key=k"])
def test_tail_with_no_records_to_show_names_the_partition_that_could_not_be_read(
    kind: str, text: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    view = follow(cluster_with(FAULTS[kind]), replace(SEARCH, filter=parse_filter(text, 0)), monkeypatch)
    assert "partition 1" in empty_list_message(view, "b").lower()


@pytest.mark.slow
def test_reading_a_healthy_topic_gives_a_complete_result(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = cluster_with(lambda _: None)
    for view in (read(cluster, SEARCH, monkeypatch), follow(cluster, SEARCH, monkeypatch)):
        assert (summary(view), view.is_read_through) == ((True, []), True)


@pytest.mark.slow
def test_tail_summary_does_not_claim_to_have_read_an_offline_partition(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    view = read(cluster_with(take_offline), SEARCH, monkeypatch)
    assert summary_document(view, StopReason.FAILED)["partitions_read"] == [0]


@pytest.mark.slow
def test_search_summary_says_one_of_two_partitions_was_read_if_the_other_is_offline(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    view = read(cluster_with(take_offline), replace(SEARCH, topic="t*"), monkeypatch)
    assert "1 of 2 partitions" in tail_summary(view, StopReason.FAILED)


@pytest.mark.slow
def test_search_is_incomplete_while_one_of_its_topics_is_unread(monkeypatch: pytest.MonkeyPatch) -> None:
    healthy = follow(cluster_with(lambda _: None), SEARCH, monkeypatch)
    pending = TailSnapshot(replace(healthy.spec, topic="u"))
    view = TailSnapshot(replace(healthy.spec, topic="t,u"), topics=(healthy, pending))
    assert summary(view) == (False, [("unread", [])])


def test_tail_summary_reports_both_a_denied_read_and_an_offline_partition(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = cluster_with(take_offline)
    cluster.denied.add("t")
    assert summary(follow(cluster, SEARCH, monkeypatch)) == (False, [("unavailable", [1]), ("failed", [])])


@pytest.mark.slow
def test_undecodable_records_make_a_tail_incomplete_only_while_a_field_filter_is_set(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> list[bool]:
        cluster = cluster_with(lambda log: log.append([(b"k", b"\0\0\0\0\7avro")]))
        tail = await start_tail(cluster, TailSpec("t", EARLIEST, parse_filter(".a=1", 0)))
        results = []
        for _ in range(2):
            await asyncio.sleep(2)
            results.append(tail.view.is_complete)
            tail.want(replace(tail.spec, filter=parse_filter("", 0)))
        return results

    assert run_virtual(run(), monkeypatch) == [False, True]


def test_stopping_at_max_records_makes_a_record_count_incomplete_but_leaves_a_search_complete(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = cluster_with(lambda log: log.append([(b"k", b"value")] * 5))
    assert read(cluster, replace(SEARCH, max_records=1), monkeypatch).is_complete
    assert not read(cluster, replace(SEARCH, max_records=1, query=COUNT), monkeypatch).is_complete


@pytest.mark.slow
def test_count_that_stops_at_max_records_names_the_unread_partition(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = cluster_with(lambda log: [log.append([(b"k", bytes(500_000))]) for _ in range(10)])
    view = read(cluster, replace(SEARCH, max_records=1, query=COUNT), monkeypatch)
    assert ("unread", [1]) in summary(view)[1]


@pytest.mark.parametrize(
    ("offset", "matched", "is_complete", "kinds"),
    [
        (5, 10, False, ["start-deleted"]),
        (20, 10, True, []),
        (30, 0, True, []),
        (500, 0, True, ["start-past-end"]),
    ],
)
def test_tail_summary_reports_a_start_offset_that_is_deleted_or_past_the_log_end(
    offset: int, matched: int, is_complete: bool, kinds: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    log.log_start = 20
    log.append([(b"k", b"v")] * 10)
    view = read(cluster, replace(SEARCH, start=Offset(offset)), monkeypatch)
    assert (view.counts.matched, *summary(view)) == (matched, is_complete, [(kind, [0]) for kind in kinds])
    assert all(f"offset {offset} " in gap.reason for gap in view.account.gaps)
    assert (view.message == "All records were read.") == (offset == 20)
    assert view.message.endswith(f"only the records from offset {offset}.") == (offset > 20)


def test_tail_keeps_a_requested_start_offset_beyond_the_last_stable_offset(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    log.begin_transaction()
    log.append([(b"k", b"v")] * 9)
    view = read(cluster, replace(SEARCH, start=Offset(7)), monkeypatch)
    assert (view.places[0].start, view.counts.held_back) == (7, 3)
    assert summary(view) == (False, [("open-transaction", [0])])


async def test_tail_is_incomplete_if_the_offset_lookup_for_its_start_time_fails() -> None:
    context = TailContext(replace(SEARCH, start=Since(NOW_MS)), RecordQueue())
    context.cursors[3] = PartitionCursor(3, start=9, position=9, first_end=9, why_start_unknown="timed out")
    context.finish(StopReason.END, "")
    assert summary(context.view()) == (False, [("start-unknown", [3])])
    assert "partition 3: timed out" in str(context.view().message)


def replayed() -> TwoBrokerCluster:
    """Return a topic with 20 old records of 10 keys between two current records."""
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    log.append([(b"first", b"v")], timestamp=NOW_MS + 1)
    log.append([(b"k%d" % (number % 10), b"v") for number in range(20)], timestamp=NOW_MS - 1)
    log.append([(b"last", b"v")], timestamp=NOW_MS)
    return cluster


@pytest.mark.parametrize("topics", ["t", "t*"])
@pytest.mark.parametrize(
    ("spec", "matched", "older"),
    [
        (SEARCH, 22, 20),
        (replace(SEARCH, max_records=3), 3, 2),
        (replace(SEARCH, filter=parse_filter("key=k1", 0)), 2, 2),
        (replace(SEARCH, filter=parse_filter("time>=-1s", NOW_MS + 1_000)), 2, 0),
        (replace(SEARCH, query=COUNT), 22, 20),
        (replace(SEARCH, query=RecordQuery(count_by=parse_fields("key"))), 22, 20),
        (replace(SEARCH, query=RecordQuery(latest_per_key=True)), 12, 10),
        (replace(SEARCH, query=RecordQuery(latest_per_key=True, count_by=())), 12, 10),
    ],
)
def test_tail_summary_counts_the_matches_older_than_the_start_time(
    topics: str, spec: TailSpec, matched: int, older: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    view = read(replayed(), replace(spec, topic=topics, start=Since(NOW_MS)), monkeypatch)
    document = summary_document(view, StopReason.END)
    assert (document["matched"], document["older_than_start"]) == (matched, older)
    count = json.loads("".join(count_output(RecordCounts(matched), view, as_json=True, as_csv=False)))
    assert count["older_than_start"] == older


@pytest.mark.slow
def test_count_of_matches_older_than_the_start_time_is_updated_when_the_filter_changes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> list[str]:
        tail = await start_tail(replayed(), TailSpec("t", Since(NOW_MS)))
        lines = []
        for text in ("key^=k1", "key^=k1"):
            await asyncio.sleep(2)
            lines.append("  ".join(plain(part.runs) for part in counts_line(tail.view, width=200, key="b")))
            tail.want(replace(tail.spec, filter=parse_filter(text, 0)))
        return lines

    before, after = run_virtual(run(), monkeypatch)
    assert ("  20 older" in before, "  2 older" in after) == (True, True)
