"""A simulated cluster whose fourth broker is empty, with an executor that can balance it."""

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


class UnevenCluster(ReassigningCluster):
    """Brokers 1 to 3 each hold four replicas of `SIZE` bytes, which fill half of their disks."""

    def __init__(self) -> None:
        super().__init__(default_state_directory())
        self.disk_bytes = 8 * SIZE
        for name in ("orders", "payments"):
            self.put(name, ((1, 2), (2, 3), (3, 1)))

    def snapshot(self) -> ClusterSnapshot:
        """Return the current metadata."""
        return builders.kraft(
            (builders.topic(name, self.describe(name).partitions) for name in self.topics),
            cluster_id=self.cluster_id,
            brokers=tuple(builders.broker(id_, rack=None) for id_ in sorted(self.brokers)),
        )

    def executor(self, target: ConnectionConfig | None = None, *, poll_s: float = 0.001) -> ChangeExecutor:
        """Return an executor that keeps its files in the test's state directory."""
        patience = WaitPolicy(5.0, poll_s)
        return ChangeExecutor(
            self.admin, target or ConnectionConfig(), patience=patience, snapshot=self.snapshot
        )

    def replica_counts(self) -> list[int]:
        """Return the number of replicas on each broker."""
        held = [id_ for row in self.partitions() for id_ in row.replicas]
        return [held.count(id_) for id_ in sorted(self.brokers)]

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
