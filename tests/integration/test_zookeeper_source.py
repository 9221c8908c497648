"""The ZooKeeper source on a real ZooKeeper, compared with independent clients."""

import asyncio
import contextlib
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable, Sequence
from uuid import uuid4

import pytest
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterEvent,
    ConfigsChanged,
    ControllerChanged,
    Gap,
    SourceState,
    TopicsReplaced,
    TopicState,
)
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from ktui.adapters.zookeeper.cluster_lookup import look_up_cluster
from ktui.adapters.zookeeper.connection.ensemble import Ensemble, parse_ensemble
from ktui.adapters.zookeeper.source import ZooKeeperSource
from tests.support.clients.independent import Librdkafka, ObservedPartition, PlainZooKeeper, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import ktui

pytestmark = pytest.mark.zookeeper

ZOOKEEPER = "zookeeper-1"
RUN_AND_LOSE_ZOOKEEPER = """
import asyncio, sys, time
from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
from ktui.adapters.zookeeper.source import ZooKeeperSource

async def main():
    told = asyncio.Event()
    run = asyncio.create_task(ZooKeeperSource(parse_ensemble(sys.argv[1], "-z")).run(lambda events: told.set()))
    await told.wait()
    print("told", flush=True)
    await asyncio.to_thread(sys.stdin.readline)
    run.cancel()
    await asyncio.gather(run, return_exceptions=True)

asyncio.run(main())
"""


class ObservedSource:
    """A running source and the cluster state that its events describe."""

    def __init__(self, source: ZooKeeperSource) -> None:
        self.source = source
        self.topics: dict[str, TopicState] = {}
        self.brokers: frozenset[int] = frozenset()
        self.controller: tuple[int, int | None] | None = None
        self.faults: dict[str, SourceState] = {}
        self.configs: list[ConfigsChanged] = []
        self.gaps = 0
        self.is_complete = False

    def sink(self, events: Sequence[ClusterEvent]) -> None:
        for event in events:
            self._take(event)

    def _take(self, event: ClusterEvent) -> None:
        match event:
            case TopicsReplaced(topics=topics, removed=removed, is_complete=is_complete):
                self.is_complete |= is_complete
                self.topics.update({topic.name: topic for topic in topics})
                for name in removed:
                    self.topics.pop(name, None)
            case BrokersChanged(brokers=brokers):
                self.brokers = frozenset(broker.id for broker in brokers)
            case ControllerChanged(controller=controller):
                self.controller = (controller.id, controller.epoch) if controller else None
            case ConfigsChanged():
                self.configs.append(event)
            case SourceState(what=what, reason=reason):
                self.faults.pop(what, None)
                if reason is not None:
                    self.faults[what] = event
            case Gap():
                self.gaps += 1
            case _:
                pass

    @property
    def partitions(self) -> dict[tuple[str, int], ObservedPartition]:
        return {
            (name, row.index): ObservedPartition(row.leader, row.replicas, frozenset(row.isr))
            for name, topic in self.topics.items()
            for row in partitions(topic.table)
        }

    async def until(self, fact: Callable[[], object]) -> None:
        """Wait until the condition holds."""
        until = time.monotonic() + SERVER_PATIENCE_S
        while not fact():
            assert time.monotonic() < until, f"faults {self.faults}, controller {self.controller}"
            await asyncio.sleep(0.02)


@pytest.fixture
def ensemble(healed: Sandbox) -> Ensemble:
    return parse_ensemble(str(healed.zookeeper), "-z")


@pytest.fixture
async def loaded_source(ensemble: Ensemble) -> AsyncIterator[ObservedSource]:
    """Yield a source that has loaded the whole cluster."""
    observed = ObservedSource(ZooKeeperSource(ensemble))
    run = asyncio.create_task(observed.source.run(observed.sink))
    await observed.until(lambda: observed.is_complete and observed.brokers and observed.controller)
    yield observed
    run.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await run


def create_as_soon_as_possible(cluster: Sandbox, name: str) -> Librdkafka:
    """Create a topic, retrying while the brokers reconnect to ZooKeeper."""
    created: list[Librdkafka] = []

    def tries() -> bool:
        client = Librdkafka(cluster.bootstrap_servers)
        with contextlib.suppress(KafkaException):
            client.create(name, 1, 1)
            created.append(client)
        return bool(created)

    wait_until(tries, 60, "a topic can be created again")
    return created[0]


async def test_cluster_lookup_returns_the_cluster_id_and_brokers_from_znodes(
    healed: Sandbox, ensemble: Ensemble
) -> None:
    found = await look_up_cluster(ensemble)
    assert ",".join(map(str, found.brokers)) == healed.bootstrap_servers
    assert found.cluster_id


async def test_partition_states_read_from_znodes_match_those_that_librdkafka_reports(
    healed: Sandbox, loaded_source: ObservedSource
) -> None:
    client = Librdkafka(healed.bootstrap_servers)
    name = f"states-{uuid4().hex[:8]}"
    settings = {"min.insync.replicas": "2"}
    await asyncio.to_thread(client.create, name, 12, 3, settings=settings)
    await loaded_source.until(lambda: loaded_source.partitions == dict(client.metadata().partitions))
    assert loaded_source.brokers == client.brokers()
    entry = ConfigEntry("retention.ms", "60000", incremental_operation=AlterConfigOpType.SET)
    admin = AdminClient({"bootstrap.servers": healed.bootstrap_servers, "log_level": 0})
    resource = ConfigResource(ResourceType.TOPIC, name, incremental_configs=[entry])
    await asyncio.to_thread(admin.incremental_alter_configs([resource])[resource].result)
    await loaded_source.until(lambda: loaded_source.configs)
    changes = [(event.resource_name, event.changes) for event in loaded_source.configs]
    assert changes == [(name, {"retention.ms": "60000"})]
    assert loaded_source.topics[name].id is not None
    await asyncio.to_thread(client.delete, name)
    await loaded_source.until(lambda: name not in loaded_source.topics)
    assert loaded_source.faults == {}


@pytest.mark.extended
async def test_controller_and_brokers_match_the_znodes_across_a_controller_failover(
    healed: Sandbox, loaded_source: ObservedSource
) -> None:
    client = Librdkafka(healed.bootstrap_servers)
    name = f"kill-{uuid4().hex[:8]}"
    doomed = f"{name}-doomed"
    await asyncio.to_thread(client.create, name, 6, 3)
    await asyncio.to_thread(client.create, doomed, 2, 3)
    with PlainZooKeeper(str(healed.zookeeper)) as plain:
        before = plain.controller()
        assert before is not None
        assert loaded_source.controller == before
        assert loaded_source.brokers == plain.brokers()
        await asyncio.to_thread(healed.inject_fault, FaultAction.KILL, f"broker-{before[0]}")
        await loaded_source.until(lambda: (plain.controller() or before)[1] > before[1])
        await loaded_source.until(lambda: loaded_source.controller == plain.controller())
        await loaded_source.until(lambda: loaded_source.brokers == plain.brokers())
        assert before[0] not in loaded_source.brokers

    def agrees_with_replicas(in_sync: int) -> bool:
        isr = {len(row.isr) for (topic, _), row in loaded_source.partitions.items() if topic == name}
        seen = client.metadata().partitions
        return isr == {in_sync} and dict(seen).items() <= loaded_source.partitions.items()

    await loaded_source.until(lambda: agrees_with_replicas(2))
    await asyncio.to_thread(client.delete, doomed)
    await loaded_source.until(lambda: loaded_source.topics[doomed].is_deleting)
    assert await loaded_source.source.pending_deletions() == [doomed]
    described = await asyncio.to_thread(
        subprocess.run,
        [*ktui("-z", str(healed.zookeeper)), "topic", "describe", doomed],
        capture_output=True,
        text=True,
        check=False,
    )
    assert f"deletion queued: broker {before[0]} is down" in described.stdout
    await asyncio.to_thread(healed.inject_fault, FaultAction.RESTART, f"broker-{before[0]}")
    await loaded_source.until(lambda: doomed not in loaded_source.topics)
    await loaded_source.until(lambda: before[0] in loaded_source.brokers)
    await loaded_source.until(lambda: agrees_with_replicas(3))
    await asyncio.to_thread(client.delete, name)


@pytest.mark.extended
async def test_last_known_topics_and_brokers_are_kept_while_zookeeper_hangs(
    healed: Sandbox, loaded_source: ObservedSource
) -> None:
    before = (loaded_source.topics, loaded_source.brokers, loaded_source.controller)
    healed.inject_fault(FaultAction.HANG, ZOOKEEPER)
    try:
        await loaded_source.until(lambda: "connection" in loaded_source.faults)
        assert loaded_source.faults["connection"].blocks
        assert (loaded_source.topics, loaded_source.brokers, loaded_source.controller) == before
    finally:
        healed.inject_fault(FaultAction.RESUME, ZOOKEEPER)
    await loaded_source.until(lambda: not loaded_source.faults)


async def test_new_topic_is_detected_after_zookeeper_restarts(
    healed: Sandbox, loaded_source: ObservedSource
) -> None:
    await asyncio.to_thread(healed.inject_fault, FaultAction.KILL, ZOOKEEPER)
    await loaded_source.until(lambda: "connection" in loaded_source.faults)
    await asyncio.to_thread(healed.inject_fault, FaultAction.RESTART, ZOOKEEPER)
    await loaded_source.until(lambda: not loaded_source.faults)
    name = f"after-{uuid4().hex[:8]}"
    client = await asyncio.to_thread(create_as_soon_as_possible, healed, name)
    await loaded_source.until(lambda: name in loaded_source.topics)
    await asyncio.to_thread(client.delete, name)


@pytest.mark.extended
@pytest.mark.parametrize("harm", [FaultAction.KILL, FaultAction.HANG])
def test_process_exits_cleanly_after_losing_zookeeper(healed: Sandbox, harm: FaultAction) -> None:
    command = [sys.executable, "-c", RUN_AND_LOSE_ZOOKEEPER, str(healed.zookeeper)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin is not None
        assert process.stdout is not None
        assert process.stdout.readline() == "told\n"
        healed.inject_fault(harm, ZOOKEEPER)
        try:
            process.stdin.write("leave\n")
            process.stdin.flush()
            assert process.wait(SERVER_PATIENCE_S) == 0
        finally:
            process.kill()
            healed.inject_fault(
                FaultAction.RESUME if harm is FaultAction.HANG else FaultAction.RESTART, ZOOKEEPER
            )
