"""The released producers and their helpers, called by their released names."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from importlib import import_module
from types import SimpleNamespace
from typing import Any

import pytest
from aiokafka.record.default_records import DefaultRecordBatch

from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link, VersionRange
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import RequestError
from ktui.adapters.records.writing.new_records import NewRecord, ProduceResult
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_dead_letters import InMemoryDeadLetters, with_dead_letters
from tests.adapters.client.fake_cluster import FakeCluster
from tests.support.patience import PROCESS_PATIENCE_S

TIMEOUT = timedelta(seconds=5)


def released(module: str) -> Any:
    return import_module(f"ktui.adapters.{module}")


@dataclass
class FakeConnection:
    link: Link
    versions: Mapping[int, VersionRange]
    is_open: bool = True
    address = Address("127.0.0.1", 1)
    partial_bytes = 0
    responded_at = muted_until = round_trip_s = 0.0

    def expires_soon(self, setup_s: float) -> bool:
        return False

    def heard_at(self) -> float:
        return self.responded_at

    @property
    def is_usable(self) -> bool:
        return self.is_open

    async def exchange(self, request: RawRequest) -> bytes:
        return await self.link.request(request.api_key, request.version, request.body, is_flexible=False)

    def require_changes(self) -> None:
        pass

    def abort(self) -> None:
        self.is_open = False

    async def wait_closed(self) -> None:
        pass


@pytest.mark.parametrize("module", ["records.writing.producer", "kafka.producer"])
async def test_legacy_record_writer_produces_over_connections_that_the_caller_opens(
    module: str,
) -> None:
    logs, opened = InMemoryDeadLetters(FakeAdmin()), list[FakeConnection]()
    handlers = logs.admin.link.responses
    cluster = FakeCluster(
        handlers={
            ApiKey.INIT_PRODUCER_ID: lambda _, request: handlers[ApiKey.INIT_PRODUCER_ID](request),
            ApiKey.PRODUCE: lambda _, request: handlers[ApiKey.PRODUCE](request),
        }
    )

    async def open_(broker: int) -> FakeConnection:
        link = cluster.link(broker, Lane.READ, timeout_s=PROCESS_PATIENCE_S)
        opened.append(FakeConnection(link, {**await link.versions(), ApiKey.METADATA: VersionRange(7, 11)}))
        return opened[-1]

    partitions = dict.fromkeys(range(3), True)
    writer = released(module).RecordWriter(open_, [1], "orders", partitions, timeout_s=PROCESS_PATIENCE_S)
    await writer.start()
    await writer.put(NewRecord(b"v", partition=2))
    await writer.send()
    await writer.flush()
    await writer.close()
    assert (writer.landed, writer.first_unwritten) == ({2: ProduceResult(1, 0, 0)}, None)
    assert (logs.offsets, cluster.receivers(ApiKey.PRODUCE)) == ([b"v"], [3])
    assert not any(connection.is_open for connection in opened)


async def test_legacy_batch_writer_keeps_committed_records_and_discards_aborted_ones() -> None:
    logs = with_dead_letters(FakeAdmin(), 0)
    context = ApplyContext(logs.admin, WaitPolicy(), 5, lambda _: None)
    writer = released("changes.dead_letters.writer").BatchWriter(context, logs.admin.topics, "id")
    for value, end in ((b"kept", writer.commit), (b"dropped", writer.abort)):
        written = await writer.write([SimpleNamespace(topic="orders", partition=1, record=NewRecord(value))])
        await end()
    assert (written, logs.offsets) == (("orders", 1, 1, 7), [b"kept"])
    logs.rejects = lambda _: ErrorCode.INVALID_TIMESTAMP
    with pytest.raises(RequestError, match="timestamp"):
        await writer.write([SimpleNamespace(topic="orders", partition=1, record=NewRecord(b"v"))])


async def test_legacy_transaction_request_api_completes_a_transaction() -> None:
    logs = with_dead_letters(FakeAdmin(), 0)
    link, requests = logs.admin.link, released("changes.dead_letters.requests")
    assert await requests.may_use(link, "id")
    assert await requests.coordinator_of(link, "id") == 1
    producer = await requests.new_producer(link, "id", lasts=TIMEOUT)
    await requests.add_partitions(link, "id", producer, [("orders", 0)])
    build = released("records.writing.batch_bytes").batch_bytes
    batch = build([NewRecord(b"v")], producer, 0, now_ms=5, is_transactional=True)
    assert [record.timestamp for record in DefaultRecordBatch(batch)] == [5]
    assert await requests.produce(link, "id", place=("orders", 0), batch=batch, within=TIMEOUT) == 0
    await requests.end_transaction(link, "id", producer, commits=True)
    assert logs.offsets == [b"v"]
    logs.errors[ApiKey.PRODUCE] = (ErrorCode.NOT_ENOUGH_REPLICAS, None)
    with pytest.raises(RequestError, match=r"min\.insync\.replicas"):
        await requests.produce(link, "id", ("orders", 0), batch, TIMEOUT)


def test_legacy_produce_error_includes_the_topic_and_the_timeout() -> None:
    refusal_of = released("records.writing.producer").refusal_of
    error = refusal_of(ErrorCode.NOT_ENOUGH_REPLICAS, "orders", within="within 30 s")
    assert str(error).startswith("orders: ")
    assert "within 30 s" in str(error)
