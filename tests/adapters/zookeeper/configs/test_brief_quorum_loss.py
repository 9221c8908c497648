"""A change that is running or waiting at its prompt outlives a brief loss of the ZooKeeper quorum."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from ktui.adapters.changes.reassignments.batched.runner import _is_permanent
from ktui.adapters.changes.reassignments.throttle import describe_throttled_replicas
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError, Purpose, Role, sending_as
from tests.adapters.zookeeper.configs.lab import inject
from tests.support.patience import PROCESS_PATIENCE_S


async def test_lost_quorum_only_pauses_a_reassignment_and_stops_refusing_writes_once_it_is_old(
    lab, monkeypatch
):
    inject("no quorum", lab, monkeypatch)
    async with lab.process(Role.COMMAND) as lookup:
        admin = SimpleNamespace(client=KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S))
        policy = lookup.pool.guard.policy

        async def read():
            with pytest.raises(DeniedByPolicyError) as raised:
                await describe_throttled_replicas(admin, ["orders"])
            return raised.value

        with sending_as(Purpose.ESSENTIAL):
            assert (_is_permanent(await read()), policy.allows()) == (False, False)
            lookup.pool.config_reader().discovered._attempted_at -= 60
            assert policy.allows()
            await read()  # It dials again, so the outage still protects the brokers.
    assert lab.blocking_requests == 0
