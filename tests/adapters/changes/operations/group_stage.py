"""A simulated cluster with consumer groups to change."""

from pathlib import Path

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import (
    RequestError,
)
from tests.adapters.changes.audit_lines import audit_lines
from tests.adapters.changes.scenarios import with_groups
from tests.adapters.groups.requests.assignments import assignment
from tests.support.clusters.simulated.cluster import SimulatedCluster

MEMBER = {
    "member_id": "m", "client_id": "app", "client_host": "/h", "member_assignment": assignment(("orders", (0,))),
}  # fmt: skip


class Stage:
    def __init__(self, directory: Path) -> None:
        self.cluster = SimulatedCluster()
        with_groups(self.cluster)
        self.paths = ChangePaths(directory / "audit.jsonl", directory / "deleted")
        self.operator = ChangeExecutor(
            self.cluster.admin, ConnectionConfig(), paths=self.paths, patience=WaitPolicy(0.02, 0.005)
        )

    @property
    def offsets(self) -> dict[tuple[str, int], int]:
        return self.cluster.groups["billing"]

    async def plan(self, change: Change) -> ChangePlan:
        return await self.operator.plan(change)

    async def do(self, change: Change) -> ChangeOutcome:
        plan = await self.plan(change)
        return await self.operator.apply(plan, typed=plan.confirmation.expected)

    async def warnings(self, change: Change) -> str:
        return " ".join((await self.plan(change)).warnings)

    def set_partitions(self, *rows: Partition) -> None:
        for log, row in zip(self.cluster.put("orders", [row.replicas for row in rows]), rows, strict=True):
            vars(log).update(leader=row.leader, isr=row.isr, offline=row.offline)

    @property
    def audited(self) -> object:
        """Return the parameters of the first change in the audit log."""
        return audit_lines(self.paths)[0]["parameters"]

    async def refused(self, change: Change) -> str:
        with pytest.raises(RequestError) as caught:
            await self.do(change)
        return str(caught.value)


@pytest.fixture
def stage(tmp_path: Path) -> Stage:
    return Stage(tmp_path)
