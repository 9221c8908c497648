"""During an outage, ktui's advice brings back every acknowledged record, and its plans refuse what would not."""

import json
import logging
import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from uuid import uuid4

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.conftest import heal
from tests.integration.real import NO_LIMIT, Real
from tests.support.clients.independent import Librdkafka, ObservedPartition, wait_until
from tests.support.clients.ledger import RECORD_BYTES, Ledger
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.skips import skip_inapplicable

pytestmark = [pytest.mark.integration, pytest.mark.extended]

MIN_ISR = "min.insync.replicas"
UNCLEAN = "unclean.leader.election.enable"
GUARD_EXIT = 3


class Outage:
    """A topic with one partition, and an operator who starts a node only when ktui says so."""

    def __init__(self, real: Real) -> None:
        self.real = real
        self.topic = f"outage-{uuid4().hex[:8]}"
        self.down: set[str] = set()
        self._ledger = Ledger(real.cluster.bootstrap_servers)

    @property
    def partition(self) -> ObservedPartition:
        return self.real.client.topic(self.topic)[0]

    def create(self, replicas: list[int], min_isr: int, *, is_unclean: bool = False) -> None:
        settings = {MIN_ISR: str(min_isr), UNCLEAN: str(is_unclean).lower()}
        self.real.client.create(self.topic, assignment=[replicas], settings=settings)
        self.write()

    def write(self) -> None:
        self._ledger.fill(self.topic, 0, 20 * RECORD_BYTES)
        assert not self._ledger.failures

    def lose_broker(self, broker: int, fault: FaultAction = FaultAction.KILL) -> None:
        self.lose(f"broker-{broker}", fault)
        wait_until(
            lambda: (
                broker not in self.real.client.brokers()
                and (self.partition.leader < 0 or broker not in self.partition.isr)
            ),
            SERVER_PATIENCE_S,
            f"the controller drops broker {broker}",
        )

    def lose(self, node: str, fault: FaultAction = FaultAction.KILL) -> None:
        self.real.cluster.inject_fault(fault, node)
        self.down.add(node)

    def eligible(self) -> set[int]:
        described = self.real.ktui("topic", "describe", self.topic, "--json").stdout
        (listed,) = re.findall(r'"eligible_leaders":\s*(\[[^]]*\])', described)
        return set(json.loads(listed))

    def run_review_commands(self) -> None:
        for finding in json.loads(self.real.ktui("topic", "review", self.topic, "--json").stdout)["findings"]:
            if finding["command"] and finding["kind"] == "no-spare-replica":
                self._run(finding["command"])

    def recover(self) -> list[str]:
        """Follow the advice until the partition is in sync, check the records, and return the nodes' start order."""
        started: list[str] = []

        def follow_next_step() -> bool:
            for node in self._advised_nodes():
                self.real.cluster.inject_fault(FaultAction.RESTART, node)
                self.down.remove(node)
                started.append(node)
            return not self.down

        wait_until(follow_next_step, 2 * SERVER_PATIENCE_S, "the advice has started every node")
        wait_until(
            lambda: self.partition.leader >= 0 and self.partition.isr == set(self.partition.replicas),
            SERVER_PATIENCE_S,
            "the partition is in sync",
        )
        with self._ledger.consuming(self.topic, [self.topic]) as consumed:
            pass
        assert self._ledger.missing_from(consumed) == []
        self.write()
        return started

    def _advised_nodes(self) -> list[str]:
        """Run each command that `ktui status` prints, and return the stopped nodes that its first step names."""
        zookeeper = self.real.cluster.zookeeper
        text = self.real.ktui("status", "--all", *(("-z", zookeeper) if zookeeper else ())).stdout
        logging.getLogger(__name__).warning(text)  # A failed test shows the advice that it followed.
        for command in re.findall(r"ktui partition (?:elect|reassign) .*(?= --bootstrap-server)", text):
            self._run(command)
        step = re.search(r"^Next: (.*?)(?:, then|$)", text, re.MULTILINE) or re.search(
            r"  ((?:start|check) .*)", text
        )
        words = re.findall(r"\w+", step[1].lower()) if step else []
        numbers = set(filter(str.isdecimal, words))
        return [
            node
            for node in sorted(self.down)
            for role, _, number in [node.partition("-")]
            if {role, f"{role}s"} & {*words} and (not numbers or number in numbers)
        ]

    def _run(self, command: str) -> None:
        words = shlex.split(re.sub(r" (-b|--bootstrap-server) \S+", "", command))[1:]
        self.run_unblocked(*words, *(NO_LIMIT if "reassign" in words else ()))

    def run_unblocked(self, *words: str) -> None:
        """Run a command that no guard may object to. A dry run exits 0 even if one does."""
        ran = self.real.ktui(*words)
        assert (ran.returncode, "would be blocked" in ran.stderr) == (0, False), ran.stderr


@pytest.fixture(scope="module", params=[pytest.param(mode, id=mode.value) for mode in SandboxMode])
def sandbox(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sandbox]:
    """Provide a cluster of its own, because Kafka does not fully recover from an erased ELR."""
    with running_sandbox(
        SandboxSpec(request.param, tmp_path_factory.mktemp("outages"), controllers=1), has_faults=True
    ) as made:
        # Its note suggests a third replica, which needs all brokers.
        Librdkafka(made.bootstrap_servers).create("single", assignment=[[1]], settings={MIN_ISR: "2"})
        yield made


@pytest.fixture
def outage(sandbox: Sandbox, tmp_path: Path) -> Iterator[Outage]:
    made = Outage(Real.of(sandbox, tmp_path))
    yield made
    sandbox.up()
    if made.real.client.topic(made.topic):
        made.real.client.delete(made.topic)
    heal(sandbox)


@pytest.fixture
def with_elr(sandbox: Sandbox) -> None:
    if sandbox.zookeeper:
        skip_inapplicable("only KRaft has eligible leader replicas")


def test_advice_recovers_a_topic_that_needs_all_its_replicas(outage: Outage) -> None:
    outage.create([1, 2, 3], min_isr=3)
    outage.lose_broker(3, FaultAction.STOP)
    outage.run_review_commands()
    if not outage.real.cluster.zookeeper:
        assert outage.eligible() == {3}
        plan = outage.real.ktui("config", "set", "--topic", outage.topic, f"{MIN_ISR}=2", "--dry-run")
        assert plan.returncode == 0
        assert f"{outage.topic}-0 on broker 3" in plan.stdout + plan.stderr
    assert outage.recover() == ["broker-3"]
    outage.run_review_commands()
    outage.real.client.wait_for_settings(outage.topic, {MIN_ISR: "2", UNCLEAN: "false"})
    assert "--topic single --replication-factor 3" in outage.real.ktui("status", "--all").stdout


def test_advice_starts_the_stale_replica_last_if_unclean_elections_are_enabled(outage: Outage) -> None:
    outage.create([2, 3], min_isr=1, is_unclean=True)
    outage.lose_broker(2)
    outage.write()
    outage.lose_broker(3)
    assert outage.recover() == ["broker-3", "broker-2"]


def test_advice_restores_the_control_plane_before_a_broker(outage: Outage) -> None:
    outage.create([3, 2, 1], min_isr=2)
    outage.lose_broker(3)
    outage.write()
    (control,) = (node.name for node in outage.real.cluster.status().nodes if "broker" not in node.name)
    outage.lose(control)
    assert outage.recover() == [control, "broker-3"]


@pytest.mark.usefixtures("with_elr")
def test_min_isr_is_not_changed_while_an_offline_partition_needs_its_elr(outage: Outage) -> None:
    real = outage.real
    topic = ("--topic", outage.topic)
    outage.create([2, 3], min_isr=2)
    outage.lose_broker(3, FaultAction.STOP)
    outage.run_review_commands()
    outage.lose_broker(2)
    for words in (
        ("set", *topic, f"{MIN_ISR}=1"),
        ("set", *topic, "--topic", "single", f"{MIN_ISR}=1"),
        ("delete", *topic, MIN_ISR),
        ("set", "--broker-defaults", f"{MIN_ISR}=2"),
    ):
        assert "start brokers 2 and 3" in real.refused(GUARD_EXIT, "config", *words)
        outage.run_unblocked("config", *words, "--ignore-elr", "--dry-run")
    real.done("config", "set", *topic, f"{MIN_ISR}=2")  # The controller writes nothing for the same override.
    assert outage.eligible() == {2, 3}
    for words in (("broker", "unregister", "3"), ("config", "set", *topic, f"{UNCLEAN}=true")):
        plan = real.ktui(*words, "--dry-run")
        assert f"{outage.topic}-0" in plan.stdout + plan.stderr
    outage.recover()


@pytest.mark.usefixtures("with_elr")
def test_advice_recovers_a_partition_whose_eligible_replicas_all_crashed(outage: Outage) -> None:
    outage.create([2, 3], min_isr=2)
    outage.lose_broker(2)
    outage.lose_broker(3)
    outage.recover()


@pytest.mark.usefixtures("with_elr")
def test_reassignment_is_not_cancelled_while_that_would_elect_a_stale_replica(outage: Outage) -> None:
    real = outage.real
    outage.create([2, 3], min_isr=1, is_unclean=True)
    outage.lose_broker(2, FaultAction.STOP)
    outage.write()
    # This waits for broker 2, so it is still running when broker 3 stops.
    real.done("partition", "reassign", "--move", f"{outage.topic}:0=2", "--no-wait", "--execute")
    outage.lose_broker(3, FaultAction.STOP)
    assert f"{outage.topic}-0" in real.refused(GUARD_EXIT, "partition", "cancel", "--all")
    outage.run_unblocked("partition", "cancel", "--all", "--allow-unclean", "--dry-run")
    assert outage.recover() == ["broker-3", "broker-2"]


def test_only_in_sync_replica_is_not_dropped_with_its_reassignment(outage: Outage) -> None:
    real = outage.real
    move = ("partition", "reassign", "--no-wait", "--execute", *NO_LIMIT, "--move")
    if not real.cluster.zookeeper:
        skip_inapplicable("a KRaft controller refuses this by itself")
    outage.create([2, 3], min_isr=1)
    outage.lose_broker(2, FaultAction.STOP)
    real.done(*move, f"{outage.topic}:0=1:2")  # This waits for broker 2.
    wait_until(lambda: 1 in outage.partition.isr, SERVER_PATIENCE_S, "the new replica is in sync")
    outage.lose_broker(3, FaultAction.STOP)
    outage.write()
    for words in (("partition", "cancel", "--all"), (*move, f"{outage.topic}:0=2:3")):
        assert "--allow-unclean" in real.refused(GUARD_EXIT, *words)
    outage.recover()


@pytest.mark.usefixtures("with_elr")
def test_last_eligible_leader_is_not_unregistered_by_its_id_alone(outage: Outage) -> None:
    outage.create([2, 3], min_isr=1)
    outage.lose_broker(2, FaultAction.STOP)
    outage.write()
    outage.lose_broker(3, FaultAction.STOP)
    assert outage.eligible() == {3}
    harm = refused_harm(outage.real, "broker", "unregister", "3", "--confirm", "3")
    assert f"{outage.topic}-0" in harm
    assert "3 and lose eligible leader" in harm
    assert "risk:" not in outage.real.ktui("broker", "unregister", "2", "--dry-run").stderr
    outage.recover()


def refused_harm(real: Real, *words: str) -> str:
    ran = real.ktui(*words)
    assert ran.returncode == GUARD_EXIT, ran.stderr
    return ran.stderr.partition("risk:")[2]


def test_cancellation_that_stops_writes_needs_the_topic_name(outage: Outage) -> None:
    real = outage.real
    if not real.cluster.zookeeper:
        skip_inapplicable("a KRaft controller completes the reassignment without the stopped broker")
    outage.create([2, 3], min_isr=2)
    outage.lose_broker(2, FaultAction.STOP)
    # This waits for broker 2.
    real.done("partition", "reassign", "--move", f"{outage.topic}:0=1:2", "--no-wait", "--execute", *NO_LIMIT)
    wait_until(lambda: 1 in outage.partition.isr, SERVER_PATIENCE_S, "the new replica is in sync")
    outage.write()
    assert "acks=all will fail" in refused_harm(real, "partition", "cancel", outage.topic)
    real.done("partition", "cancel", outage.topic, "--confirm", outage.topic)
    wait_until(lambda: outage.partition.isr == {3}, SERVER_PATIENCE_S, "the partition is under min ISR")
    outage.recover()


def test_offline_partition_gets_an_empty_leader_only_after_a_confirmation(outage: Outage) -> None:
    real = outage.real
    outage.create([2], min_isr=1, is_unclean=True)
    outage.lose_broker(2, FaultAction.STOP)
    move = ("partition", "reassign", "--move", f"{outage.topic}:0=1", "--no-wait", "--execute", *NO_LIMIT)
    assert "loses all records" in refused_harm(real, *move, "--confirm", outage.topic)
    real.done(*move, "--confirm", f"{outage.topic} and elect empty replicas")
    # Any broker's start makes the controller look for leaders. KRaft also does that every five minutes.
    outage.lose_broker(3, FaultAction.STOP)
    real.cluster.inject_fault(FaultAction.RESTART, "broker-3")
    wait_until(lambda: outage.partition.leader == 1, SERVER_PATIENCE_S, "the empty replica leads")
    wait_until(lambda: real.bounds(outage.topic) == (0, 0), SERVER_PATIENCE_S, "the records are gone")
