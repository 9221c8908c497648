"""The real state of a sandbox under faults, from the faults themselves, librdkafka and the servers' logs."""

from __future__ import annotations

import re
import time
from collections.abc import Collection
from typing import Final

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, NodeStatus, Role
from tests.support.clients.independent import wait_until
from tests.support.outages.traffic import PartitionWriter
from tests.support.patience import SERVER_PATIENCE_S

_ELECTED: Final = re.compile(
    r"Completed transition to Leader\(.*?\bepoch=(\d+)|elected as the controller\. Epoch incremented to (\d+)"
)
_POLL_S: Final = 0.4


class ClusterTruth:
    """A sandbox, the faults that it currently has, and the producers that write to it."""

    def __init__(self, sandbox: Sandbox) -> None:
        status = sandbox.status()
        self.sandbox, self._logs = sandbox, status.data_dir / "logs"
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

    def inject(self, action: FaultAction, name: str) -> None:
        had_majority = self.has_majority()
        self.sandbox.inject_fault(action, name)
        if action in (FaultAction.KILL, FaultAction.HANG):
            self.faults[name] = action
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
            wait_until(self.refresh, SERVER_PATIENCE_S, f"Kafka has reacted to {self.faults}")
        self.settled_at = time.monotonic()

    def refresh(self) -> bool:
        """Read the leaders again, and return whether Kafka has settled."""
        time.sleep(_POLL_S)
        running = self.running(self.brokers)
        try:
            found = AdminClient({"bootstrap.servers": self.servers(), "log_level": 0}).list_topics(timeout=3)
        except KafkaException:
            return False
        led = {
            f"{name}-{index}": partition
            for name, topic in found.topics.items()
            for index, partition in topic.partitions.items()
            if partition.leader in running
        }
        self.leaders = {name: partition.leader for name, partition in led.items()}
        return not self.has_majority() or (
            set(found.brokers) == running
            and all(set(each.isrs) == running.intersection(each.replicas) for each in led.values())
            and self.controller() is not None
        )
