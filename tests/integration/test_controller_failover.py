"""Commands succeed right after the controller dies, in KRaft and ZooKeeper mode."""

from collections.abc import Callable
from pathlib import Path
from typing import Final, NamedTuple
from uuid import uuid4

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.real import WITHIN_S, Real
from tests.support.clients.independent import Librdkafka, PlainZooKeeper, quorum_leader, wait_until

pytestmark = [pytest.mark.integration, pytest.mark.extended]


class Case(NamedTuple):
    """A command, with NAME for its topic, and the result that an independent client must see."""

    words: str
    is_done: Callable[[Librdkafka, str], object]


CASES: Final = {
    "create": Case(
        "topic create NAME-2 --partitions 3 --replication-factor 2",
        lambda client, name: len(client.topic(f"{name}-2")) == 3,
    ),
    "delete": Case("topic delete NAME --confirm NAME", lambda client, name: not client.topic(name)),
    "add partitions": Case(
        "topic alter NAME --partitions 4", lambda client, name: len(client.topic(name)) == 4
    ),
    "alter settings": Case(
        "config set --topic NAME retention.ms=7200000",
        lambda client, name: client.settings(name) == {"retention.ms": "7200000"},
    ),
    "elect": Case(
        "partition elect NAME",
        lambda client, name: client.topic(name)[0].leader == client.topic(name)[0].replicas[0],
    ),
}


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_admin_commands_succeed_right_after_the_active_controller_is_killed(
    healed: Sandbox, tmp_path: Path, case: Case
) -> None:
    real = Real.of(healed, tmp_path)
    name = f"moving-{uuid4().hex[:6]}"
    controller = controller_of(healed)
    leader, preferred = [broker for broker in (1, 2, 3) if controller != f"broker-{broker}"][:2]
    real.client.create(name, assignment=[[leader, preferred]])
    real.done("partition", "reassign", "--move", f"{name}:0={preferred}:{leader}", "--execute")
    wait_until(lambda: real.client.topic(name)[0].replicas == (preferred, leader), WITHIN_S, "it is told")
    assert real.client.topic(name)[0].leader == leader

    healed.inject_fault(FaultAction.KILL, controller)
    # A ZooKeeper session lasts 18 seconds, which is longer than ktui's default timeout.
    real.done(*case.words.replace("NAME", name).split(), *(("--timeout", "60") if healed.zookeeper else ()))
    # A client that knew the old controller would keep waiting for it.
    witness = Librdkafka(healed.bootstrap_servers)
    wait_until(lambda: case.is_done(witness, name), WITHIN_S, "a witness sees it")
    assert [line.get("outcome") for line in real.audit()[-2:]] == [None, "done"]
    for left in (name, f"{name}-2"):
        witness.delete(left)


def controller_of(cluster: Sandbox) -> str:
    """Return the name of the active controller's node."""
    if cluster.zookeeper is None:
        return (
            f"controller-{quorum_leader(f'{cluster.bootstrap_servers},{cluster.bootstrap_controllers}').id}"
        )
    with PlainZooKeeper(cluster.zookeeper) as plain:
        held = plain.controller()
    assert held is not None
    return f"broker-{held[0]}"
