"""An unclean election that really loses records, as each source reports it."""

from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import ElectionType, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import Partition, partition_at
from ktui.adapters.events.kinds import LEADER_KINDS
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from ktui.tui.cells.partition_cells import BrokerStates, describe_cause
from tests.integration.real import Real
from tests.integration.watching import row
from tests.support.live import Live, is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S
from tests.tui.views.topics.page.sample_history import history

pytestmark = [pytest.mark.integration, pytest.mark.extended]

LOSSY: Final = "elected-uncleanly"
SAFE: Final = "elected-cleanly"
"""With min.insync.replicas=2, broker 3 stays eligible on KRaft and is elected from outside the ISR without loss."""


def partition_of(snapshot: ClusterSnapshot, name: str) -> Partition | None:
    topic = snapshot.topics.get(name)
    return None if topic is None else partition_at(topic.table, 0)


def wait_for_isr(consoles: list[Live], *isr: int) -> None:
    def has_isr(snapshot: ClusterSnapshot) -> bool:
        partitions = (partition_of(snapshot, name) for name in (LOSSY, SAFE))
        return all(one is not None and sorted(one.isr) == list(isr) for one in partitions)

    for console in consoles:
        console.wait(has_isr, SERVER_PATIENCE_S)


def needs_broker_2(snapshot: ClusterSnapshot) -> bool:
    topic = snapshot.topics.get(LOSSY)
    partition = partition_of(snapshot, LOSSY)
    if topic is None or partition is None:
        return False
    why = describe_cause(partition, topic.class_of(partition), BrokerStates.from_snapshot(snapshot), LOSSY)
    return why == "needs broker 2; 3 is up but out of sync"


def assert_reports_the_election(console: Live) -> None:
    problems = console.feed.cluster_state.problems.counted_problems
    assert [row(one) for one in problems if "unclean" in one.key] == [f"red unclean-election:{LOSSY}"]
    rows = history(console.timeline, LOSSY)
    elections = [
        (entry.kind, cause) for entry, cause in rows if entry.kind in LEADER_KINDS and entry.after == 3
    ]
    assert elections == [("unclean-election", "")]
    times = [entry.at for entry, _ in rows]
    assert times == sorted(times, reverse=True)


def test_unclean_election_is_reported_with_every_metadata_source(healed: Sandbox, tmp_path: Path) -> None:
    real = Real.of(healed, tmp_path)
    polled = target(healed.bootstrap_servers)
    pushed = replace(polled, zookeeper=healed.zookeeper, live_log=not healed.zookeeper)
    for name, min_isr in ((LOSSY, "1"), (SAFE, "2")):
        real.client.create(name, assignment=[[2, 3]], settings={"min.insync.replicas": min_isr})
    with ExitStack() as stack:
        consoles = [stack.enter_context(Live(each)) for each in (polled, pushed)]
        for console in consoles:
            console.wait(is_fully_loaded)
        wait_for_isr(consoles, 2, 3)
        real.produce(LOSSY, 10)
        healed.inject_fault(FaultAction.STOP, "broker-3")
        wait_for_isr(consoles, 2)
        real.produce(LOSSY, 30)
        assert real.bounds(LOSSY) == (0, 40)
        healed.inject_fault(FaultAction.KILL, "broker-2")
        for console in consoles:
            console.wait(lambda snapshot: snapshot.topics.health.offline >= 2, SERVER_PATIENCE_S)
        healed.inject_fault(FaultAction.RESTART, "broker-3")
        consoles.append(stack.enter_context(Live(polled)))  # has not seen the last ISR
        for console in consoles:
            console.wait(needs_broker_2, SERVER_PATIENCE_S)

        admin = AdminClient({"bootstrap.servers": healed.bootstrap_servers, "log_level": 0})
        admin.elect_leaders(ElectionType.UNCLEAN, [TopicPartition(LOSSY, 0)]).result(SERVER_PATIENCE_S)
        for console in consoles:
            console.wait(lambda snapshot: LOSSY in snapshot.unclean_elections, SERVER_PATIENCE_S)
        healed.inject_fault(FaultAction.RESTART, "broker-2")
        wait_for_isr(consoles, 2, 3)
        assert real.bounds(LOSSY) == (0, 10)
        for console in consoles:
            assert_reports_the_election(console)

        for name in (LOSSY, SAFE):
            real.client.delete(name)
        for console in consoles:
            console.wait(lambda snapshot: not snapshot.unclean_elections, SERVER_PATIENCE_S)
