"""Stores the topics that one source reports, combined with the topic settings reported separately."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple, TypeVar

from ktui.adapters.cluster.broker_shares import shares_after
from ktui.adapters.cluster.events import (
    PartitionsChanged,
    SourceName,
    Stamp,
    Standing,
    TopicsReplaced,
    TopicState,
)
from ktui.adapters.cluster.health import health_after
from ktui.adapters.cluster.partitions import (
    Column,
    TableStep,
    changed_rows,
    changed_rows_of_many,
    column,
    count,
    partition_at,
    with_partitions,
)
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, Topic, TopicMap, TopicSettings
from ktui.adapters.common.yield_to_screen import ScreenPriority

T = TypeVar("T")

_COMPARED_AT_ONCE: Final = 5_000
"""The number of partitions compared in one batch, during which other threads have to wait."""


class Pair(NamedTuple):
    """A topic before and after a change. `before` is None for a new topic, and `after` is None for a removed one."""

    before: Topic | None
    after: Topic | None
    rows: bytes | None = None
    """The packed rows whose leader or ISR changed (see `rows_in`), or None if more than that may have changed."""


@dataclass(slots=True)
class SourceTopics:
    """The topics that one source has reported. `is_complete` is set once it has reported all of them."""

    screen: ScreenPriority = field(default_factory=ScreenPriority)
    topics: TopicMap = field(default_factory=TopicMap)
    is_complete: bool = False
    tells_moving: bool = False
    """Whether this source itself reports which partitions are being reassigned."""

    def take(
        self,
        event: TopicsReplaced | PartitionsChanged,
        settings: Mapping[str, TopicSettings],
        moving: Mapping[str, tuple[int, ...]],
    ) -> list[Pair]:
        """Apply a topic or partition event, and return the old and new version of each topic that changed."""
        if isinstance(event, PartitionsChanged):
            return self._patch(event)
        self.is_complete = self.is_complete or event.is_complete
        may_lag = event.stamp.source is not SourceName.METADATA_LOG
        pairs: list[Pair] = []
        places: list[tuple[int, int]] = []
        chunks, place_of = self.topics.chunks, self.topics.place_of
        told = zip(event.topics, event.steps or self._steps(event.topics), strict=True)
        for state, step in self.screen.before_each(told):
            place = place_of(state.name)
            held = chunks[place[0]].topics[place[1]] if place[1] >= 0 else None
            if step is not None and held is not None and held.table is step.before and held.id == state.id:
                pair: Pair | None = _stepped(held, state.table, step.rows)
            else:
                self.tells_moving = self.tells_moving or state.moving is not None
                pair = _joined(held, state, settings, moving, may_lag=may_lag)
            if pair is not None:
                pairs.append(pair)
                places.append(place)
        return self._put(pairs, event.removed, places)

    def _steps(self, states: Iterable[TopicState]) -> Iterator[TableStep | None]:
        """Yield the difference between each reported table and the stored one, or None if it cannot be computed.

        A few thousand partitions are compared at a time.
        """
        group, rows = list[TopicState](), 0
        for state in states:
            group.append(state)
            rows += count(state.table)
            if rows >= _COMPARED_AT_ONCE:
                yield from self._steps_of(group)
                group, rows = [], 0
        yield from self._steps_of(group)

    def _steps_of(self, states: Sequence[TopicState]) -> Iterator[TableStep | None]:
        """Yield the table difference, or None, for each topic in one batch."""
        held = list(map(self._comparable, states))
        pairs = [(one, state.table) for one, state in zip(held, states, strict=True) if one is not None]
        changed = iter(changed_rows_of_many(pairs) if pairs else ())
        for one in held:
            rows = None if one is None else next(changed)
            yield None if one is None or rows is None else TableStep(one, rows)

    def _comparable(self, state: TopicState) -> bytes | None:
        """Return the stored table if the reported topic differs only in the state of the same partitions,
        otherwise None.
        """
        held = self.topics.get(state.name)
        if held is None or len(held.table) != len(state.table) or state.moving is not None:
            return None
        is_same = (held.id, held.is_internal, held.is_deleting) == (
            state.id,
            state.is_internal,
            state.is_deleting,
        )
        return held.table if is_same and held.table != state.table else None

    def told(self, stamp: Stamp) -> TopicsReplaced:
        """Return one event that contains all of this source's topics."""
        knows = self.tells_moving
        states = (
            TopicState(t.name, t.id, t.is_internal, t.table, t.moving if knows else None, t.is_deleting)
            for t in self.topics
        )
        return TopicsReplaced(stamp, tuple(states), is_complete=self.is_complete)

    def set_settings(self, settings: Mapping[str, TopicSettings]) -> list[Pair]:
        """Apply new settings by topic name, and return the changes. Topics unknown to this source are skipped."""
        return self._alter(settings, Topic.with_settings)

    def set_moving(self, moving: Mapping[str, tuple[int, ...]]) -> list[Pair]:
        """Set the reassigning partitions of the given topics, and return the changes.

        This does nothing if the source reports reassignments itself.
        """
        if self.tells_moving:
            return []
        return self._alter(moving, _with_moving)

    def _alter(self, values: Mapping[str, T], altered: Callable[[Topic, T], Topic]) -> list[Pair]:
        """Apply a value to each named topic without changing its partitions, and return the changes."""
        pairs: list[Pair] = []
        places: list[tuple[int, int]] = []
        chunks, place_of = self.topics.chunks, self.topics.place_of
        for name, value in self.screen.before_each(values.items()):
            position, inside = place_of(name)
            if inside >= 0:
                topic = chunks[position].topics[inside]
                fresh = altered(topic, value)
                if fresh is not topic:
                    pairs.append(Pair(topic, fresh, b""))
                    places.append((position, inside))
        return self._put(pairs, (), places)

    def _put(
        self, pairs: list[Pair], removed: Iterable[str] = (), places: Sequence[tuple[int, int]] = ()
    ) -> list[Pair]:
        """Store changed and removed topics, update the per-broker counts, and return all changes.

        `locations` holds the location of each changed topic in the map, if it was already looked up.
        """
        gone = [topic for name in removed if (topic := self.topics.get(name)) is not None]
        if not pairs and not gone:
            return pairs
        fresh = [pair.after for pair in pairs if pair.after is not None]
        replaced = {topic.name for topic in fresh} if gone else ()
        is_swap = bool(places) and not gone and min(inside for _, inside in places) >= 0
        pairs += [Pair(topic, None) for topic in gone if topic.name not in replaced]
        shares = shares_after(self.topics.shares, map(_tables, pairs)) if self.topics.has_shares else None
        if is_swap:
            self.topics = self.topics.swapped(zip(places, fresh, strict=True), shares=shares)
        else:
            self.topics = self.topics.updated(fresh, [topic.name for topic in gone], shares=shares)
        return pairs

    def _patch(self, event: PartitionsChanged) -> list[Pair]:
        """Replace individual partitions of one topic, ignoring those with an older leader epoch."""
        topic = self.topics.get(event.topic)
        if topic is None:
            return []
        table = without_older_epochs(topic.table, with_partitions(topic.table, event.partitions))
        return [] if table == topic.table else self._put([Pair(topic, replace(topic, table=table))])


def _with_moving(topic: Topic, moving: tuple[int, ...]) -> Topic:
    """Return the topic with the given reassigning partitions, or the same object if they are unchanged."""
    return topic if topic.moving == moving else replace(topic, moving=moving)


def _joined(
    held: Topic | None,
    state: TopicState,
    settings: Mapping[str, TopicSettings],
    moving: Mapping[str, tuple[int, ...]],
    *,
    may_lag: bool,
) -> Pair | None:
    """Combine a reported topic with its settings and reassignments, and return the change, or None if there is none."""
    table = state.table
    if held is not None and may_lag and state.id is not None and held.id == state.id:
        table = without_older_epochs(held.table, table)
    moved = moving.get(state.name, ()) if state.moving is None else state.moving
    known = settings.get(state.name, UNKNOWN_SETTINGS)
    rest = (state.id, state.is_internal, known, moved, state.is_deleting)
    if held is not None and rest == (
        held.id, held.is_internal, held.settings, held.moving, held.is_deleting,
    ):  # fmt: skip
        return None if table == held.table else _with_table(held, table)
    fresh = Topic(state.name, state.id, state.is_internal, table, known, moved, state.is_deleting)
    is_well = state.standing is Standing.WELL and table is state.table
    return Pair(held, fresh.known_well() if is_well else fresh)


def _with_table(held: Topic, table: bytes) -> Pair:
    """Return the change that gives a topic a new partition table, updating its health incrementally if possible."""
    rows = changed_rows(held.table, table)
    return Pair(held, replace(held, table=table)) if rows is None else _stepped(held, table, rows)


def _stepped(held: Topic, table: bytes, rows: bytes) -> Pair:
    """Return the change in which only these rows have new leaders or ISRs. Only they are reclassified."""
    health = held.health
    if rows and not held.is_deleting:
        health = health_after(health, rows, held.settings.min_isr, held.settings.is_strict)
    return Pair(held, held.with_table(table, health), rows)


def _tables(pair: Pair) -> tuple[bytes, bytes, bytes | None]:
    """Return the old table, the new table and the changed rows. A missing topic has an empty table."""
    old, new, rows = pair
    return b"" if old is None else old.table, b"" if new is None else new.table, rows


def without_older_epochs(held: bytes, fresh: bytes) -> bytes:
    """Return the `fresh` table, but keep each partition of `held` whose leader epoch is higher.

    A lagging broker reports outdated state. A negative epoch carries no information and is accepted as it is.
    """
    old, new = column(held, Column.LEADER_EPOCH), column(fresh, Column.LEADER_EPOCH)
    if old == new:
        return fresh
    older = [index for index, (was, now) in enumerate(zip(old, new, strict=False)) if 0 <= now < was]
    return with_partitions(fresh, [partition_at(held, index) for index in older]) if older else fresh
