"""What the inspector refreshes and caches while a group is watched."""

import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Any

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import FailureKind, NoResponseError, RequestError
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.groups.why import inspector as module
from ktui.adapters.groups.why.facts import OpenTransaction, PartitionFacts, UnreadRecord
from ktui.adapters.groups.why.inspector import PartitionInspector, RetentionLimits
from ktui.adapters.groups.why.unread_records import NextRecordResult
from ktui.adapters.transactions.verdict import TransactionStatus, TransactionVerdict
from tests.adapters.groups.coordinators import TOPIC, snapshot_of
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.clusters.stubs import StubPool

PART = PartitionFacts(TOPIC, 0, committed=10, start=0, end=100, stable=100)


class Pool(StubPool):
    def link(self, *_: object, **__: object) -> None: ...


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """A monotonic clock that only moves when the test advances it."""
    now = [1_000.0]
    monkeypatch.setattr(time, "monotonic", lambda: now[0])
    return now


def stub_retention(monkeypatch: pytest.MonkeyPatch, *results: RetentionLimits | Exception) -> list[Any]:
    """Stub the successive retention responses of the broker."""
    left = list(results)

    async def kept_by(_: object, topics: Sequence[str]) -> Mapping[str, RetentionLimits | RequestError]:
        result = left.pop(0)
        if isinstance(result, Exception):
            raise result
        return dict.fromkeys(topics, result)

    async def read_next(*_: object, **__: object) -> NextRecordResult:
        return NextRecordResult(UnreadRecord(10, 0.0, None))

    monkeypatch.setattr(module, "fetch_retention_limits", kept_by)
    monkeypatch.setattr(module, "read_next", read_next)
    return left


async def test_retention_configs_are_requested_again_later_after_a_timeout(
    monkeypatch: pytest.MonkeyPatch, clock: list[float]
) -> None:
    left = stub_retention(
        monkeypatch, NoResponseError("no response within 5 s"), RetentionLimits(60.0), RetentionLimits(90.0)
    )
    closer, there = PartitionInspector(Pool(), timeout_s=5), snapshot()  # type: ignore[arg-type]
    for _ in range(2):
        (part,), unknown = await closer.inspect(there, [PART], None)
        assert (part.retention_s, unknown) == (
            None,
            {"retention": FailureReason("no response within 5 s", FailureKind.OTHER)},
        )
    for passed_s, retention_s in (
        (module.REFRESH_INTERVAL_S, 60.0),
        (module.REFRESH_INTERVAL_S, 60.0),
        (60.0, 90.0),
    ):
        clock[0] += passed_s
        (part,), unknown = await closer.inspect(there, [PART], None)
        assert (part.retention_s, unknown) == (retention_s, {})
    assert left == []


async def test_group_inspector_drops_partitions_that_the_group_no_longer_consumes(
    monkeypatch: pytest.MonkeyPatch, clock: list[float]
) -> None:
    stub_retention(monkeypatch, RetentionLimits(), RetentionLimits())
    closer = PartitionInspector(Pool(), timeout_s=5)  # type: ignore[arg-type]
    await closer.inspect(snapshot(), [PART], None)
    assert any(TOPIC in str(value) for value in vars(closer).values())
    await closer.inspect(snapshot(), [], None)
    notes = [value for value in vars(closer).values() if isinstance(value, dict) and value]
    assert notes == [{TOPIC: RetentionLimits()}]


def snapshot() -> ClusterSnapshot:
    return snapshot_of({1: Address("127.0.0.1", 1)})


async def test_status_of_an_open_transaction_is_refreshed_on_a_later_poll(
    monkeypatch: pytest.MonkeyPatch, clock: list[float]
) -> None:
    statuses = [TransactionStatus.HANGING, TransactionStatus.LIVE]
    pending = list(statuses)

    async def holder_of(*_: object) -> OpenTransaction:
        in_the_future = time.time() + 3_600
        return OpenTransaction(7, 10, in_the_future, verdict=TransactionVerdict(pending.pop(0)))

    async def read_next(*_: object, **__: object) -> NextRecordResult:
        return NextRecordResult(None)

    stub_retention(monkeypatch, RetentionLimits())
    monkeypatch.setattr(module, "find_oldest_open_transaction", holder_of)
    monkeypatch.setattr(module, "read_next", read_next)
    closer = PartitionInspector(Pool(), timeout_s=5)  # type: ignore[arg-type]
    for status, held_s in zip(statuses, (0.0, 20.0), strict=True):
        (part,), _ = await closer.inspect(snapshot(), [replace(PART, stable=10)], None)
        assert part.transaction is not None
        assert (part.transaction.verdict.status, part.held_s) == (status, held_s)
        assert (part.transaction.since or inf) <= time.time() - held_s
        clock[0] += 20


@pytest.mark.parametrize("aborted", [1, 20])
async def test_unread_record_behind_many_aborted_transactions_still_counts_as_lag(aborted: int) -> None:
    cluster = TwoBrokerCluster()
    (log,) = cluster.create(TOPIC)
    for _ in range(aborted):
        log.begin_transaction(None, bytes(20_000))
        log.end_transaction(commit=False)
    log.append([(b"unread", b"v")])
    there = ClusterSnapshot(topics=TopicMap.of([cluster.topic(TOPIC)]))
    facts = replace(PART, committed=0, end=log.high_watermark, stable=log.last_stable)
    closer = PartitionInspector(cluster.pool, timeout_s=5)
    fetches = set()
    for _ in range(2):
        (part,), unknown = await closer.inspect(there, [facts], None)
        assert part.lag == log.high_watermark
        assert (part.unread is None) == (f"records of {TOPIC}" in unknown) == (aborted == 20)
        fetches.add(len(cluster.fetches))
    assert len(fetches) == 1


async def test_unknown_retention_of_one_topic_has_the_kind_of_the_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def deny(_: object, topics: Sequence[str]) -> Mapping[str, RequestError]:
        return dict.fromkeys(topics, error_for_code(ErrorCode.TOPIC_AUTHORIZATION_FAILED))

    stub_retention(monkeypatch)
    monkeypatch.setattr(module, "fetch_retention_limits", deny)
    snapshot = snapshot_of({1: Address("127.0.0.1", 1)})
    _, unknown = await PartitionInspector(Pool(), timeout_s=5).inspect(snapshot, [PART], None)
    assert unknown[f"retention of {TOPIC}"].kind is FailureKind.DENIED
