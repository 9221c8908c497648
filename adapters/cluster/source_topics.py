"""Stores the topics that one source reports, combined with the topic settings reported separately."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from typing import Final, NamedTuple

from ktui.adapters.cluster.broker_shares import update_broker_shares
from ktui.adapters.cluster.events import (
    HealthHint,
    PartitionsChanged,
    SourceName,
    Stamp,
    TopicsReplaced,
    TopicState,
)
from ktui.adapters.cluster.health import update_health
from ktui.adapters.cluster.partitions import (
    Column,
    TableDelta,
    changed_rows,
    changed_rows_batch,
    column,
    count_partitions,
    partition_at,
    with_partitions,
)
from ktui.adapters.cluster.reassigning import AddingReplicas
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, Topic, TopicMap, TopicSettings, table_to_count
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.frozen import mutable

_NONE_ADDING: Final[Mapping[str, AddingReplicas]] = frozendict()
_BATCH_PARTITIONS: Final = 5_000
"""The number of partitions compared in one batch, during which other threads have to wait."""


class TopicDiff(NamedTuple):
    """A topic before and after a change. `before` is None for a new topic, and `after` is None for a removed one."""

    before: Topic | None
    after: Topic | None
    rows: bytes | None = None
    """The rows whose leader or ISR changed, for `unpack_changed_rows`, or None if more may have changed."""


@mutable
class SourceTopics:
    """The topics that one source has reported. `is_complete` is set once it has reported all of them."""

    screen: ScreenPriority = field(default_factory=ScreenPriority)
    topics: TopicMap = field(default_factory=TopicMap)
    is_complete: bool = False
    reports_moving: bool = False
    """Whether this source itself reports which partitions are being reassigned."""

    def take(
        self,
        event: TopicsReplaced | PartitionsChanged,
        settings: Mapping[str, TopicSettings],
        moving: Mapping[str, tuple[int, ...]],
        adding: Mapping[str, AddingReplicas] = _NONE_ADDING,
    ) -> list[TopicDiff]:
        """Apply a topic or partition event, and return the old and new version of each topic that changed."""
        if isinstance(event, PartitionsChanged):
            return self._apply_partition_changes(event)
        self.is_complete = self.is_complete or event.is_complete
        may_lag = event.stamp.source is not SourceName.METADATA_LOG
        pairs: list[TopicDiff] = []
        locations: list[tuple[int, int]] = []
        chunks = self.topics.chunks
        locate = self.topics.locate
        updates = zip(event.topics, event.steps or self._compute_deltas(event.topics), strict=True)
        for state, step in self.screen.iterate(updates):
            location = locate(state.name)
            current = chunks[location[0]].topics[location[1]] if location[1] >= 0 else None
            if (
                step is not None
                and current is not None
                and current.table is step.before
                and current.id == state.id
            ):
                pair: TopicDiff | None = _diff_with_rows(current, state.table, step.rows)
            else:
                self.reports_moving = self.reports_moving or state.moving is not None
                pair = _merge_topic_state(current, state, settings, moving, adding, may_lag=may_lag)
            if pair is not None:
                pairs.append(pair)
                locations.append(location)
        return self._store_changes(pairs, event.removed, locations)

    def _compute_deltas(self, states: Iterable[TopicState]) -> Iterator[TableDelta | None]:
        """Yield the difference between each reported table and the stored one, or None if it cannot be computed.

        A few thousand partitions are compared at a time.
        """
        group = list[TopicState]()
        rows = 0
        for state in states:
            group.append(state)
            rows += count_partitions(state.table)
            if rows >= _BATCH_PARTITIONS:
                yield from self._compute_batch_deltas(group)
                group = []
                rows = 0
        yield from self._compute_batch_deltas(group)

    def _compute_batch_deltas(self, states: Sequence[TopicState]) -> Iterator[TableDelta | None]:
        """Yield the table difference, or None, for each topic in one batch."""
        old_tables = list(map(self._comparable_table, states))
        pairs = [
            (old_table, state.table)
            for old_table, state in zip(old_tables, states, strict=True)
            if old_table is not None
        ]
        changed = iter(changed_rows_batch(pairs) if pairs else ())
        for old_table in old_tables:
            rows = None if old_table is None else next(changed)
            yield None if old_table is None or rows is None else TableDelta(old_table, rows)

    def _comparable_table(self, state: TopicState) -> bytes | None:
        """Return the stored table if the reported topic differs only in the state of the same partitions,
        otherwise None.
        """
        current = self.topics.get(state.name)
        if current is None or len(current.table) != len(state.table) or state.moving is not None:
            return None
        is_same = (current.id, current.is_internal, current.is_deleting) == (
            state.id,
            state.is_internal,
            state.is_deleting,
        )
        return current.table if is_same and current.table != state.table else None

    def to_event(self, stamp: Stamp) -> TopicsReplaced:
        """Return one event that contains all of this source's topics."""
        reports_moving = self.reports_moving
        states = (
            TopicState(
                t.name,
                t.id,
                t.is_internal,
                t.table,
                t.moving if reports_moving else None,
                t.is_deleting,
                adding=t.adding if reports_moving else (),
            )
            for t in self.topics
        )
        return TopicsReplaced(stamp, tuple(states), is_complete=self.is_complete)

    def set_settings(self, settings: Mapping[str, TopicSettings]) -> list[TopicDiff]:
        """Apply new settings by topic name, and return the changes. Topics unknown to this source are skipped."""
        return self._update_attributes(settings, Topic.with_settings)

    def set_moving(
        self, moving: Mapping[str, tuple[int, ...]], adding: Mapping[str, AddingReplicas] = _NONE_ADDING
    ) -> list[TopicDiff]:
        """Set the reassigning partitions of the given topics, and return the changes.

        This does nothing if the source reports reassignments itself.
        """
        if self.reports_moving:
            return []
        return self._update_attributes(
            moving, lambda topic, indexes: _with_moving(topic, indexes, adding.get(topic.name, ()))
        )

    def _update_attributes[T](
        self, values: Mapping[str, T], transform: Callable[[Topic, T], Topic]
    ) -> list[TopicDiff]:
        """Apply a value to each named topic without changing its partitions, and return the changes."""
        pairs: list[TopicDiff] = []
        locations: list[tuple[int, int]] = []
        chunks = self.topics.chunks
        locate = self.topics.locate
        for name, value in self.screen.iterate(values.items()):
            position, index_in_chunk = locate(name)
            if index_in_chunk >= 0:
                topic = chunks[position].topics[index_in_chunk]
                updated = transform(topic, value)
                if updated is not topic:
                    pairs.append(TopicDiff(topic, updated, b""))
                    locations.append((position, index_in_chunk))
        return self._store_changes(pairs, (), locations)

    def _store_changes(
        self, pairs: list[TopicDiff], removed: Iterable[str] = (), locations: Sequence[tuple[int, int]] = ()
    ) -> list[TopicDiff]:
        """Store changed and removed topics, update the per-broker counts, and return all changes.

        `locations` holds the location of each changed topic in the map, if it was already looked up.
        """
        removed_topics = [topic for name in removed if (topic := self.topics.get(name)) is not None]
        if not pairs and not removed_topics:
            return pairs
        new_topics = [pair.after for pair in pairs if pair.after is not None]
        replaced = {topic.name for topic in new_topics} if removed_topics else ()
        is_swap = (
            bool(locations)
            and not removed_topics
            and min(index_in_chunk for _, index_in_chunk in locations) >= 0
        )
        pairs += [TopicDiff(topic, None) for topic in removed_topics if topic.name not in replaced]
        shares = (
            update_broker_shares(self.topics.shares, map(_table_change, pairs))
            if self.topics.has_shares
            else None
        )
        if is_swap:
            self.topics = self.topics.swapped(zip(locations, new_topics, strict=True), shares=shares)
        else:
            self.topics = self.topics.updated(
                new_topics, [topic.name for topic in removed_topics], shares=shares
            )
        return pairs

    def _apply_partition_changes(self, event: PartitionsChanged) -> list[TopicDiff]:
        """Replace individual partitions of one topic, ignoring those with an older leader epoch."""
        topic = self.topics.get(event.topic)
        if topic is None:
            return []
        table = without_older_epochs(topic.table, with_partitions(topic.table, event.partitions))
        return (
            []
            if table == topic.table
            else self._store_changes([TopicDiff(topic, replace(topic, table=table))])
        )


def _with_moving(topic: Topic, moving: tuple[int, ...], adding: AddingReplicas) -> Topic:
    """Return the topic with the given reassigning partitions, or the same object if they are unchanged."""
    return (
        topic
        if (topic.moving, topic.adding) == (moving, adding)
        else replace(topic, moving=moving, adding=adding)
    )


def _merge_topic_state(
    current: Topic | None,
    state: TopicState,
    settings: Mapping[str, TopicSettings],
    moving: Mapping[str, tuple[int, ...]],
    adding: Mapping[str, AddingReplicas],
    *,
    may_lag: bool,
) -> TopicDiff | None:
    """Combine a reported topic with its settings and reassignments, and return the change, or None if there is none."""
    table = state.table
    if current is not None and may_lag and state.id is not None and current.id == state.id:
        table = without_older_epochs(current.table, table)
    reassigning = moving.get(state.name, ()) if state.moving is None else state.moving
    added = adding.get(state.name, ()) if state.moving is None else state.adding
    topic_settings = settings.get(state.name, UNKNOWN_SETTINGS)
    attributes = (state.id, state.is_internal, topic_settings, reassigning, state.is_deleting, added)
    if current is not None and attributes == (
        current.id, current.is_internal, current.settings, current.moving, current.is_deleting, current.adding,
    ):  # fmt: skip
        return None if table == current.table else _diff_with_table(current, table)
    topic = Topic(
        name=state.name,
        id=state.id,
        is_internal=state.is_internal,
        table=table,
        settings=topic_settings,
        moving=reassigning,
        is_deleting=state.is_deleting,
        adding=added,
    )
    is_healthy = state.health_hint is HealthHint.HEALTHY and table is state.table
    return TopicDiff(current, topic.mark_healthy() if is_healthy else topic)


def _diff_with_table(current: Topic, table: bytes) -> TopicDiff:
    """Return the change that gives a topic a new partition table, updating its health incrementally if possible."""
    rows = changed_rows(current.table, table)
    return (
        TopicDiff(current, replace(current, table=table))
        if rows is None
        else _diff_with_rows(current, table, rows)
    )


def _diff_with_rows(current: Topic, table: bytes, rows: bytes) -> TopicDiff:
    """Return the change in which only these rows have new leaders or ISRs. Only they are reclassified."""
    if current.moving:  # The class of a moving partition depends on more than its row.
        return TopicDiff(current, current.with_table(table, None), rows)
    health = current.health
    if rows and not current.is_deleting:
        health = update_health(health, rows, current.settings.min_isr, current.settings.is_min_isr_strict)
    return TopicDiff(current, current.with_table(table, health), rows)


def _table_change(pair: TopicDiff) -> tuple[bytes, bytes, bytes | None]:
    """Return the old table, the new table and the changed rows. A missing topic has an empty table."""
    old, new, rows = pair
    if (old is not None and old.is_deleting) or (new is not None and new.is_deleting):
        rows = None
    return b"" if old is None else table_to_count(old), b"" if new is None else table_to_count(new), rows


def without_older_epochs(held: bytes, fresh: bytes) -> bytes:
    """Return the `fresh` table, but keep each partition of `held` whose leader epoch is higher.

    A lagging broker reports outdated state. A negative epoch carries no information and is accepted as it is.
    """
    old = column(held, Column.LEADER_EPOCH)
    new = column(fresh, Column.LEADER_EPOCH)
    if old == new:
        return fresh
    older = [
        index
        for index, (old_epoch, new_epoch) in enumerate(zip(old, new, strict=False))
        if 0 <= new_epoch < old_epoch
    ]
    return with_partitions(fresh, [partition_at(held, index) for index in older]) if older else fresh
