"""What one source says of the topics, joined with the settings that come from elsewhere."""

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
"""How many partitions are compared in one step; other threads wait meanwhile."""


class Pair(NamedTuple):
    """A topic before and after; None where it was or is not there."""

    before: Topic | None
    after: Topic | None
    rows: bytes | None = None
    """Where leaders and ISRs differ, as `rows_in` reads it; None: more than that may."""


@dataclass(slots=True)
class SourceTopics:
    """The topics by one source; `is_complete` once it has told of all of them."""

    screen: ScreenPriority = field(default_factory=ScreenPriority)
    topics: TopicMap = field(default_factory=TopicMap)
    is_complete: bool = False
    tells_moving: bool = False
    """Whether this source says itself which partitions are being reassigned."""

    def take(
        self,
        event: TopicsReplaced | PartitionsChanged,
        settings: Mapping[str, TopicSettings],
        moving: Mapping[str, tuple[int, ...]],
    ) -> list[Pair]:
        """Put in what changed; gives each topic that is different, before and after."""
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
        """How the tables came of those that are held: some thousand partitions are compared at once."""
        group, rows = list[TopicState](), 0
        for state in states:
            group.append(state)
            rows += count(state.table)
            if rows >= _COMPARED_AT_ONCE:
                yield from self._steps_of(group)
                group, rows = [], 0
        yield from self._steps_of(group)

    def _steps_of(self, states: Sequence[TopicState]) -> Iterator[TableStep | None]:
        held = list(map(self._comparable, states))
        pairs = [(one, state.table) for one, state in zip(held, states, strict=True) if one is not None]
        changed = iter(changed_rows_of_many(pairs) if pairs else ())
        for one in held:
            rows = None if one is None else next(changed)
            yield None if one is None or rows is None else TableStep(one, rows)

    def _comparable(self, state: TopicState) -> bytes | None:
        """The table that is held of this topic, if another one of the same partitions is all that can be new."""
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
        """All of it as one event."""
        knows = self.tells_moving
        states = (
            TopicState(t.name, t.id, t.is_internal, t.table, t.moving if knows else None, t.is_deleting)
            for t in self.topics
        )
        return TopicsReplaced(stamp, tuple(states), is_complete=self.is_complete)

    def set_settings(self, settings: Mapping[str, TopicSettings]) -> list[Pair]:
        """New settings of topics by name; names that this source does not have are left out."""
        return self._alter(settings, Topic.with_settings)

    def set_moving(self, moving: Mapping[str, tuple[int, ...]]) -> list[Pair]:
        """Which partitions are being reassigned, for the topics where that changed; not where the source tells it."""
        if self.tells_moving:
            return []
        return self._alter(moving, _with_moving)

    def _alter(self, values: Mapping[str, T], altered: Callable[[Topic, T], Topic]) -> list[Pair]:
        """Something beside the partitions changed: who leads and holds them did not."""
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
        """`places`: where the topics of the pairs stand, if that was looked up."""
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
        topic = self.topics.get(event.topic)
        if topic is None:
            return []
        table = without_older_epochs(topic.table, with_partitions(topic.table, event.partitions))
        return [] if table == topic.table else self._put([Pair(topic, replace(topic, table=table))])


def _with_moving(topic: Topic, moving: tuple[int, ...]) -> Topic:
    return topic if topic.moving == moving else replace(topic, moving=moving)


def _joined(
    held: Topic | None,
    state: TopicState,
    settings: Mapping[str, TopicSettings],
    moving: Mapping[str, tuple[int, ...]],
    *,
    may_lag: bool,
) -> Pair | None:
    """The topic as it was and as it shall be, or None when the one that is held is equal."""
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
    """The same topic with another table."""
    rows = changed_rows(held.table, table)
    return Pair(held, replace(held, table=table)) if rows is None else _stepped(held, table, rows)


def _stepped(held: Topic, table: bytes, rows: bytes) -> Pair:
    """The same topic where leaders and ISRs of these rows changed: only they are judged anew."""
    health = held.health
    if rows and not held.is_deleting:
        health = health_after(health, rows, held.settings.min_isr, held.settings.is_strict)
    return Pair(held, held.with_table(table, health), rows)


def _tables(pair: Pair) -> tuple[bytes, bytes, bytes | None]:
    old, new, rows = pair
    return b"" if old is None else old.table, b"" if new is None else new.table, rows


def without_older_epochs(held: bytes, fresh: bytes) -> bytes:
    """The fresh table, with every partition put back whose leader epoch is lower than the one held.

    A broker that lags behind tells of the past; an epoch below 0 says nothing and is taken as it is.
    """
    old, new = column(held, Column.LEADER_EPOCH), column(fresh, Column.LEADER_EPOCH)
    if old == new:
        return fresh
    older = [index for index, (was, now) in enumerate(zip(old, new, strict=False)) if 0 <= now < was]
    return with_partitions(fresh, [partition_at(held, index) for index in older]) if older else fresh
