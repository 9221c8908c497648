"""Runs a source on a tree, and records its events."""

import asyncio
from collections.abc import Callable, Sequence

from ktui.adapters.cluster.events import ClusterEvent, SourceState, TopicsReplaced, TopicState
from ktui.adapters.cluster.partitions import Partition, partitions
from ktui.adapters.zookeeper.source import ZooKeeperSource
from tests.adapters.zookeeper.tree import FakeSession, Tree
from tests.support.patience import PATIENCE_S


class Watched:
    """A running source and its events."""

    def __init__(self, tree: Tree, source: ZooKeeperSource) -> None:
        self.tree = tree
        self.source = source
        self.events: list[ClusterEvent] = []
        self._updated = asyncio.Event()

    def sink(self, events: Sequence[ClusterEvent]) -> None:
        self.events.extend(events)
        self._updated.set()

    async def until(self, fact: Callable[[], object]) -> None:
        async with asyncio.timeout(PATIENCE_S):
            while not fact():
                self._updated.clear()
                await self._updated.wait()

    async def rounds(self, number: int) -> None:
        """Wait until this many more state requests have completed."""
        session = self.session
        before = session.received["many"]
        while session.received["many"] < before + number + 1:  # noqa: ASYNC110 - a counter of the double
            await asyncio.sleep(0.005)

    @property
    def session(self) -> FakeSession:
        return self.tree.sessions[-1]

    def of[E](self, kind: type[E]) -> list[E]:
        return [event for event in self.events if isinstance(event, kind)]

    @property
    def is_complete(self) -> bool:
        return any(event.is_complete for event in self.of(TopicsReplaced))

    @property
    def topics(self) -> dict[str, TopicState]:
        held: dict[str, TopicState] = {}
        for event in self.of(TopicsReplaced):
            held.update({topic.name: topic for topic in event.topics})
            for name in event.removed:
                held.pop(name, None)
        return held

    def rows(self, name: str) -> list[Partition]:
        return list(partitions(self.topics[name].table)) if name in self.topics else []

    @property
    def faults(self) -> dict[str, str]:
        held: dict[str, str] = {}
        for event in self.of(SourceState):
            held.pop(event.what, None)
            if event.reason is not None:
                held[event.what] = event.reason
        return held
