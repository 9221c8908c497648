"""A change that is running or waiting at its prompt outlives a brief loss of the ZooKeeper quorum."""

from types import SimpleNamespace

import pytest

from ktui.adapters.changes.reassignments.batched.runner import _is_permanent
from ktui.adapters.changes.reassignments.throttle import describe_throttled_replicas
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking.policy import (
    DeniedByPolicyError,
    Purpose,
    Reach,
    Role,
    sending_as,
)
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.zookeeper.configs import access
from tests.adapters.zookeeper.configs.lab import inject, is_sent
from tests.support.patience import PROCESS_PATIENCE_S


@pytest.mark.slow
async def test_lost_quorum_only_pauses_a_reassignment_and_stops_refusing_writes_once_it_is_back(
    lab, monkeypatch
):
    async with lab.process(Role.COMMAND) as lookup:
        admin = SimpleNamespace(client=KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S))
        monkeypatch.setitem(access._RETRY_S, Reach.DOWN, 0)

        with sending_as(Purpose.ESSENTIAL):
            with monkeypatch.context() as outage:
                inject("no quorum", lab, outage)
                with pytest.raises(DeniedByPolicyError) as raised:
                    await describe_throttled_replicas(admin, ["orders"])
                assert not _is_permanent(raised.value)
                assert not await is_sent(lab, lookup, ApiKey.CREATE_TOPICS)
            assert await is_sent(lab, lookup, ApiKey.CREATE_TOPICS)
    assert lab.blocking_requests == 0
