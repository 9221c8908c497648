"""Inject random faults into real clusters, and act on every yes from `ktui broker may-stop`.

Set KTUI_TEST_SEED to try another sequence. The seed fixes the faults; the answers also depend on timing.
"""

import json
import random
import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import count, cycle
from pathlib import Path
from typing import Any, Final, NamedTuple

import pytest
from confluent_kafka import KafkaError, Message, Producer

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.errors import NodeFailedError
from ktui.adapters.sandbox.spec import FaultAction, NodeState, NodeStatus, Role
from tests.integration.fault_topologies import TOPOLOGIES
from tests.integration.real import Real
from tests.integration.safe_to_stop_command import ACCEPT_ALL, affected_partitions
from tests.support.clients import independent
from tests.support.clients.independent import Librdkafka, becomes_true, wait_until
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.seeds import chosen_seed

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(3_600)]

SEED: Final = chosen_seed()
VERDICTS: Final = 15
VERDICTS_PER_ROUND: Final = 3
SHAPES: Final = ((3, 2), (3, 3), (2, 1), (2, 2), (1, 1))
"""Replication factor and min ISR. Each round has one of these, plus a topic that needs only one of three replicas."""
EXIT_CODES: Final = {"yes": 0, "no": 1, "unknown": 2}


class Partition(NamedTuple):
    topic: str
    number: int
    replicas: tuple[int, ...]
    min_isr: int

    @property
    def name(self) -> str:
        return f"{self.topic}-{self.number}"


@pytest.mark.parametrize("topology", TOPOLOGIES)
def test_stopping_a_node_reported_as_safe_to_stop_causes_no_outage_under_random_faults(
    topology: str, tmp_path: Path, report: Report, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(independent, "is_on_zookeeper", topology == "zookeeper")
    sandbox = new_sandbox(replace(TOPOLOGIES[topology], data_dir=tmp_path / "cluster"), has_faults=True)
    answers: Counter[str] = Counter()
    try:
        plans = fault_plans(random.Random(f"{SEED} {topology}"), sandbox.up().nodes)
        for number, faults in zip(count(), cycle(plans)):
            if number >= len(plans) and answers.total() >= VERDICTS:
                break
            chance = random.Random(f"{SEED} {topology} {number}")
            real = Real.of(sandbox, tmp_path / f"state-{number}")
            partitions = create_topics(real, chance, f"round{number}")
            for action, name in faults:
                sandbox.inject_fault(action, name)
            print(f"round {number}: {[f'{action} {name}' for action, name in faults]}")  # noqa: T201
            answers.update(check_and_stop(real, chance, partitions))
            heal(sandbox)
    finally:
        discard(sandbox)
    counts = ", ".join(f"{answers[answer]} {answer}" for answer in EXIT_CODES)
    report(f"may-stop under random faults, {topology}, seed {SEED}", counts)
    assert answers["yes"] > 0
    assert answers["no"] > 0


def fault_plans(chance: random.Random, nodes: Sequence[NodeStatus]) -> list[list[tuple[FaultAction, str]]]:
    """Return the faults of each round: none, each role killed and hung, and two rounds with two faults."""
    control = [node.name for node in nodes if node.role is not Role.BROKER or node.controller_port]
    brokers = [node.name for node in nodes if node.name not in control]
    actions = (FaultAction.KILL, FaultAction.HANG)
    plans = [[(action, chance.choice(names))] for action in actions for names in (brokers, control)]
    pools = (control if len(control) > 1 else brokers, [node.name for node in nodes])
    plans += [[(chance.choice(actions), name) for name in chance.sample(names, 2)] for names in pools]
    plans.append([])
    chance.shuffle(plans)
    return plans


def create_topics(real: Real, chance: random.Random, prefix: str) -> list[Partition]:
    partitions: list[Partition] = []
    # The metadata can briefly lack brokers whose sessions expired while ZooKeeper was hung.
    brokers = sorted(node.id for node in running(real.cluster, Role.BROKER))
    for suffix, (factor, min_isr) in (("lenient", (3, 1)), ("random", chance.choice(SHAPES))):
        topic = f"{prefix}.{suffix}"
        assignment = [chance.sample(brokers, factor) for _ in range(2)]
        real.client.create(topic, assignment=assignment, settings={"min.insync.replicas": str(min_isr)})
        partitions += [Partition(topic, index, tuple(ids), min_isr) for index, ids in enumerate(assignment)]
    return partitions


def check_and_stop(real: Real, chance: random.Random, partitions: Sequence[Partition]) -> Iterator[str]:
    """Yield the stop verdicts of a few running nodes. A node that is safe to stop stays down for the round."""
    candidates = running(real.cluster, Role.BROKER, Role.CONTROLLER)
    chance.shuffle(candidates)
    zookeeper = real.cluster.zookeeper
    options = [(), ("-z", zookeeper)] if zookeeper else [()]
    chance.shuffle(options)
    for node, extra in zip(candidates[:VERDICTS_PER_ROUND], cycle(options)):
        action = chance.choice((FaultAction.STOP, FaultAction.KILL))
        ran = real.ktui("broker", "may-stop", str(node.id), "--json", *ACCEPT_ALL, *extra)
        verdict = json.loads(ran.stdout)["nodes"][0] if ran.stdout else {"answer": "unknown"}
        print(f"  {node.name} {extra[:1]}: {verdict} {ran.stderr}")  # noqa: T201
        assert ran.returncode == EXIT_CODES[verdict["answer"]], ran.stderr
        if verdict["answer"] == "yes":
            assert set(verdict["preconditions"].values()) == {"verified"}
            real.cluster.inject_fault(action, node.name)
            check_cluster_works(real.cluster, node, verdict, partitions)
        yield verdict["answer"]


def check_cluster_works(
    sandbox: Sandbox, stopped: NodeStatus, verdict: Mapping[str, Any], partitions: Sequence[Partition]
) -> None:
    """Check topic creation and acks=all writes, except where a warning or an earlier fault explains a failure."""
    live = running(sandbox, Role.BROKER)
    ids = {node.id for node in live}
    servers = ",".join(f"{node.host}:{node.port}" for node in live)
    warned = affected_partitions(verdict, "offline", "refuses-writes")
    writable = [
        each
        for each in partitions
        if each.name not in warned
        and (stopped.id in each.replicas or len(ids.intersection(each.replicas)) >= each.min_isr)
    ]
    assert writable
    assert not unwritable(servers, writable), f"after the stop of {stopped.name}"
    topic = f"{partitions[0].topic}.after-{stopped.name}"
    Librdkafka(servers).create(topic, assignment=[[min(ids)]])
    assert not unwritable(servers, [Partition(topic, 0, (min(ids),), 1)])


def unwritable(servers: str, partitions: Collection[Partition]) -> set[str]:
    """Return the partitions that accept no acks=all write, however long the failover takes."""
    settings = {"acks": "all", "message.timeout.ms": 5_000, "topic.metadata.refresh.interval.ms": 500}
    left = {each.name: each for each in partitions}

    def note(error: KafkaError | None, message: Message) -> None:
        if error is None:
            left.pop(f"{message.topic()}-{message.partition()}", None)

    def write() -> bool:
        producer = Producer({"bootstrap.servers": servers, "log_level": 0, **settings})
        for each in list(left.values()):
            producer.produce(each.topic, b"x", partition=each.number, on_delivery=note)
        producer.flush(SERVER_PATIENCE_S)
        return not left

    becomes_true(write, SERVER_PATIENCE_S)
    return set(left)


def running(sandbox: Sandbox, *roles: Role) -> list[NodeStatus]:
    return [node for node in sandbox.status().nodes if node.role in roles and node.state is NodeState.RUNNING]


def heal(sandbox: Sandbox) -> None:
    """Bring every node back, wait for full ISRs, and delete the round's topics."""
    until = time.monotonic() + SERVER_PATIENCE_S
    while True:
        try:
            sandbox.up()
            break
        except NodeFailedError:  # a broker exits while its previous ZooKeeper session is still alive
            if time.monotonic() > until:
                raise
    client = Librdkafka(sandbox.bootstrap_servers)

    def is_in_sync() -> bool:
        if len(client.brokers()) < sandbox.status().broker_count:
            return False
        seen = client.metadata().partitions.values()
        return all(each.leader >= 0 and each.isr == set(each.replicas) for each in seen)

    wait_until(is_in_sync, 2 * SERVER_PATIENCE_S, "every replica is in sync again")
    for topic in client.metadata().topics:
        client.delete(topic)
