"""A tail of the last N records returns N records, or reports that it has not."""

import asyncio

import pytest

from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.start import start_tail
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords
from ktui.tui.views.records.tail.lines import counts_line, empty_list_message
from ktui.widgets.text.cells import plain
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.virtual_time import run_virtual

RECORD = (b"k", b"v")


def read(cluster: TwoBrokerCluster, spec: TailSpec, monkeypatch: pytest.MonkeyPatch) -> TailSnapshot:
    async def run() -> TailSnapshot:
        tail = await start_tail(cluster, spec)
        await asyncio.sleep(60)
        return tail.view

    return run_virtual(run(), monkeypatch)


def last(count: int) -> TailSpec:
    return TailSpec("t", LastRecords(count), follows=False)


def fill_compacted(log: SimulatedPartition) -> None:
    log.append([RECORD] * 30)
    log.append_gap(99)
    log.append([RECORD] * 2)


def test_tail_of_a_compacted_log_returns_the_last_n_records(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = TwoBrokerCluster()
    fill_compacted(cluster.create("t")[0])
    view = read(cluster, last(10), monkeypatch)
    assert ([one.offset for one in view.window], view.is_complete) == ([*range(22, 30), 129, 130], True)


@pytest.mark.parametrize(("count", "first"), [(10, 25), (30, 3)])
def test_tail_of_the_last_n_records_does_not_count_transaction_markers(
    count: int, first: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    log.append_gap(3)
    for _ in range(20):
        log.begin_transaction()
        log.end_transaction(commit=True)
    log.append([RECORD])
    view = read(cluster, last(count), monkeypatch)
    assert ([one.offset for one in view.window], view.is_complete) == (list(range(first, 44, 2)), True)


def test_tail_of_the_last_n_records_needs_one_fetch_if_the_log_has_no_gaps(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = TwoBrokerCluster()
    cluster.create("t")[0].append([RECORD] * 30)
    view = read(cluster, last(10), monkeypatch)
    assert (len(view.window), view.is_complete, len(cluster.fetches)) == (10, True, 1)


def test_tail_reports_a_gap_if_it_cannot_find_the_last_n_records_of_a_compacted_partition(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = TwoBrokerCluster()
    *dense, compacted = cluster.create("t", 4)
    for log in dense:
        log.append([RECORD] * 30)
    fill_compacted(compacted)
    view = read(cluster, last(10), monkeypatch)
    assert [(gap.kind, gap.partitions) for gap in view.account.gaps] == [("start-unknown", (3,))]


@pytest.mark.slow
@pytest.mark.parametrize(("count", "is_offered"), [(29, True), (30, False)])
def test_tail_offers_to_search_older_records_only_if_there_are_any(
    count: int, is_offered: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = TwoBrokerCluster()
    cluster.create("t")[0].append([RECORD] * 30)
    found, missed = (
        read(cluster, TailSpec("t", LastRecords(count), parse_filter(text, 0)), monkeypatch)
        for text in ("value=v", "value=other")
    )
    status = " ".join(plain(segment.runs) for segment in counts_line(found, width=200, key="b"))
    assert ["further back" in text for text in (status, empty_list_message(missed, "b"))] == [is_offered] * 2
