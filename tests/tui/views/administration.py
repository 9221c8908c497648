"""A simulated cluster for tests that change topics, partitions and brokers by keyboard."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool

SNAPSHOT = small()


class Stage:
    """The snapshot's topics, on a simulated cluster."""

    def __init__(self, tmp_path: Path) -> None:
        self.kafka = SimulatedCluster()
        for one in SNAPSHOT.topics:
            self.kafka.put(one.name, ((1, 2, 3),) * one.partition_count, is_internal=one.is_internal)
        self.kafka.fill()
        self.kafka.fenced.add(9)
        self.kafka.configs |= {"payments": {"retention.ms": "1000"}}
        paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
        operator = ChangeExecutor(
            self.kafka.admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.1, 0.01)
        )
        self.cluster = SimpleNamespace(operator=operator, pool=SilentPool())

    def sent(self, api: ApiKey) -> list[Any]:
        return [read for which, read in self.kafka.changes if which is api]


@asynccontextmanager
async def on_topics(stage: Stage, **settings: Any) -> AsyncIterator[Console]:
    async with console(SNAPSHOT, cluster=stage.cluster, **settings) as ui:
        await ui.press("3")
        yield ui


async def opened(ui: Console, *keys: str) -> None:
    await ui.press(*keys)
    await ui.until(lambda: "╭" in ui.text)
