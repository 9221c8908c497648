"""The producers of a topic, combined from the responses of leaders and coordinators."""

import time
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link, VersionRange
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, NoResponseError, NotSupportedError
from ktui.adapters.polling.topic_producers import fetch_topic_producers
from ktui.adapters.polling.transaction_markers import has_recent_markers
from ktui.adapters.transactions.verdict import TransactionStatus
from tests.adapters.changes.scenarios import with_transactions
from tests.adapters.client.connections.scripted_link import ScriptedLink, response
from tests.adapters.client.fake_cluster import KnownBrokers
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.stubs import StubLink
from tests.support.clusters.tables import build_table

DESCRIBE_PRODUCERS = 61
DESCRIBE_TRANSACTIONS = 65
LIST_TRANSACTIONS = 66
TOPIC = Topic(
    "orders", None, False,
    build_table(Partition(index, leader, 0, (1, 2), (1, 2), (), -1) for index, leader in enumerate((1, 2, 1, -1))),
)  # fmt: skip


def producer_state(producer: int, at: int, open_since: int = -1, epoch: int = 0) -> Mapping[str, Any]:
    return {
        "producer_id": producer, "producer_epoch": epoch, "last_sequence": 3, "last_timestamp": at,
        "coordinator_epoch": 0, "current_txn_start_offset": open_since,
    }  # fmt: skip


def leader(parts: Mapping[int, list[Mapping[str, Any]] | int], *more: tuple[int, Mapping[str, Any]]) -> Link:
    """Stub a leader. An int is a partition's error code, and `more` holds coordinator responses."""
    rows = [
        {"partition_index": index, "error_code": producers, "active_producers": []}
        if isinstance(producers, int)
        else {"partition_index": index, "active_producers": producers}
        for index, producers in parts.items()
    ]
    responses = [(DESCRIBE_PRODUCERS, {"topics": [{"name": "orders", "partitions": rows}]}), *more]
    ranges = {api: VersionRange(0, 0) for api, _ in responses}
    return ScriptedLink(ranges, [response(api, 0, values) for api, values in responses])


class Pool(KnownBrokers):
    def __init__(self, links: Mapping[int, Link]) -> None:
        self._links = links

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        assert isinstance(node, int)
        return self._links[node]


class Silent(StubLink):
    async def versions(self) -> Mapping[int, VersionRange]:
        raise NoResponseError("did not answer in 5 s")

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        raise NoResponseError("did not answer in 5 s")


async def test_producers_are_listed_with_partitions_and_open_transactions() -> None:
    listed = {"transaction_states": [{"transactional_id": "payer", "producer_id": 7}]}
    seen = {
        "transactional_id": "payer", "producer_id": 7, "transaction_state": "Ongoing",
        "topics": [{"topic": "orders", "partitions": (2,)}],
        "transaction_start_time": datetime(2026, 1, 31, tzinfo=UTC),
    }  # fmt: skip
    coordinator = [(LIST_TRANSACTIONS, listed), (DESCRIBE_TRANSACTIONS, {"transaction_states": [seen]})]
    pool = Pool({
        1: leader({0: [producer_state(7, 10, epoch=4), producer_state(8, 99)],
                   2: [producer_state(7, 30, 12, epoch=5)]}, *coordinator),
        2: leader({1: [producer_state(8, 50), producer_state(9, 100)]}),
    })  # fmt: skip
    result = await fetch_topic_producers(pool, TOPIC, [1, 2], timeout_s=1)
    assert [(one.id, sorted(one.on), one.last_write_ms) for one in result.producers] == [
        (7, [0, 2], 30), (9, [1], 100), (8, [0, 1], 99),
    ]  # fmt: skip
    first = result.producers[0]
    assert (first.epoch, first.open_since) == (5, {2: 12})
    assert first.transaction is not None
    assert first.transaction.transactional_id == "payer"
    assert first.verdict(2).status is TransactionStatus.LIVE
    assert result.faults == ()


async def test_producer_listing_omits_only_the_partitions_of_an_unresponsive_leader() -> None:
    result = await fetch_topic_producers(
        Pool({1: leader({0: [producer_state(7, 10)], 2: []}), 2: Silent()}), TOPIC, [1, 2], timeout_s=1
    )
    assert [one.id for one in result.producers] == [7]
    assert [(fault.where, fault.reason) for fault in result.faults] == [
        ("orders, broker 2", "did not answer in 5 s")
    ] * 2
    assert [fault.what for fault in result.faults] == ["producers", "transactional IDs"]
    assert result.gaps == result.faults[:1]


async def test_producer_listing_error_names_the_required_kafka_version_or_permission() -> None:
    old = ScriptedLink({1: VersionRange(0, 4)}, [])
    with pytest.raises(
        NotSupportedError, match=r"^Listing a topic's producers requires Kafka 2\.8 or later\.$"
    ):
        await fetch_topic_producers(Pool({1: old, 2: old}), TOPIC, [1, 2], timeout_s=1)
    refused = Pool({1: leader({0: 29, 2: 29}), 2: leader({1: 29})})
    with pytest.raises(AuthorizationError, match="Read on topic orders"):
        await fetch_topic_producers(refused, TOPIC, [1, 2], timeout_s=1)


@pytest.mark.parametrize(
    ("age_s", "coordinator_epoch", "expected"), [(1, 0, True), (3_600, 0, False), (1, -1, False)]
)
async def test_only_a_recent_transactional_producer_means_markers(
    age_s: int, coordinator_epoch: int, expected: bool
) -> None:
    state = {**producer_state(7, int(time.time() - age_s) * 1000), "coordinator_epoch": coordinator_epoch}
    pool = Pool({1: leader({0: [], 2: []}), 2: leader({1: [state]})})
    assert await has_recent_markers(pool, TOPIC) is expected


async def test_transaction_status_is_unsupported_if_the_server_cannot_list_acls() -> None:
    cluster = with_transactions(SimulatedCluster())
    cluster.disable(ApiKey.DESCRIBE_ACLS)
    result = await fetch_topic_producers(cluster.pool, cluster.topic("orders"), cluster.brokers, timeout_s=1)
    assert [(fault.what, fault.is_unsupported) for fault in result.faults] == [("transaction status", True)]
