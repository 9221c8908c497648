"""The producer and the buffered writer under the faults that real brokers do not produce on demand."""

import asyncio
import os
import struct
import time
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.producer import Producer
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectError,
    NoResponseError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.records.writing.buffered_writer import BufferedWriter
from ktui.adapters.records.writing.line_report import LineReport
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords, ProduceResult
from tests.adapters.records.writing.singly import put
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.virtual_time import run_virtual


class Cluster:
    """Topic `t`, whose partitions 0 and 1 are on brokers 1 and 2. Time is virtual."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.patch = patch
        self.kafka = SimulatedCluster()
        self.kafka.put("t", ((1,), (2,)))

    def writer(self, **options: Any) -> BufferedWriter:
        return BufferedWriter(
            Producer(self.kafka.admin.client, timeout_s=1), self.kafka.describe("t"), **options
        )

    def run[T](self, work: Awaitable[T]) -> T:
        return run_virtual(work, self.patch)

    def write(self, writer: BufferedWriter, *records: NewRecord) -> None:
        async def write() -> None:
            try:
                await writer.start()
                for record in records:
                    await put(writer, record)
                await writer.flush()
            finally:
                await writer.close()

        self.run(write())

    def respond(self, change: Callable[[int, Mapping[str, Any]], Mapping[str, Any]]) -> None:
        """Pass each Produce response, with its number from 1, through `change` after the batch is stored."""
        own = self.kafka.serve
        self.kafka.intercept(ApiKey.PRODUCE, lambda request: change(len(self.batches), own(request)))

    def deny_producer_id(self) -> None:
        self.kafka.reject(ApiKey.INIT_PRODUCER_ID, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)

    @property
    def batches(self) -> list[bytes]:
        requests = (request for api, request in self.kafka.requests if api is ApiKey.PRODUCE)
        return [bytes(part.records) for each in requests for part in each.topic_data[0].partition_data]

    @property
    def values(self) -> list[bytes]:
        return [record.value for record in self.kafka.read("t")]


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Cluster:
    return Cluster(monkeypatch)


def record(number: int, partition: int = 0, value: bytes | None = None) -> NewRecord:
    return NewRecord(value or b"%d" % number, partition=partition, number=number)


def with_code(code: int) -> Mapping[str, Any]:
    part = {"index": 0, "error_code": code, "base_offset": -1}
    return {"responses": [{"name": "t", "partition_responses": [part]}]}


AFTER_APPEND = [
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
]


@pytest.mark.parametrize("code", AFTER_APPEND)
def test_producer_retries_keep_the_order_and_store_each_record_once(cluster: Cluster, code: int) -> None:
    cluster.respond(lambda number, response: with_code(code) if number % 2 else response)
    writer = cluster.writer(largest_batch=230)
    cluster.write(writer, *map(record, range(1, 31)))
    assert cluster.values == [b"%d" % number for number in range(1, 31)]
    assert (writer.landed, writer.line_report) == ({0: ProduceResult(30, 0, 29)}, LineReport(31))


@pytest.mark.parametrize("limit", [100, 130])
def test_producer_sends_single_records_to_a_topic_with_a_tiny_size_limit(
    cluster: Cluster, limit: int
) -> None:
    cluster.write(cluster.writer(largest_batch=limit), record(1), record(2))
    assert (cluster.values, len(cluster.batches)) == ([b"1", b"2"], 2)


def test_producer_spreads_records_without_a_key_that_arrive_together(cluster: Cluster) -> None:
    writer = cluster.writer()
    records = NewRecords.of(NewRecord(b"x" * 1_000, number=number) for number in range(1, 241))

    async def write() -> None:
        await writer.put(records, records.partitions)
        await writer.flush()

    cluster.run(write())
    assert [writer.landed[partition].records for partition in (0, 1)] == [120, 120]
    assert writer.line_report == LineReport(241)


def test_producer_treats_a_duplicate_sequence_number_as_an_acknowledgement(cluster: Cluster) -> None:
    cluster.respond(lambda *_: with_code(ErrorCode.DUPLICATE_SEQUENCE_NUMBER))
    cluster.write(writer := cluster.writer(), record(1))
    assert writer.landed == {0: ProduceResult(1, None, None)}


@pytest.mark.slow
def test_producer_reports_an_unknown_outcome_after_lost_responses(cluster: Cluster) -> None:
    cluster.kafka.disconnects_after.add(ApiKey.PRODUCE)
    with pytest.raises(UnknownOutcomeError, match=r"closed the connection.*may or may not have been stored"):
        cluster.write(writer := cluster.writer(), record(1))
    assert (cluster.values, writer.landed, writer.line_report) == ([b"1"], {}, LineReport(2, unknown=(1,)))
    assert len(cluster.batches) > 1


@pytest.mark.slow
def test_producer_reports_an_unknown_outcome_if_the_retry_after_a_timeout_is_rejected(
    cluster: Cluster,
) -> None:
    codes = {1: ErrorCode.REQUEST_TIMED_OUT}
    cluster.respond(lambda number, _: with_code(codes.get(number, ErrorCode.NOT_ENOUGH_REPLICAS)))
    with pytest.raises(UnknownOutcomeError):
        cluster.write(cluster.writer(), record(1))


def test_producer_error_names_min_insync_replicas_if_too_few_replicas_stay_in_sync(cluster: Cluster) -> None:
    cluster.kafka.reject(ApiKey.PRODUCE, ErrorCode.NOT_ENOUGH_REPLICAS)
    with pytest.raises(RequestError, match=r"^t: .* min\.insync\.replicas requires \(retried for 3s\)$"):
        cluster.write(cluster.writer(), record(1))


@pytest.mark.parametrize("error", [ConnectError, NoResponseError])
def test_producer_writes_to_healthy_partitions_before_failing_on_an_unavailable_leader(
    cluster: Cluster, error: type[AdapterError]
) -> None:
    cluster.kafka.dead.add(2)
    cluster.kafka.put("t", ((1,), (2,)), leaderless=(1,) if error is NoResponseError else ())
    with pytest.raises(error):
        cluster.write(writer := cluster.writer(), record(1), record(2, 1), record(3))
    assert (writer.landed, writer.line_report) == ({0: ProduceResult(2, 0, 1)}, LineReport(4, unwritten=(2,)))


def test_producer_follows_a_moved_leader(cluster: Cluster) -> None:
    writer = cluster.writer()
    cluster.kafka.dead.add(2)
    cluster.kafka.put("t", ((1,), (3,)))
    cluster.write(writer, record(1, 1))
    assert cluster.values == [b"1"]


def test_producer_retry_does_not_write_to_a_recreated_topic(cluster: Cluster) -> None:
    writer = cluster.writer()
    cluster.kafka.dead.add(2)
    cluster.kafka.put("t", ((1,), (3,)), topic_id=b"x" * 16)
    with pytest.raises(RequestError, match="deleted and created again"):
        cluster.write(writer, record(1, 1))
    assert cluster.values == []


def test_producer_stops_after_a_rejection_and_counts_buffered_records_as_unwritten(cluster: Cluster) -> None:
    cluster.kafka.rejects_record = lambda _: ErrorCode.INVALID_RECORD
    writer = cluster.writer(largest_batch=230)
    with pytest.raises(RequestError, match="a compacted topic requires a key"):
        cluster.write(writer, record(1), *(record(number, 1) for number in range(2, 50)))
    assert (writer.line_report, len(cluster.batches)) == (LineReport(1), 2)  # One for each partition.


def test_producer_counts_acknowledged_records_as_written_while_another_leader_is_down(
    cluster: Cluster,
) -> None:
    cluster.kafka.dead.add(2)
    writer = cluster.writer()

    async def interrupt() -> None:
        await put(writer, record(1))
        await put(writer, record(2, 1))
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(writer.flush(), 0.5)
        await writer.close()

    cluster.run(interrupt())
    assert (writer.landed, writer.line_report) == ({0: ProduceResult(1, 0, 0)}, LineReport(2))


def test_producer_stops_accepting_records_while_a_leader_is_down(cluster: Cluster) -> None:
    cluster.kafka.dead.add(1)
    writer = cluster.writer(largest_batch=230)
    accepted = []

    async def fill() -> None:
        for number in range(1_000):
            await put(writer, record(number, value=b"x" * 30))
            accepted.append(number)

    with pytest.raises(ConnectError):
        cluster.run(fill())
    assert len(accepted) == 3


def test_non_idempotent_producer_resends_after_a_rejection_but_not_after_a_lost_response(
    cluster: Cluster,
) -> None:
    cluster.deny_producer_id()
    codes = [ErrorCode.NOT_ENOUGH_REPLICAS]
    cluster.kafka.rejects_record = lambda _: codes.pop() if codes else 0
    cluster.write(cluster.writer(), record(1))
    assert [struct.unpack_from(">qhi", batch, 43) for batch in cluster.batches] == [(-1, -1, -1)] * 2
    cluster.kafka.disconnects_after.add(ApiKey.PRODUCE)
    with pytest.raises(UnknownOutcomeError):
        cluster.write(cluster.writer(), record(2))
    assert cluster.values == [b"1", b"2"]


@pytest.mark.parametrize("code", AFTER_APPEND)
def test_non_idempotent_producer_does_not_resend_a_batch_that_may_have_been_stored(
    cluster: Cluster, code: int
) -> None:
    cluster.deny_producer_id()
    cluster.respond(lambda *_: with_code(code))
    with pytest.raises(UnknownOutcomeError):
        cluster.write(cluster.writer(), record(1))
    assert cluster.values == [b"1"]


def test_producer_error_names_the_write_permission_if_the_topic_is_not_authorized(cluster: Cluster) -> None:
    cluster.deny_producer_id()
    cluster.kafka.reject(ApiKey.PRODUCE, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    with pytest.raises(AuthorizationError, match=r"Write on topic t\b"):
        cluster.write(cluster.writer(), record(1))


def test_producer_error_names_message_format_version_if_the_topic_format_is_too_old(cluster: Cluster) -> None:
    cluster.kafka.reject(ApiKey.PRODUCE, ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT)
    with pytest.raises(RequestError, match=r"message\.format\.version is older than 0\.11.* every consumer"):
        cluster.write(cluster.writer(), record(1))


def test_producer_waits_out_throttling_however_long_it_lasts(cluster: Cluster) -> None:
    times = []

    def throttle(_: int, response: Mapping[str, Any]) -> Mapping[str, Any]:
        times.append(time.monotonic())
        return {**response, "throttle_time": timedelta(seconds=60)}

    cluster.respond(throttle)
    cluster.write(cluster.writer(largest_batch=130), record(1), record(2), record(3))
    assert [round(at - times[0]) for at in times] == [0, 60, 120]


@pytest.mark.parametrize("known_limit", [1_000, None])
def test_producer_compresses_only_a_batch_that_exceeds_the_size_limit(
    cluster: Cluster, known_limit: int | None
) -> None:
    cluster.kafka.max_batch_bytes = 1_000
    values = [b"a" * 900, b"b" * 70_000]
    cluster.write(cluster.writer(largest_batch=known_limit), *(record(1, value=value) for value in values))
    assert cluster.values == values
    assert [stored.data[22] & 7 for stored in cluster.kafka.topics["t"][0].batches] == [0, 1]
    assert len(cluster.batches) == (2 if known_limit else 3)


def test_a_batch_that_does_not_fit_even_compressed_is_rejected(cluster: Cluster) -> None:
    cluster.kafka.max_batch_bytes = 1_000
    with pytest.raises(RequestError, match=r"exceeds the topic's max\.message\.bytes"):
        cluster.write(cluster.writer(), record(1, value=os.urandom(2_000).hex().encode()))
    assert len(cluster.batches) == 2


def test_producer_does_not_compress_a_large_batch_if_the_size_limit_is_unknown(cluster: Cluster) -> None:
    cluster.write(cluster.writer(), record(1, value=b"a" * (2 << 20)))
    assert [stored.data[22] & 7 for stored in cluster.kafka.topics["t"][0].batches] == [0]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limits", "smallest", "largest"),
    [
        ({"largest_batch": 1 << 20, "segment_bytes": 1 << 30}, 256 << 10, 512 << 10),
        ({"largest_batch": 1 << 20, "segment_bytes": 100_000}, 64 << 10, 100_000),
        ({}, 32 << 10, 64 << 10),
    ],
)
def test_batches_grow_on_a_quick_link_only_up_to_the_known_limits(cluster, limits, smallest, largest):
    cluster.write(
        cluster.writer(**limits), *(record(number, value=b"x" * 20_000) for number in range(1, 200))
    )
    assert len(cluster.values) == 199
    assert smallest < max(map(len, cluster.batches)) <= largest
