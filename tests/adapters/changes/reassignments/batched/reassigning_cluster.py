"""A simulated cluster whose reassignments take time. Each ListPartitionReassignments request is one tick."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import find_journal
from ktui.adapters.changes.reassignments.batched.runner import run_moves
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.partitions.model import Move, Replicas
from tests.support.clusters.simulated.calls import Call, Values
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.state import FIRST_ID

SIZE = 1_000
SETTINGS = BatchSettings(5_000, moves_per_broker=2)
_MAX_TICKS = 5_000


@dataclass
class Copying:
    """A running reassignment."""

    before: Replicas
    after: Replicas
    ticks_left: int


class ReassigningCluster(SimulatedCluster):
    """Four brokers, which copy replicas in a number of ticks."""

    def __init__(self, state_directory: Path = Path()) -> None:
        super().__init__(4)
        self.bootstrap = 1
        self.disk_bytes = 100 * SIZE
        self.configs = self.broker_configs  # One mapping for both, which is `settings`.
        self.state_directory = state_directory
        self.wait_s = 0.05
        """The time for which ktui waits for evidence. Raise it in a test that must not run out of it."""
        self.ticks = 0
        self.duration: Callable[[TopicPartition], int] = lambda _: 2
        self.copying: dict[TopicPartition, Copying] = {}
        self.started: list[TopicPartition] = []
        self.after_change: Callable[[ApiKey], None] = lambda _: None
        self.on_start: Callable[[TopicPartition], None] = lambda _: None
        self.on_tick: Callable[[], None] = lambda: None
        self.on_report: Callable[[str], None] = lambda _: None
        self.reports: list[str] = []

    @property
    def settings(self) -> dict[str, dict[str, str]]:
        """The dynamic configs, by topic name or broker ID."""
        return self.configs

    @settings.setter
    def settings(self, values: Mapping[str, dict[str, str]]) -> None:
        self.configs.clear()
        self.configs.update(values)

    @property
    def context(self) -> ApplyContext:
        def report(message: str) -> None:
            self.reports.append(message)
            self.on_report(message)

        return ApplyContext(
            self.admin, WaitPolicy(self.wait_s, 0.0001), 5.0, lambda progress: report(progress.message)
        )

    @property
    def throttles(self) -> dict[str, dict[str, str]]:
        return {name: values for name, values in self.settings.items() if values}

    def plan(self, *pairs: tuple[Replicas, Replicas], topic: str = "orders") -> list[Move]:
        """Create a topic on the first replicas of each pair, and return the moves to the second.

        All topics have the ID that the stored journal expects.
        """
        self.put(topic, tuple(before for before, _ in pairs), topic_id=FIRST_ID)
        return [Move((topic, index), before, after, SIZE) for index, (before, after) in enumerate(pairs)]

    async def run(self, moves: list[Move], settings: BatchSettings = SETTINGS) -> ChangeEvidence:
        return await run_moves(
            self.context, MoveJournal.create(self.state_directory, self.cluster_id, moves, settings)
        )

    def journal(self) -> MoveJournal | None:
        return find_journal(self.state_directory, self.cluster_id)

    def row(self, key: TopicPartition) -> SimulatedPartition:
        return self.topics[key[0]][key[1]]

    def stop(self, broker: int) -> None:
        self.brokers.remove(broker)
        self.dead.add(broker)

    def restart(self, broker: int) -> None:
        self.brokers.add(broker)
        self.dead.discard(broker)

    def reassign(self, key: TopicPartition, after: Replicas | None) -> None:
        row = self.row(key)
        running = self.copying.pop(key, None)
        before = row.replicas if running is None else running.before
        if after is None:
            row.replicas = tuple(broker for broker in row.replicas if broker in before)
            return
        row.replicas = tuple(dict.fromkeys((*after, *before)))
        if not set(after) == set(before) == set(row.isr):
            self.copying[key] = Copying(before, after, self.duration(key))

    def serve(self, request: Any) -> Values:
        call = self._call
        if call.api is ApiKey.LIST_PARTITION_REASSIGNMENTS:
            self._tick()
        self.moving = {
            key: (_without(move.after, move.before), _without(move.before, move.after))
            for key, move in self.copying.items()
        }
        response = super().serve(request)
        if call.is_change:
            self.after_change(call.api)
        return response

    def _alter_reassignments(self, call: Call) -> Values:
        response = super()._alter_reassignments(call)
        for topic in call.request.topics if call.applies else ():
            for key in ((topic.name, one.partition_index) for one in topic.partitions if one.replicas):
                self.started.append(key)
                self.on_start(key)
        return response

    def _size(self, log: SimulatedPartition) -> int:
        return SIZE if log.size is None else log.size

    def _tick(self) -> None:
        self.ticks += 1
        assert self.ticks < _MAX_TICKS, f"the run does not end: {self.reports[-1:]}"
        for key, move in list(self.copying.items()):
            move.ticks_left -= 1
            row = self.row(key)
            if move.ticks_left <= 0 and self.dead.isdisjoint(move.after):
                row.leader = row.leader if row.leader in move.after else move.after[0]
                row.replicas = row.isr = move.after
                del self.copying[key]
            elif move.ticks_left <= 0:
                row.isr = tuple(dict.fromkeys((*row.isr, *_without(move.after, (*move.before, *self.dead)))))
        self.on_tick()


def _without(replicas: Replicas, others: Replicas) -> Replicas:
    return tuple(broker for broker in replicas if broker not in others)
