"""A simulated cluster for the topic commands."""

from collections import defaultdict
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes, Mode, ReadFailure
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic, TopicMap, TopicSettings
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.topics.users.model import TopicUsers
from ktui.tui.cli.changes import run_change
from ktui.tui.cli.topics import changing as topic_changing
from ktui.tui.cli.topics import describing
from ktui.tui.cli.topics import reading as topic_reading
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.tables import build_table

ID = bytes(range(16))


def rows(*isrs: tuple[int, ...], leaderless: tuple[int, ...] = ()) -> bytes:
    return build_table(
        Partition(index, -1 if index in leaderless else 1, 4, (1, 2, 3), isr, (), -1)
        for index, isr in enumerate(isrs)
    )


FULL = (1, 2, 3)
TOPICS = (
    Topic("orders", ID, False, rows(FULL, FULL), TopicSettings(min_isr=2)),
    Topic("short", None, False, rows(FULL, (1,), (1, 2), (3,), leaderless=(3,)), TopicSettings(min_isr=2)),
    Topic("__consumer_offsets", None, True, rows((1, 2)), TopicSettings(min_isr=1)),
)
SNAPSHOT = ClusterSnapshot(
    cluster_id="cluster-a",
    mode=Mode.KRAFT,
    topics=TopicMap.of(TOPICS),
    is_loaded=True,
    sizes=DiskSizes(by_topic={"orders": 5000}),
    faults=(ReadFailure("log dirs", "broker 3", "needs Describe on Cluster", 1.5, kind=FailureKind.DENIED),),
)


@dataclass
class FakeCluster:
    operator: ChangeExecutor
    pool: object = None
    snapshots: int = 0
    confirmation: None = None

    async def snapshot(self, needs: object = None) -> ClusterSnapshot:
        self.snapshots += 1
        return SNAPSHOT

    async def preliminary_snapshot(self, complete: object) -> None:
        """Do nothing, because the fake cluster has no latency."""

    async def topic_names(self) -> list[str]:
        return [topic.name for topic in TOPICS]

    async def wait_until_reachable(self) -> None:
        """Return at once, as if a broker had responded."""


@dataclass
class Stage:
    kafka: SimulatedCluster = field(default_factory=SimulatedCluster)
    target: ConnectionConfig = field(default_factory=ConnectionConfig)
    users: dict[str, TopicUsers] = field(default_factory=lambda: defaultdict(TopicUsers))


@pytest.fixture
def stage(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Stage:
    made = Stage()

    @asynccontextmanager
    async def open_cluster(target: ConnectionConfig, **_: bool) -> AsyncIterator[FakeCluster]:
        paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
        patience = WaitPolicy(0.05, 0.005)
        yield FakeCluster(
            ChangeExecutor(
                made.kafka.admin, target, paths=paths, patience=patience, snapshot=lambda: SNAPSHOT
            )
        )

    for module in (run_change, topic_changing, topic_reading, describing):
        monkeypatch.setattr(module, "open_cluster", open_cluster)
    monkeypatch.setattr("ktui.tui.cli.topics.describing.find_topic_users", AsyncMock(return_value=made.users))
    return made
