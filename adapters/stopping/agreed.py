"""Pure code that computes the ISRs on which all brokers agree. A broker that is cut off still reports stale ISRs."""

from __future__ import annotations

from array import array
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import reduce
from typing import Final

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import (
    Column,
    column,
    count_partitions,
    raw_column,
    with_leaders_and_isr,
)
from ktui.adapters.cluster.replica_sets import intern_replicas, lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.aliases import method_aliases


@method_aliases(put_on="apply_to", take="add")
class IsrConsensus:
    """A collection of the topic states that different brokers reported, for intersecting their ISRs."""

    def __init__(self) -> None:
        self._states: Final[dict[str, list[TopicState]]] = {}

    def add(self, changed: Iterable[TopicState]) -> None:
        """Record the topics for which a broker's metadata differs from that of the previous broker."""
        for state in changed:
            self._states.setdefault(state.name, []).append(state)

    @property
    def names(self) -> Collection[str]:
        """Return the names of the topics that any broker returned."""
        return self._states.keys()

    def apply_to(self, topics: TopicMap) -> TopicMap:
        """Return the topics with each ISR reduced to the replicas that all brokers report, plus any new topics."""
        return topics.updated(_updated_topics(topics, self._states))


def _updated_topics(topics: TopicMap, states: Mapping[str, Sequence[TopicState]]) -> Iterable[Topic]:
    """Yield each topic that is new, was recreated, or has agreed partition data that differs from the known data."""
    for name, reported in states.items():
        table = reduce(_intersect_isrs, (state.table for state in reported))
        known = topics.get(name)
        if known is None or (None not in (known.id, reported[-1].id) and known.id != reported[-1].id):
            yield Topic(name, reported[-1].id, reported[-1].is_internal, table)
        elif known.table != table:
            yield known.with_table(table, None)


def _intersect_isrs(table: bytes, other: bytes) -> bytes:
    """Return the longer of two partition tables, with each ISR reduced to the replicas that are in sync in both."""
    if len(table) < len(other):
        table, other = other, table
    if raw_column(table, Column.ISR) == raw_column(other, Column.ISR):
        return table
    in_sync = array("i", column(table, Column.ISR))
    for index, number in enumerate(column(other, Column.ISR)[: count_partitions(other)]):
        if in_sync[index] != number:
            other_isr = set(lookup_replicas(number))
            in_sync[index] = intern_replicas(
                broker for broker in lookup_replicas(in_sync[index]) if broker in other_isr
            )
    return with_leaders_and_isr(table, raw_column(table, Column.LEADER), in_sync.tobytes())
