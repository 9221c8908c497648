"""Which copies are in sync by the word of every broker: one that is cut off still shows old ones. Pure."""

from __future__ import annotations

from array import array
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import reduce
from typing import Final

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import Column, column, count, raw_column, with_leaders_and_isr
from ktui.adapters.cluster.replica_sets import number_of, replicas_of
from ktui.adapters.cluster.topics import Topic, TopicMap


class Told:
    """What brokers told of topics, each after the other."""

    def __init__(self) -> None:
        self._states: Final[dict[str, list[TopicState]]] = {}

    def take(self, changed: Iterable[TopicState]) -> None:
        """Topics of which the broker says something else than the one before it."""
        for state in changed:
            self._states.setdefault(state.name, []).append(state)

    @property
    def names(self) -> Collection[str]:
        """The topics that any broker returned."""
        return self._states.keys()

    def put_on(self, topics: TopicMap) -> TopicMap:
        """The same topics with only those copies in sync that are so for all brokers; new topics are among them."""
        return topics.updated(_followed(topics, self._states))


def _followed(topics: TopicMap, states: Mapping[str, Sequence[TopicState]]) -> Iterable[Topic]:
    for name, told in states.items():
        table = reduce(_agreed, (state.table for state in told))
        known = topics.get(name)
        if known is None or (None not in (known.id, told[-1].id) and known.id != told[-1].id):
            yield Topic(name, told[-1].id, told[-1].is_internal, table)
        elif known.table != table:
            yield known.with_table(table, None)


def _agreed(one: bytes, other: bytes) -> bytes:
    """The longer table, with the copies in sync that are so in both."""
    if len(one) < len(other):
        one, other = other, one
    if raw_column(one, Column.ISR) == raw_column(other, Column.ISR):
        return one
    in_sync = array("i", column(one, Column.ISR))
    for index, number in enumerate(column(other, Column.ISR)[: count(other)]):
        if in_sync[index] != number:
            told = set(replicas_of(number))
            in_sync[index] = number_of(broker for broker in replicas_of(in_sync[index]) if broker in told)
    return with_leaders_and_isr(one, raw_column(one, Column.LEADER), in_sync.tobytes())
