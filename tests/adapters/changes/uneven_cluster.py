"""A simulated cluster whose fourth broker is empty, with an executor that can balance it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from tests.adapters.changes.audit_lines import audit_lines
from tests.adapters.changes.reassignments.batched.reassigning_cluster import SIZE, ReassigningCluster
from tests.tui import builders


@dataclass
class UnevenCluster(ReassigningCluster):
    """Brokers 1 to 3 each hold four replicas of `SIZE` bytes, which fill half of their disks."""

    capacity: int = 8 * SIZE

    def __post_init__(self) -> None:
        super().__post_init__()
        self.state_directory = default_state_directory()
        for name in ("orders", "payments"):
            self.put(name, ((1, 2), (2, 3), (3, 1)))

    def snapshot(self) -> ClusterSnapshot:
        """Return the current metadata."""
        return builders.kraft(
            (builders.topic(name, topic.partitions) for name, topic in self.topics.items()),
            cluster_id=self.cluster_id,
            brokers=tuple(builders.broker(id_, rack=None) for id_ in self.brokers),
        )

    def executor(self, target: ConnectionConfig | None = None, *, poll_s: float = 0.001) -> ChangeExecutor:
        """Return an executor that keeps its files in the test's state directory."""
        patience = WaitPolicy(5.0, poll_s)
        return ChangeExecutor(self, target or ConnectionConfig(), patience=patience, snapshot=self.snapshot)

    def replica_counts(self) -> list[int]:
        """Return the number of replicas on each broker."""
        held = [id_ for topic in self.topics.values() for row in topic.partitions for id_ in row.replicas]
        return [held.count(id_) for id_ in self.brokers]

    def stall(self) -> None:
        """Make every move that starts from now on last until `unstall`."""
        self.duration = lambda _: 10**9

    def unstall(self) -> None:
        """Let all moves finish."""
        self.duration = lambda _: 1
        for move in self.copying.values():
            move.ticks_left = 1

    def audit(self) -> list[dict[str, Any]]:
        """Return the entries of the audit log."""
        return audit_lines(ChangePaths())
