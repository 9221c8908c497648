"""Released classes still let their callers choose a broker and a connection."""

from __future__ import annotations

from typing import Any

import pytest

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.common.errors import AuthorizationError
from tests.adapters.client.fake_cluster import FakeCluster
from tests.compat.released_calls import released
from tests.support.patience import PATIENCE_S


async def receiver(link: Any) -> tuple[int, Lane]:
    return link.broker, link.lane


async def test_legacy_broker_admin_routes_each_request_to_the_specified_broker() -> None:
    admin = released("changes.broker_admin").BrokerAdmin(pool=FakeCluster(is_kraft=False, controllers=[3]))
    assert await admin.at_any(ask=receiver, lane=Lane.BULK) == (1, Lane.BULK)
    assert await admin.at_broker(broker=2, send=receiver) == (2, Lane.ADMIN)
    assert await admin.at_controller(send=receiver, timeout_s=1) == (3, Lane.ADMIN)
    assert await admin.answer_at_controller(send=receiver, timeout_s=1) == (3, Lane.ADMIN)


async def test_legacy_topic_log_sends_requests_to_the_leader_on_the_chosen_connection() -> None:
    admin = released("changes.broker_admin").BrokerAdmin(FakeCluster())
    log = await released("dead_letters.logs").TopicLog.of(admin, "orders")
    assert await log.at_leader(partition=1, ask=receiver, lane=Lane.BULK) == (2, Lane.BULK)
    assert await log.at_leader(partition=2, ask=receiver, lane=Lane.ADMIN) == (3, Lane.ADMIN)


async def test_retry_helper_stops_at_an_error_that_is_not_retriable() -> None:
    codes = [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.TOPIC_AUTHORIZATION_FAILED]

    async def fail() -> None:
        raise error_for_code(codes.pop(0))

    with pytest.raises(AuthorizationError):
        await released("dead_letters.logs").retried(ask=fail, within_s=PATIENCE_S)
