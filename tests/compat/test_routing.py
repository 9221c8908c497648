"""Released routing functions work under their released names and with their released parameters."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.errors import AuthorizationError
from tests.adapters.client.fake_cluster import FakeCluster
from tests.compat.released_calls import released
from tests.support.patience import PATIENCE_S


def admin_of(cluster: Any) -> BrokerAdmin:
    return BrokerAdmin(cluster)


async def test_legacy_coordinator_request_is_retried_after_a_not_coordinator_error() -> None:
    module, admin = released("changes.groups.coordinators"), admin_of(FakeCluster())
    moved, done = ({("orders", 0): ChangeResult(code)} for code in (ErrorCode.NOT_COORDINATOR, 0))
    responses, receivers = [moved, moved, done], []

    async def send(link: Any) -> object:
        receivers.append((link.broker, link.lane))
        return responses.pop(0)

    arguments = {"admin": admin, "name": "billing", "send": send, "codes": module.code_set}
    assert await module.at_coordinator(**arguments, wait_s=0) == moved
    assert await module.at_coordinator(**arguments, wait_s=PATIENCE_S) == done
    assert receivers == [(2, Lane.ADMIN)] * 3


async def test_legacy_offset_listing_returns_the_latest_offset() -> None:
    found = await released("changes.groups.partition_reads").listed_offsets(
        admin=admin_of(FakeCluster()), keys=[("orders", 1)], leaders={("orders", 1): 2}, at=OffsetSpec.LATEST
    )
    assert found == {("orders", 1): 101}


async def test_legacy_last_write_lookup_returns_the_newest_timestamp_or_raises_if_denied() -> None:
    cluster = FakeCluster(
        {"a": [1, 1], "b": [1], "c": [1]}, timestamps={("a", 0): 5, ("a", 1): 9}, denied={"c"}
    )
    module, link = released("requests.last_write"), cluster.link(1, Lane.READ, timeout_s=1)
    assert await module.last_write_ms(link=link, topic="a", indexes=[0, 1]) == 9
    assert await module.last_writes_ms(link=link, led={"a": [0], "b": [0], "c": [0]}) == {"a": 5, "b": None}
    with pytest.raises(AuthorizationError):
        await module.last_write_ms(link=link, topic="c", indexes=[0])


def test_legacy_topic_description_class_exposes_its_id_and_partitions() -> None:
    topic = released("records.reading.lookup").TopicNow(b"id", ())
    assert (topic.id, topic.partitions) == (b"id", ())


async def test_legacy_await_helper_returns_the_result_of_its_awaitable() -> None:
    assert await released("changes.extras").asked_first(question=asyncio.sleep(0, "read")) == "read"
