import asyncio
from typing import Any

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.fetching.record_set import RecordSet
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.fetch_wire import FetchedPartition, FetchResponse
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, ConnectError, ConnectStep, FailureKind
from ktui.adapters.common.parsing import safe_regex
from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError
from ktui.adapters.records.filters.conditions import InTimeRange
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading import reader as reader_module
from ktui.adapters.records.reading import scanner
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.reader import BrokerReader
from ktui.adapters.records.reading.record_buffer import RecordBuffer
from ktui.adapters.records.reading.scan import ScanStep
from ktui.adapters.records.reading.undecodable import NO_TIME
from ktui.adapters.records.tail_snapshot import StopReason
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, legacy
from tests.support.clusters.stubs import StubLink
from tests.support.patience import PATIENCE_S


class DeadLink(StubLink):
    async def versions(self) -> dict[int, VersionRange]:
        raise ConnectError("h:1", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)

    async def request(self, *arguments: Any, is_flexible: bool) -> bytes:
        raise AssertionError("nothing can be sent")


def single_partition_reader(**given: Any) -> tuple[TailContext, PartitionCursor, BrokerReader]:
    run = TailContext(TailSpec("t", EARLIEST), RecordBuffer(1 << 20, None))
    cursor = run.cursors[0] = PartitionCursor(0, leader=1, leader_epoch=4, start=0, position=0, **given)
    return run, cursor, BrokerReader(run, 1, DeadLink())


def fetch_response(records: bytes = b"", **given: Any) -> FetchResponse:
    whole: dict[str, Any] = {
        "partition": 0, "error": 0, "high_watermark": 9, "last_stable": 9, "log_start": 0, "aborted": (),
        "preferred": -1, "start": 0, "end": len(records), "diverged_at": -1, **given,
    }  # fmt: skip
    return FetchResponse(records, 0, 0, (FetchedPartition(**whole),))


async def scan_all(reader: BrokerReader, sets: list[RecordSet]) -> None:
    reader._scanner.start(sets)
    await reader._scanner.finish()


async def process(reader: BrokerReader, response: FetchResponse, cursor: PartitionCursor):
    return reader._process_response(
        await reader._verify(response, reader._partition_fetches([cursor])), [cursor]
    )


DATA = batch([SampleRecord(n, 1, b"k", b"v", []) for n in range(3)], last=5)


async def test_tail_position_advances_past_the_fetched_batch() -> None:
    run, cursor, reader = single_partition_reader()
    assert reader._claim_partitions() == [cursor]
    (job,) = await process(reader, fetch_response(DATA, high_watermark=12, last_stable=9), cursor)
    assert (cursor.position, cursor.end, cursor.pending_from, cursor.behind, cursor.held_back) == (
        6,
        9,
        0,
        3,
        3,
    )
    await scan_all(reader, [job])
    assert (run.seen, len(run.order), cursor.pending_from) == (3, 3, None)


@pytest.mark.parametrize("magic", [0, 2])
async def test_time_filter_skips_records_that_lack_timestamps_and_adds_a_notice(magic: int) -> None:
    untimed = [SampleRecord(0, -1, b"k", b"v", [])]
    data = batch(untimed) if magic else legacy(untimed, magic=0)
    run, cursor, reader = single_partition_reader()
    run.spec = TailSpec("t", EARLIEST, Filter((InTimeRange(since=5),)))
    reader._claim_partitions()
    await scan_all(reader, await process(reader, fetch_response(data), cursor))
    assert (run.seen, len(run.order), run.view().notes) == (1, 0, (NO_TIME,))


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [r"key~(\w|\w\w)+[!?]", r"value~(\w|\w\w)+[!?]", r"header.h~(\w|\w\w)+[!?]", r".a ~ (\w|\w\w)+[!?]"],
)
async def test_tail_fails_if_the_filter_regex_times_out(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(safe_regex, "BACKGROUND_TIMEOUT_S", 0.1)
    long = b"a" * 60
    run, cursor, reader = single_partition_reader()
    run.spec = TailSpec("t", EARLIEST, parse_filter(text, 0))
    reader._claim_partitions()
    data = batch([SampleRecord(0, 1, long, b'{"a": "%s"}' % long, [("h", long)])])
    await scan_all(reader, await process(reader, fetch_response(data), cursor))
    assert run.stopped is StopReason.FAILED
    assert "is too slow on a text of" in str(run.message)


@pytest.mark.slow
async def test_tail_retries_a_timed_out_regex_search_and_misses_no_match(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The retry runs off the event loop, and no record is scanned twice."""
    monkeypatch.setattr(safe_regex, "SEARCH_TIMEOUT_S", 1e-6)
    settled: list[int] = []
    settle = RegexTimeoutError.retry_search
    monkeypatch.setattr(
        RegexTimeoutError, "retry_search", lambda slow: (settled.append(len(slow.text)), settle(slow))
    )
    run, cursor, reader = single_partition_reader()
    run.spec = TailSpec("t", EARLIEST, parse_filter("value~a+b+!", 0))
    reader._claim_partitions()
    values = [b"a" * 7_000 + end * n for n in range(1, 4) for end in (b"b!", b"c!")]
    data = batch([SampleRecord(n, 1, b"k", value, []) for n, value in enumerate(values)])
    await scan_all(reader, await process(reader, fetch_response(data), cursor))
    assert (run.stopped, run.seen, len(run.order)) == (None, 6, 3)
    assert 3 <= len(settled) <= 6


async def test_tail_position_is_rewound_if_reading_is_cancelled_before_the_records_are_filtered(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _, cursor, reader = single_partition_reader()
    is_at_work = asyncio.Event()

    async def fetch(*_: object) -> FetchResponse:
        return fetch_response(DATA)

    async def over() -> None:
        is_at_work.set()
        await asyncio.Event().wait()

    monkeypatch.setattr(reader_module, "fetch", fetch)
    monkeypatch.setattr(scanner, "scan", lambda *_: [ScanStep(0, missing=EvaluationPendingError(over))])
    reading = asyncio.create_task(reader.read())
    await asyncio.wait_for(is_at_work.wait(), PATIENCE_S)
    assert cursor.position == 6
    reading.cancel()
    await asyncio.wait([reading])
    assert (cursor.position, cursor.holder) == (0, None)


async def test_hung_fetch_can_be_abandoned_without_causing_a_partition_error() -> None:
    """This holds even if the connection is slow to close and the fetch is abandoned repeatedly."""
    request_seen = asyncio.Event()
    ended = asyncio.Event()

    class Silent(DeadLink):
        async def versions(self) -> dict[int, VersionRange]:
            request_seen.set()
            try:
                await asyncio.Event().wait()
            finally:
                await ended.wait()
            raise AssertionError("nobody answers")

    _, cursor, reader = single_partition_reader()
    reader._link = Silent()
    fetching = asyncio.create_task(reader._fetch([cursor]))
    await asyncio.wait_for(request_seen.wait(), PATIENCE_S)
    for _ in range(3):
        reader.abandon()
        await asyncio.sleep(0)
    ended.set()
    assert await asyncio.wait_for(fetching, PATIENCE_S) is None
    assert (reader.requested, cursor.blocked_reason) == ((), None)


async def test_tail_ignores_a_fetch_response_from_the_former_partition_leader() -> None:
    _, cursor, reader = single_partition_reader()
    reader._claim_partitions()
    cursor.leader = 2
    reader._release_partitions()
    assert cursor.holder is None
    assert await process(reader, fetch_response(DATA), cursor) == []
    assert cursor.position == 0


async def test_tail_discards_records_fetched_before_its_positions_were_reset() -> None:
    run, cursor, reader = single_partition_reader()
    reader._claim_partitions()
    jobs = await process(reader, fetch_response(DATA), cursor)
    reader._scanner.start(jobs)
    run.reset_positions()
    await reader._scanner.finish()
    assert (run.seen, cursor.position) == (0, None)


async def test_tail_looks_up_the_leader_again_if_the_broker_is_unreachable() -> None:
    run, cursor, reader = single_partition_reader()
    await reader.read()
    assert cursor.blocked_reason == "h:1: connect: connection refused"
    assert (cursor.needs_leader, cursor.holder, cursor.failures) == (True, None, 1)
    assert run.stopped is None
    assert reader._claim_partitions() == []


@pytest.mark.parametrize(
    ("code", "is_out_of_range"),
    [
        (ErrorCode.OFFSET_OUT_OF_RANGE, True),
        (ErrorCode.NOT_LEADER_OR_FOLLOWER, False),
        (ErrorCode.FENCED_LEADER_EPOCH, False),
    ],
)
async def test_fetch_error_code_determines_whether_tail_resets_the_offset_or_looks_up_the_leader(
    code: ErrorCode, is_out_of_range: bool
) -> None:
    run, cursor, reader = single_partition_reader()
    reader._claim_partitions()
    assert await process(reader, fetch_response(error=code), cursor) == []
    assert (cursor.is_out_of_range, cursor.needs_leader) == (is_out_of_range, not is_out_of_range)
    assert cursor.blocked_reason is not None
    assert run.wake.is_set()


async def test_tail_fails_and_names_the_read_permission_if_the_fetch_is_denied() -> None:
    run, cursor, reader = single_partition_reader()
    reader._claim_partitions()
    await process(reader, fetch_response(error=ErrorCode.TOPIC_AUTHORIZATION_FAILED), cursor)
    assert (run.stopped, run.message) == (StopReason.FAILED, "needs Read on topic t")
    assert isinstance(run.error, AuthorizationError)


async def test_tail_rewinds_to_the_truncation_offset_and_reports_a_gap_if_the_log_diverged() -> None:
    run, cursor, reader = single_partition_reader()
    cursor.position = 120
    cursor.last_epoch = 4
    reader._claim_partitions()
    assert await process(reader, fetch_response(diverged_at=100), cursor) == []
    assert (cursor.position, cursor.last_epoch) == (100, -1)
    assert "truncated to offset 100" in run.view().notes[0]
    assert [gap.kind for gap in run.view().account.gaps] == ["truncated"]


async def test_tail_switches_to_the_preferred_read_replica_that_the_leader_names() -> None:
    _, cursor, reader = single_partition_reader()
    reader._claim_partitions()
    assert await process(reader, fetch_response(preferred=3), cursor) == []
    reader._release_partitions()
    assert (cursor.preferred, cursor.holder) == (3, None)
    assert reader._claim_partitions() == []
    near = BrokerReader(reader._context, 3, DeadLink())
    assert near._claim_partitions() == [cursor]
    await process(near, fetch_response(error=ErrorCode.OFFSET_OUT_OF_RANGE), cursor)
    assert (cursor.preferred, cursor.is_out_of_range) == (None, False)


async def test_tail_doubles_the_partition_fetch_size_if_a_batch_does_not_fit() -> None:
    run, cursor, reader = single_partition_reader()
    reader._claim_partitions()
    assert await process(reader, fetch_response(DATA[:-1]), cursor) == []
    assert cursor.max_bytes == 2 * run.budget.partition_bytes
    (partition_fetch,) = reader._partition_fetches([cursor])
    assert (partition_fetch.max_bytes, partition_fetch.epoch) == (cursor.max_bytes, 4)


async def test_each_partition_gets_at_least_a_minimum_share_of_the_fetch_size() -> None:
    run, cursor, reader = single_partition_reader()
    reader._fetch_bytes = run.budget.fetch_bytes
    (alone,) = reader._partition_fetches([cursor])
    assert alone.max_bytes == run.budget.fetch_bytes
    assert {partition_fetch.max_bytes for partition_fetch in reader._partition_fetches([cursor] * 9)} == {
        run.budget.partition_bytes
    }


@pytest.mark.parametrize(("leader_epoch", "position"), [(4, 6), (5, 0)])
async def test_log_divergence_without_a_leader_change_is_a_corrupt_batch_epoch(
    leader_epoch: int, position: int
) -> None:
    _, cursor, reader = single_partition_reader()
    reader._claim_partitions()
    await process(reader, fetch_response(DATA[:12] + bytes(4) + DATA[16:]), cursor)
    cursor.leader_epoch = leader_epoch
    await process(reader, fetch_response(diverged_at=0), cursor)
    assert (cursor.position, cursor.last_epoch, cursor.was_truncated) == (position, -1, not position)


@pytest.mark.parametrize(("seconds", "grows"), [(0.35, True), (9.0, False)])
async def test_tail_fetch_size_depends_on_transfer_time_rather_than_network_latency(
    seconds: float, grows: bool
) -> None:
    run, _, _ = single_partition_reader()
    pool = BrokerPool(())
    address = Address("127.0.0.1", 1)
    pool.network.node(address).record_response(0.3)
    reader = BrokerReader(run, 1, pool.link(address, Lane.TAIL, timeout_s=1))
    before = reader._fetch_bytes
    reader._adapt_fetch_size(before, seconds)
    assert reader._fetch_bytes == (run.budget.fetch_bytes if grows else before // 2)
