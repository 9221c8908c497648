"""The active producers of a partition, and the transactions of a coordinator."""

import struct
from datetime import UTC, datetime, timedelta

import pytest

from ktui.adapters.client.requests.describe_producers import ActiveProducer, describe_producers
from ktui.adapters.client.requests.transactions import (
    Transaction,
    describe_transactions,
    find_transactions,
    transactional_ids,
)
from ktui.adapters.common.errors import AuthorizationError, NotSupportedError, RequestError
from tests.adapters.client.connections.scripted_link import scripted

AT = datetime(2026, 1, 31, 12, tzinfo=UTC)


async def test_describe_producers_returns_producers_or_an_error_per_partition() -> None:
    fields = {
        "producer_id": 7,
        "producer_epoch": 2,
        "last_sequence": 4,
        "last_timestamp": 1_000,
        "coordinator_epoch": 3,
    }
    open_one = {**fields, "current_txn_start_offset": 12}
    idle = {**fields, "producer_id": 8, "current_txn_start_offset": -1}
    parts = [
        {"partition_index": 0, "active_producers": [open_one, idle]},
        {"partition_index": 1, "error_code": 29, "active_producers": []},
    ]
    link = scripted(61, 0, {"topics": [{"name": "orders", "partitions": parts}]})
    found = await describe_producers(link, {"orders": [0, 1]})
    assert found["orders", 0] == (
        ActiveProducer(7, 2, 4, 1_000, 12, 3),
        ActiveProducer(8, 2, 4, 1_000, None, 3),
    )
    refused = found["orders", 1]
    assert isinstance(refused, AuthorizationError)
    assert "Read on topic orders" in str(refused)


async def test_transaction_state_and_partitions_can_be_looked_up_by_producer_id() -> None:
    link = scripted(66, 1, {"transaction_states": [{"transactional_id": "billing", "producer_id": 7}]})
    assert await transactional_ids(link, {7}) == ("billing",)
    assert link.sent[0].read().producer_id_filters == (7,)

    seen = {
        "transactional_id": "billing",
        "producer_id": 7,
        "producer_epoch": 2,
        "transaction_state": "Ongoing",
        "transaction_timeout": timedelta(minutes=1),
        "transaction_start_time": AT,
        "topics": [{"topic": "orders", "partitions": (0, 2)}],
    }
    gone = {**seen, "transactional_id": "gone", "error_code": 105}
    link = scripted(65, 0, {"transaction_states": [seen, gone]})
    assert await describe_transactions(link, ["billing", "gone"]) == (
        Transaction(
            "billing", 7, 2, "Ongoing", 60.0, AT.timestamp(), frozenset({("orders", 0), ("orders", 2)})
        ),
    )


async def test_transaction_start_time_of_minus_one_is_decoded_as_not_started() -> None:
    empty = {"transactional_id": "billing", "transaction_state": "Empty", "transaction_start_time": AT}
    link = scripted(65, 0, {"transaction_states": [empty]})
    start_time = struct.pack(">q", round(AT.timestamp() * 1000))
    link.responses[0] = link.responses[0].replace(start_time, struct.pack(">q", -1))
    (found,) = await describe_transactions(link, ["billing"])
    assert (found.state, found.started_at) == ("Empty", None)


async def test_transaction_lookup_fails_if_the_coordinator_is_loading_or_denies_access() -> None:
    loading = scripted(66, 1, {"error_code": 14})
    with pytest.raises(RequestError, match="the transaction coordinator is still loading"):
        await find_transactions([loading], {7})
    denied = {"transactional_id": "billing", "error_code": 53, "transaction_start_time": AT}
    with pytest.raises(AuthorizationError, match="Describe on TransactionalId"):
        await describe_transactions(scripted(65, 0, {"transaction_states": [denied]}), ["billing"])


async def test_describe_producers_raises_if_the_broker_does_not_support_the_api() -> None:
    with pytest.raises(NotSupportedError):
        await describe_producers(scripted(1, 4), {"orders": [0]})
