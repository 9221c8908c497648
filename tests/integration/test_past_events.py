"""`ktui events --since` after seeded faults on real servers."""

from __future__ import annotations

import json
import time
import uuid
from datetime import datetime
from random import Random

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command
from tests.support.programs.terminal import ktui

pytestmark = [
    pytest.mark.dedicated_controllers,
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.both_kinds,
]


@pytest.mark.parametrize("seed", [1, 2])
def test_past_has_the_injected_restarts_at_their_times_and_no_others(healed: Sandbox, seed: int) -> None:
    client = AdminClient({"bootstrap.servers": healed.bootstrap_servers, "log_level": 0})
    dice = Random(seed)
    name = f"past-{uuid.uuid4().hex[:8]}"
    began = time.time()
    client.create_topics([NewTopic(name, 3, replication_factor=3)])[name].result(SERVER_PATIENCE_S)

    def wait_for_isrs(size: int, witness: int) -> None:
        address = healed.bootstrap_servers.split(",")[witness - 1]
        admin = AdminClient({"bootstrap.servers": address, "log_level": 0})

        def have_size() -> bool:
            partitions = admin.list_topics(name, SERVER_PATIENCE_S).topics[name].partitions
            return {len(each.isrs) for each in partitions.values()} == {size}

        wait_until(have_size, SERVER_PATIENCE_S, f"every ISR has {size} replicas")

    outages = []
    for broker in dice.choices((2, 3), k=2):
        lost_at = time.time()
        healed.inject_fault(dice.choice((FaultAction.KILL, FaultAction.STOP)), f"broker-{broker}")
        wait_for_isrs(2, witness=1)
        restarted_at = time.time()
        healed.inject_fault(FaultAction.RESTART, f"broker-{broker}")
        wait_for_isrs(3, witness=1)
        outages.append((broker, lost_at, restarted_at, time.time()))
    source = ("-z", healed.zookeeper) if healed.zookeeper else ("--live-log",)
    result = run_command(ktui("events", "--since", "1h", "--json", "-b", healed.bootstrap_servers, *source))
    assert result.returncode == 0, result.stderr
    _, *events = map(json.loads, result.stdout.splitlines())

    def found(*kinds: str) -> list[tuple[int, float]]:
        dated = ((each, datetime.fromisoformat(each["at"]).timestamp()) for each in events)
        return [(each["broker"], at) for each, at in dated if each["kind"] in kinds and at > began]

    losses = found("broker-fenced")
    returns = found("broker-joined", "broker-restarted")
    if healed.zookeeper:  # A znode has only the last registration.
        outages = sorted({outage[0]: outage for outage in outages}.values(), key=lambda outage: outage[1])
        assert losses == []
    else:
        for (broker, lost_at, _, back_at), loss in zip(outages, losses, strict=True):
            assert loss[0] == broker
            assert lost_at <= loss[1] <= back_at
    for (broker, _, restarted_at, back_at), back in zip(outages, returns, strict=True):
        assert back[0] == broker
        assert restarted_at <= back[1] <= back_at
    assert next(each["kind"] for each in events if each.get("topic") == name) == "topic-created"
