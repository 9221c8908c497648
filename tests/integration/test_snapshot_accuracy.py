"""ktui's snapshot matches independent clients, on a healthy cluster and while brokers are down."""

from collections.abc import Iterator
from uuid import uuid4

import pytest

from ktui.adapters.cluster.health import PartitionClass, unhealthy_partitions
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.problems.controllers import check_controllers
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.support.clients.independent import (
    Librdkafka,
    ObservedCluster,
    ObservedPartition,
    PlainZooKeeper,
    quorum_leader,
    wait_until,
)
from tests.support.live import Live, is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.skips import skip_inapplicable

pytestmark = pytest.mark.dedicated_controllers

Partitions = dict[tuple[str, int], ObservedPartition]


@pytest.fixture
def topic(cluster: Sandbox) -> Iterator[str]:
    """Create a topic with six partitions, three replicas and a min ISR of 2."""
    name = f"truth-{uuid4().hex[:8]}"
    client = Librdkafka(cluster.bootstrap_servers)
    client.create(name, 6, 3, settings={"min.insync.replicas": "2"})
    yield name
    client.delete(name)


def partitions_of(snapshot: ClusterSnapshot) -> Partitions:
    return {
        (topic.name, p.index): ObservedPartition(p.leader, p.replicas, frozenset(p.isr))
        for topic in snapshot.topics
        for p in partitions(topic.table)
    }


def up(snapshot: ClusterSnapshot) -> set[int]:
    return {broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP}


def agrees(live: Live, seen: ObservedCluster) -> bool:
    mine = partitions_of(live.snapshot)
    return mine == dict(seen.partitions) and up(live.snapshot) == set(seen.brokers)


def wait_until_agreed(live: Live, cluster: Sandbox) -> None:
    client = Librdkafka(cluster.bootstrap_servers)
    wait_until(lambda: agrees(live, client.metadata()), 30, "the picture equals librdkafka's")


def classes(snapshot: ClusterSnapshot, name: str) -> dict[int, PartitionClass]:
    topic = snapshot.topics.get(name)
    if topic is None:
        return {}
    return dict(unhealthy_partitions(topic.table, topic.settings.min_isr))


@pytest.mark.both_kinds
def test_cluster_state_matches_what_librdkafka_reports_throughout_a_broker_outage(
    healed: Sandbox, topic: str
) -> None:
    with Live(target(healed.bootstrap_servers, zookeeper=healed.zookeeper)) as live:
        live.wait(is_fully_loaded)
        wait_until_agreed(live, healed)
        assert {broker.id for broker in live.snapshot.brokers} == {1, 2, 3}
        healed.inject_fault(FaultAction.KILL, "broker-2")
        live.wait(lambda s: s.broker(2).state is BrokerState.MISSING)  # type: ignore[union-attr]
        wait_until_agreed(live, healed)
        healed.inject_fault(FaultAction.RESTART, "broker-2")
        live.wait(lambda s: up(s) == {1, 2, 3}, 60)
        wait_until_agreed(live, healed)


@pytest.mark.both_kinds
@pytest.mark.parametrize("way", ["brokers", "zookeeper"])
def test_cluster_state_read_from_brokers_or_zookeeper_matches_what_librdkafka_reports(
    cluster: Sandbox, topic: str, way: str
) -> None:
    if way == "zookeeper" and cluster.zookeeper is None:
        skip_inapplicable("a KRaft cluster has no ZooKeeper")
    of = target(cluster.bootstrap_servers) if way == "brokers" else target(zookeeper=cluster.zookeeper)
    with Live(of) as live:
        snapshot = live.wait(is_fully_loaded)
        wait_until_agreed(live, cluster)
        assert snapshot.mode is (Mode.ZOOKEEPER if cluster.zookeeper else Mode.KRAFT)


@pytest.mark.extended
def test_partitions_are_reported_as_at_min_isr_and_then_under_min_isr_as_two_brokers_die(
    healed: Sandbox, topic: str
) -> None:
    client = Librdkafka(healed.bootstrap_servers)
    single = f"{topic}-single"
    client.create(single, assignment=[[3]])
    with Live(target(healed.bootstrap_servers, zookeeper=healed.zookeeper)) as live:
        live.wait(lambda s: is_fully_loaded(s) and not classes(s, topic) and s.topics.get(single) is not None)
        every = range(6)
        healed.inject_fault(FaultAction.KILL, "broker-3")
        live.wait(lambda s: classes(s, topic) == dict.fromkeys(every, PartitionClass.AT_MIN_ISR), 40)
        live.wait(lambda s: classes(s, single) == {0: PartitionClass.OFFLINE}, 40)
        snapshot = live.snapshot
        assert snapshot.topics.health.under_replicated >= 6
        assert all(snapshot.problem_since.get((topic, index)) is not None for index in every)
        healed.inject_fault(FaultAction.KILL, "broker-2")
        live.wait(lambda s: classes(s, topic) == dict.fromkeys(every, PartitionClass.UNDER_MIN_ISR), 40)
        healed.inject_fault(FaultAction.RESTART, "broker-2")
        healed.inject_fault(FaultAction.RESTART, "broker-3")
        live.wait(lambda s: not classes(s, topic) and not classes(s, single), 60)
        assert live.snapshot.topics.health.offline == 0
    client.delete(single)


@pytest.mark.extended
def test_partition_is_reported_as_under_replicated_if_its_isr_shrinks_but_stays_above_min_isr(
    healed: Sandbox,
) -> None:
    name = f"loose-{uuid4().hex[:8]}"
    client = Librdkafka(healed.bootstrap_servers)
    client.create(name, 2, 3, settings={"min.insync.replicas": "1"})
    with Live(target(healed.bootstrap_servers)) as live:
        live.wait(lambda s: is_fully_loaded(s) and s.topics.get(name) is not None)
        healed.inject_fault(FaultAction.KILL, "broker-1")
        live.wait(lambda s: classes(s, name) == dict.fromkeys(range(2), PartitionClass.UNDER_REPLICATED), 40)
        healed.inject_fault(FaultAction.RESTART, "broker-1")
        live.wait(lambda s: not classes(s, name), 60)
    client.delete(name)


@pytest.mark.kraft
def test_reported_controller_matches_the_quorum_leader_across_a_failover(healed: Sandbox) -> None:
    addresses = f"{healed.bootstrap_servers},{healed.bootstrap_controllers}"
    with Live(target(healed.bootstrap_servers)) as live:

        def agrees() -> bool:
            leader = quorum_leader(addresses)
            shown = live.snapshot.controller
            return shown is not None and (shown.id, shown.epoch) == (leader.id, leader.epoch)

        wait_until(agrees, SERVER_PATIENCE_S, "the leader of the quorum is shown")
        before = live.snapshot.controller
        assert before is not None
        healed.inject_fault(FaultAction.KILL, f"controller-{before.id}")
        live.wait(lambda s: s.controller is not None and s.controller.id != before.id)
        wait_until(agrees, SERVER_PATIENCE_S, "the new leader of the quorum is shown")
        assert live.snapshot.controller is not None
        assert live.snapshot.controller.source == "quorum"
        live.wait(
            lambda s: [one.subject.controller for one in check_controllers(s)] == [before.id],
            SERVER_PATIENCE_S,
        )


@pytest.mark.zookeeper
def test_reported_controller_matches_the_zookeeper_znode_across_a_failover(healed: Sandbox) -> None:
    ensemble = healed.zookeeper
    assert ensemble is not None
    with (
        PlainZooKeeper(ensemble) as plain,
        Live(target(healed.bootstrap_servers, zookeeper=ensemble)) as live,
    ):

        def agrees(snapshot: ClusterSnapshot) -> bool:
            held = snapshot.controller
            return held is not None and (held.id, held.epoch) == plain.controller()

        live.wait(agrees)
        before = live.snapshot.controller
        assert before is not None
        healed.inject_fault(FaultAction.KILL, f"broker-{before.id}")
        live.wait(lambda s: s.controller is not None and s.controller.id != before.id and agrees(s), 30)
        assert live.snapshot.controller is not None
        assert live.snapshot.controller.source == "zookeeper"


@pytest.mark.extended
@pytest.mark.kraft
def test_ktui_keeps_polling_the_brokers_after_all_controllers_are_killed(healed: Sandbox) -> None:
    with Live(target(healed.bootstrap_servers)) as live:
        first = live.wait(is_fully_loaded).controller
        assert first is not None
        others = [
            node
            for node in ("controller-101", "controller-102", "controller-103")
            if not node.endswith(str(first.id))
        ]
        for node in (*others, f"controller-{first.id}"):
            healed.inject_fault(FaultAction.KILL, node)
        live.wait(lambda s: s.controller is None and "no quorum leader" in (s.controller_reason or ""))
        live.wait(lambda s: up(s) == {1, 2, 3})
        before = live.feed.heard_at()
        wait_until(lambda: (live.feed.heard_at() or 0) > (before or 0), 10, "brokers go on answering")


def test_cluster_state_keeps_updating_from_the_other_brokers_while_one_broker_hangs(
    healed: Sandbox, topic: str
) -> None:
    with Live(target(healed.bootstrap_servers, zookeeper=healed.zookeeper)) as live:
        live.wait(is_fully_loaded)
        healed.inject_fault(FaultAction.HANG, "broker-1")
        live.wait(lambda s: s.broker(1).state is BrokerState.MISSING, 30)  # type: ignore[union-attr]
        assert {2, 3} <= up(live.snapshot)
        wait_until_agreed(live, healed)
        healed.inject_fault(FaultAction.RESUME, "broker-1")
        live.wait(lambda s: up(s) == {1, 2, 3} and not classes(s, topic), 60)
