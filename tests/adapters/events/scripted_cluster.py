"""A small scripted cluster, whose events pass through the reducer into a timeline."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterEvent,
    ClusterIdentified,
    SourceName,
    Stamp,
    TopicsReplaced,
    TopicState,
)
from ktui.adapters.cluster.model import Broker, BrokerState, Mode
from ktui.adapters.cluster.partitions import Partition, partitions
from ktui.adapters.events.entries import EntryBatch, TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.events.timeline import Timeline
from ktui.adapters.live.reducer import TimelineReducer
from tests.adapters.cluster.clusters import partition
from tests.support.clusters.tables import build_table

LOG = SourceName.METADATA_LOG
ZK = SourceName.ZOOKEEPER
POLL = SourceName.POLL
START = 1_000.0


class ScriptedCluster:
    """A cluster with a single clock. Each call of `apply` is one batch."""

    def __init__(self, source: SourceName = POLL, mode: Mode = Mode.KRAFT) -> None:
        self.source = source
        self.now = START
        self.entries: list[TimelineEntry] = []
        self.reducer = TimelineReducer(timeline=Timeline(clock=lambda: self.now))
        self.reducer.timeline.listen(self._record_entries)
        self.reducer.apply([ClusterIdentified(self.stamp(), "id", mode)])

    def _record_entries(self, part: EntryBatch) -> None:
        self.entries += [part.entry(index) for index in range(part.size)]

    def stamp(self, source: SourceName | None = None, batch: int | None = None) -> Stamp:
        source = source or self.source
        happened_at = self.now - 0.02 if source is LOG else None
        return Stamp(source, self.now, happened_at, batch=batch)

    def load(self, *states: TopicState, brokers: Iterable[int] = (1, 2, 3)) -> None:
        self.apply(self.brokers(*brokers), self.topics(*states, is_complete=True))

    def apply(self, *events: ClusterEvent) -> None:
        self.reducer.apply(events)

    def wait(self, seconds: float) -> None:
        """Advance the clock and read the timeline."""
        self.now += seconds
        self.reducer.settle()

    def brokers(self, *brokers: int | Broker, source: SourceName | None = None) -> BrokersChanged:
        return BrokersChanged(self.stamp(source), [up(b) if isinstance(b, int) else b for b in brokers])

    def topics(
        self,
        *states: TopicState,
        source: SourceName | None = None,
        is_complete: bool = False,
        removed: Sequence[str] = (),
        unclean: Sequence[tuple[str, int]] = (),
    ) -> TopicsReplaced:
        return TopicsReplaced(self.stamp(source), list(states), list(removed), is_complete, unclean)

    @property
    def event_groups(self) -> tuple[EventGroup, ...]:
        return self.reducer.timeline.view.groups

    def lines(self) -> list[str]:
        """Return the events in short form: `isr-shrank a-0 (1, 2, 3) → (1, 3) ← broker-left 2`."""
        return [short(entry) for entry in self.entries]


def short(entry: TimelineEntry) -> str:
    words = [str(entry.kind)]
    if entry.broker is not None:
        words.append(str(entry.broker))
    if entry.topic is not None:
        words.append(entry.topic if entry.partition is None else f"{entry.topic}-{entry.partition}")
    if entry.before is not None or entry.after is not None:
        words.append(f"{entry.before} → {entry.after}")
    if entry.cause is not None:
        words.append(f"← {entry.cause.kind} {entry.cause.broker}")
    return " ".join(words)


def up(broker: int, epoch: int | None = None, state: BrokerState = BrokerState.UP) -> Broker:
    return Broker(broker, f"host{broker}", 9092, None, state, epoch=epoch)


def topic(
    name: str, *rows: Partition, topic_id: bytes | None = None, moving: tuple[int, ...] | None = None
) -> TopicState:
    wanted = rows or (partition(0), partition(1, 2), partition(2, 3))
    return TopicState(name, topic_id or name.encode().ljust(16, b"\0"), False, build_table(wanted), moving)


def without(state: TopicState, broker: int) -> TopicState:
    """Return the topic after this broker has gone down."""
    return replace(state, table=build_table(_without(row, broker) for row in partitions(state.table)))


def _without(row: Partition, broker: int) -> Partition:
    isr = tuple(b for b in row.isr if b != broker)
    if row.leader != broker:
        return replace(row, isr=isr, version=row.version + 1)
    leader = isr[0] if isr else -1
    return replace(row, isr=isr or row.isr, leader=leader, leader_epoch=row.leader_epoch + 1)


def kinds(entries: Iterable[TimelineEntry]) -> list[EventKind]:
    return [entry.kind for entry in entries]


def counts(event_group: EventGroup) -> Mapping[str, int]:
    return {str(kind): count for kind, count in event_group.counts.items()}
