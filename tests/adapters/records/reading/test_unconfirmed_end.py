"""A tail reads a partition whose new leader withholds its end offset, and does not call the result complete."""

import asyncio

import pytest

from ktui.adapters.records.account import GapKind
from ktui.adapters.records.reading.start import start_tail
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import Isolation, TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LastRecords, Latest, Offset, Since, Start
from tests.support.clusters.simulated.partition import NOW_MS, SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.virtual_time import run_virtual

STARTS = [(EARLIEST, 0), (Offset(1), 1), (LastRecords(2), 3)]


def after_election() -> tuple[TwoBrokerCluster, SimulatedPartition]:
    """Return a cluster with five readable records in a partition whose leader withholds the end offset."""
    cluster = TwoBrokerCluster()
    (log,) = cluster.create("t")
    log.append([(b"k", b"v")] * 5)
    log.withholds_end = True
    return cluster, log


def recover(log: SimulatedPartition) -> None:
    """Let the high watermark pass two more records."""
    log.append([(b"k", b"v")] * 2)
    log.withholds_end = False


@pytest.mark.slow
@pytest.mark.parametrize(("start", "first"), STARTS)
def test_bounded_tail_returns_the_readable_records_and_fails_if_the_end_offset_stays_unavailable(
    start: Start, first: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        cluster, _ = after_election()
        tail = await start_tail(cluster, TailSpec("t", start, follows=False))
        await asyncio.sleep(16)
        assert [record.offset for record in tail.view.window] == list(range(first, 5))
        assert tail.view.stopped is StopReason.FAILED
        assert [(gap.kind, gap.partitions) for gap in tail.view.account.gaps] == [("unavailable", (0,))]

    run_virtual(run(), monkeypatch)


@pytest.mark.slow
def test_bounded_tail_returns_exactly_the_last_n_records_if_the_end_offset_is_only_briefly_unavailable(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> None:
        cluster, log = after_election()
        tail = await start_tail(cluster, TailSpec("t", LastRecords(2), follows=False))
        await asyncio.sleep(10)
        recover(log)
        await asyncio.sleep(5)
        assert [record.offset for record in tail.view.window] == [5, 6]
        assert (tail.view.stopped, tail.view.is_complete) == (StopReason.END, True)

    run_virtual(run(), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize(("start", "first"), STARTS)
def test_following_tail_shows_the_readable_records_at_once_and_is_incomplete_until_the_isr_recovers(
    start: Start, first: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        cluster, log = after_election()
        tail = await start_tail(cluster, TailSpec("t", start))
        await asyncio.sleep(1)
        assert [record.offset for record in tail.view.window] == list(range(first, 5))
        await asyncio.sleep(60)
        assert [(gap.kind, gap.partitions) for gap in tail.view.account.gaps] == [("unread", (0,))]
        assert not tail.view.account.is_read_through
        recover(log)
        await asyncio.sleep(10)
        assert [record.offset for record in tail.view.window] == list(range(first, 7))
        assert (tail.view.is_complete, tail.view.account.is_read_through) == (True, True)

    run_virtual(run(), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize(("start", "first"), [(EARLIEST, 0), (LastRecords(2), 5)])
def test_following_tail_becomes_complete_if_the_isr_recovers_just_before_its_first_fetch(
    start: Start, first: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        cluster, log = after_election()
        fetch = cluster._fetch

        async def recover_and_fetch(*arguments):
            if log.withholds_end:
                recover(log)
            return await fetch(*arguments)

        monkeypatch.setattr(cluster, "_fetch", recover_and_fetch)
        tail = await start_tail(cluster, TailSpec("t", start))
        await asyncio.sleep(10)
        assert [record.offset for record in tail.view.window] == list(range(first, 7))
        assert (tail.view.is_complete, tail.view.account.is_read_through) == (True, True)

    run_virtual(run(), monkeypatch)


@pytest.mark.slow
def test_tail_from_latest_reports_the_partition_as_unavailable_while_the_end_offset_is_withheld(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> None:
        cluster, _ = after_election()
        tail = await start_tail(cluster, TailSpec("t", Latest()))
        await asyncio.sleep(30)
        assert [gap.kind for gap in tail.view.account.gaps] == ["unavailable"]

    run_virtual(run(), monkeypatch)


def test_tail_hides_an_open_transaction_while_the_end_offset_is_withheld(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> None:
        cluster, log = after_election()
        log.begin_transaction()
        tail = await start_tail(cluster, TailSpec("t", LastRecords(2), isolation=Isolation.READ_COMMITTED))
        await asyncio.sleep(1)
        assert ([record.offset for record in tail.view.window], tail.view.counts.held_back) == ([3, 4], 1)

    run_virtual(run(), monkeypatch)


@pytest.mark.slow
def test_following_tail_that_started_without_a_leader_reads_the_last_n_records_from_the_new_leader(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> None:
        cluster, log = after_election()
        log.batches.clear()
        log.append_at(*[1_000] * 5)
        log.leader = -1
        tail = await start_tail(cluster, TailSpec("t", LastRecords(2)))
        await asyncio.sleep(10)
        log.leader = 2
        log.leader_epoch = 1
        await asyncio.sleep(5)
        assert [record.offset for record in tail.view.window] == [3, 4]
        assert [gap.kind for gap in tail.view.account.gaps] == ["start-unknown", "unread"]

    run_virtual(run(), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("spec", "offsets"),
    [(TailSpec("t", Offset(6)), [6]), (TailSpec("t", LastRecords(2), max_records=2), [5, 6])],
    ids=["offset above the high watermark", "last records with a limit"],
)
def test_following_tail_waits_for_the_real_end_offset_if_a_lower_bound_would_select_the_wrong_records(
    spec: TailSpec, offsets: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    async def run() -> None:
        cluster, log = after_election()
        tail = await start_tail(cluster, spec)
        await asyncio.sleep(30)
        assert not tail.view.window
        recover(log)
        await asyncio.sleep(10)
        assert [record.offset for record in tail.view.window] == offsets
        assert not tail.view.account.of_kind(GapKind.START_PAST_END)

    run_virtual(run(), monkeypatch)


@pytest.mark.slow
def test_tail_from_a_time_after_the_readable_records_sends_no_fetch_while_the_end_offset_is_withheld(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> None:
        cluster, _ = after_election()
        tail = await start_tail(cluster, TailSpec("t", Since(NOW_MS + 100)))
        await asyncio.sleep(30)
        assert ([gap.kind for gap in tail.view.account.gaps], cluster.fetches) == (["unavailable"], [])

    run_virtual(run(), monkeypatch)
