"""The real state of a sandbox under faults, from the faults themselves, librdkafka and the servers' logs."""

import re
import time
from collections import Counter
from collections.abc import Collection, Iterator
from typing import Final

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, ClusterMetadata

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, NodeStatus, Role
from tests.support.clients.independent import PlainZooKeeper, wait_until
from tests.support.outages.partitions import PartitionTruth
from tests.support.outages.traffic import PartitionWriter
from tests.support.patience import SERVER_PATIENCE_S

_ELECTED: Final = re.compile(
    r"Completed transition to Leader\(.*?\bepoch=(\d+)|elected as the controller\. Epoch incremented to (\d+)"
)
_POLL_S: Final = 0.4
FLAPPING_DROPS: Final = 4
"""The number of drops within ten minutes that the manual calls flapping."""


class ClusterTruth:
    """A sandbox, the faults that it currently has, and the producers that write to it."""

    def __init__(self, sandbox: Sandbox) -> None:
        status = sandbox.status()
        self.sandbox = sandbox
        self._logs = status.data_dir / "logs"
        self.nodes = {node.name: node for node in status.nodes}
        self.brokers = [node for node in status.nodes if node.role is Role.BROKER]
        self.quorum = [node for node in status.nodes if node.role is not Role.BROKER or node.controller_port]
        """The KRaft voters or ZooKeeper servers."""
        self.voters = [node for node in self.quorum if node.role is not Role.ZOOKEEPER]
        self.faults: dict[str, FaultAction] = {}
        self.majority_losses = 0
        self.writers: list[PartitionWriter] = []
        self.leaders: dict[str, int] = {}
        """The leader of each partition whose leader is running, as of the last `refresh`."""
        self.settled_at = 0.0
        self.partitions: list[PartitionTruth] = []
        """Every partition, as of the last `refresh`."""
        self.min_isr: dict[str, int] = {}
        self.adding: dict[str, set[int]] = {}
        """The brokers that a reassignment is adding, by topic."""
        self.held_back: dict[str, set[int]] = {}
        """The brokers that a throttle keeps out of the ISR, by topic."""
        self.deleted: set[str] = set()
        self.drops: Counter[int] = Counter()
        self.catching_up: int | None = None
        self.flapping: int | None = None
        self.emptied: int | None = None

    def suspects(self) -> set[int]:
        """Return the running brokers that ktui may blame for what happened to them earlier."""
        often_down = {node.id for node in self.brokers if self._count_drops(node) >= FLAPPING_DROPS}
        return often_down | ({self.emptied} if self.emptied and self.voters else set())

    def _count_drops(self, broker: NodeStatus) -> int:
        """Count the broker's injected faults, and the sessions that it lost to a hung controller or ZooKeeper."""
        logs = self.voters or [broker]
        joined = f"broker {broker.id} to unfence has been granted" if self.voters else "Registered broker"
        joins = sum((self._logs / f"{node.name}.log").read_text().count(joined) for node in logs)
        return max(self.drops[broker.id], joins - (broker.name not in self.faults))

    def out_of_sync(self) -> set[int]:
        """Return the running brokers that Kafka's metadata lists outside an ISR.

        A broker that still talks to a hung controller is fenced, and rejoins the ISR only after its requests time out.
        """
        lacking = (
            each.replicas - each.adding - each.isr for each in self.partitions if each.leader is not None
        )
        return set().union(*lacking) & self.running(self.brokers)

    def intact_voters(self) -> list[NodeStatus]:
        """Return the voters that have kept their disk. With a new directory ID, a node no longer votes."""
        return [node for node in self.voters if node.id != self.emptied]

    def is_healthy(self) -> bool | None:
        """Return whether the cluster has no problem, or None if that depends on what an output remembers."""
        if self.faults or self.catching_up:
            return False
        return None if self.suspects() else True

    def inject(self, action: FaultAction, name: str) -> None:
        had_majority = self.has_majority()
        self.sandbox.inject_fault(action, name)
        if action in (FaultAction.KILL, FaultAction.HANG):
            self.faults[name] = action
            self.drops[self.nodes[name].id] += self.nodes[name] in self.brokers
        else:
            del self.faults[name]
        self.majority_losses += had_majority and not self.has_majority()

    def running(self, nodes: Collection[NodeStatus]) -> set[int]:
        return {node.id for node in nodes if node.name not in self.faults}

    def has_majority(self, recovered: Collection[str] = ()) -> bool:
        """Return whether a majority of the quorum runs, or would with the `recovered` nodes."""
        running = sum(node.name not in self.faults or node.name in recovered for node in self.quorum)
        return 2 * running > len(self.quorum)

    def can_recover(self, names: Collection[str]) -> bool:
        """Return whether these nodes can rejoin. A broker needs ZooKeeper or the quorum for that."""
        return self.has_majority(names) or all(self.nodes[name].role is not Role.BROKER for name in names)

    def servers(self) -> str:
        running = [node for node in self.brokers if node.name not in self.faults]
        return ",".join(f"{node.host}:{node.port}" for node in running or self.brokers)

    def controller(self) -> int | None:
        """Return the winner of the latest election in the logs, unless it is down or has lost its voters."""
        _, name = max(
            (int(kraft or zookeeper), node.name)
            for node in self.voters or self.brokers
            for kraft, zookeeper in _ELECTED.findall((self._logs / f"{node.name}.log").read_text())
        )
        is_deposed = name in self.faults or (self.voters and not self.has_majority())
        return None if is_deposed else self.nodes[name].id

    def writable(self) -> dict[str, bool | None]:
        return {writer.name: writer.accepts_writes(self.settled_at) for writer in self.writers}

    def settle(self) -> None:
        """Wait until Kafka has reacted to the faults as far as it can."""
        self.leaders = {}
        if self.running(self.brokers):
            wait_until(self._has_settled, SERVER_PATIENCE_S, f"Kafka has reacted to {self.faults}")
        self.settled_at = time.monotonic()

    def _has_settled(self) -> bool:
        """Ask every broker, because one that has just resumed still reports the healthy state from before it hung."""
        return all(map(self.refresh, self.servers().split(","))) if self.has_majority() else self.refresh()

    def refresh(self, server: str | None = None) -> bool:
        """Read the leaders again, and return whether Kafka has settled."""
        time.sleep(_POLL_S)
        running = self.running(self.brokers)
        try:
            admin = AdminClient({"bootstrap.servers": server or self.servers(), "log_level": 0})
            found = admin.list_topics(timeout=3)
        except KafkaException:
            return False
        led = {
            f"{name}-{index}": partition
            for name, topic in found.topics.items()
            for index, partition in topic.partitions.items()
            if partition.leader in running
        }
        self.leaders = {name: partition.leader for name, partition in led.items()}
        self.partitions = [*self._partitions_in(found), *self._queued_deletions()]
        return not self.has_majority() or (
            set(found.brokers) == running
            and self.deleted.isdisjoint(found.topics)
            and all(
                each.isr == (running & each.replicas) - self.held_back.get(each.topic, set())
                for each in self.partitions
                if each.leader is not None
            )
            # In ZooKeeper mode, a new controller sends the broker list before it elects leaders.
            and not any(
                each.is_waiting or (each.leader is None and each.isr & running) for each in self.partitions
            )
            and self.controller() is not None
        )

    def _partitions_in(self, found: ClusterMetadata) -> Iterator[PartitionTruth]:
        """Yield the partitions in Kafka's metadata, without the dead brokers that it may still list."""
        faults = {node.id: self.faults[node.name] for node in self.brokers if node.name in self.faults}
        dead = {
            broker
            for broker, fault in faults.items()
            if fault is FaultAction.KILL or broker not in found.brokers
        }
        for name, topic in found.topics.items():
            for index, row in topic.partitions.items():
                isr = frozenset(row.isrs)
                leader = None if row.leader < 0 or row.leader in dead else row.leader
                yield PartitionTruth(
                    name,
                    index,
                    leader,
                    frozenset(row.replicas),
                    isr - dead or isr,
                    self.min_isr[name],
                    frozenset(self.adding.get(name, ())),
                    is_waiting=leader is not None and not isr.isdisjoint(faults),
                )

    def _queued_deletions(self) -> Iterator[PartitionTruth]:
        """Yield the only partition of each topic that ZooKeeper has marked for deletion. Metadata omits them."""
        if self.deleted and self.sandbox.zookeeper and self.has_majority():
            with PlainZooKeeper(self.sandbox.zookeeper) as zookeeper:
                for name in zookeeper.queued_deletions():
                    yield PartitionTruth(name, 0, None, frozenset(), frozenset(), 1, is_deleting=True)
