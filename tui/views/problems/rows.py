"""The table of unhealthy partitions, worst first. Partitions that are only being reassigned come last."""

from bisect import bisect_right
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property, partial
from itertools import accumulate
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.health import ALL_HEALTHY, PartitionClass
from ktui.adapters.cluster.partition_states import stalled_partitions
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.frozen import frozen
from ktui.tui.cells.derived_table import MainTable, with_cells, with_export_order
from ktui.tui.cells.partition_cells import (
    BrokerStates,
    describe_cause,
    describe_impact,
)
from ktui.tui.lists.ordering import LIMIT
from ktui.tui.lists.partition_health import HEALTHY_RANK, partitions_in_class, severity_ranks
from ktui.tui.lists.selection import PartitionSelector, SelectedPartitions
from ktui.tui.text.formats import UNKNOWN, age
from ktui.tui.views.partitions import rows as partition_table
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone

_MAIN: Final = MainTable(partition_table.COLUMNS)
COLUMNS: Final = with_export_order(
    "class topic partition replicas isr min since why",
    _MAIN.column("topic", width=24, grow=True),
    _MAIN.column("partition", min_width=4),
    _MAIN.column("leader", rank=3, min_spare=24),
    _MAIN.column("replicas", rank=1, min_width=8),
    _MAIN.column("isr", min_width=4),
    _MAIN.column("min", rank=2),
    _MAIN.column("health", key="class", label="problem"),
    ColumnSpec("since", "FOR", 4, Align.RIGHT, label="duration", unit="s", yields_to_names=True),
    ColumnSpec("why", "CAUSE", 26, min_width=17, grow=True),
)

WORST_FIRST: Final = (
    PartitionClass.OFFLINE,
    PartitionClass.UNDER_MIN_ISR,
    PartitionClass.AT_MIN_ISR,
    PartitionClass.UNDER_REPLICATED,
)


class UnhealthyPartitionSearch:
    """A search for unhealthy and reassigning partitions that reuses its results for unchanged chunks of topics."""

    def __init__(self, stalls: Stalls | None = None) -> None:
        """Set up the search. Partitions whose only problem is one of the `stalls` are listed in the class OK."""
        self._selectors = {health_class: _selector_for_class(health_class) for health_class in WORST_FIRST}
        if stalls is not None:
            self._selectors[PartitionClass.OK] = PartitionSelector(partial(_only_stalled_partitions, stalls))
        self._moving = PartitionSelector(
            partial(_healthy_reassigning_partitions, stalls), lambda chunk: chunk.health.moving > 0
        )

    def find(self, topics: TopicMap, limit: int = LIMIT) -> Steps[UnhealthyPartitions]:
        """Incrementally find up to `limit` unhealthy or reassigning partitions, worst first."""
        groups: list[tuple[PartitionClass | None, SelectedPartitions]] = []
        remaining = limit
        for health_class, selector in (*self._selectors.items(), (None, self._moving)):
            if remaining <= 0:
                break
            found = yield from selector.select(topics, remaining)
            if found.count:
                groups.append((health_class, found))
            remaining -= found.count
        return UnhealthyPartitions(tuple(groups), limit)


def _selector_for_class(health_class: PartitionClass) -> PartitionSelector:
    """Create a selector for the partitions in one health class."""

    def pick(topic: Topic) -> Iterable[int]:
        """Return the indexes of the topic's partitions that are in the health class."""
        if topic.health is ALL_HEALTHY or not topic.health.of_class(health_class):
            return ()
        return partitions_in_class(topic, health_class)

    return PartitionSelector(
        pick, lambda chunk: chunk.health is not ALL_HEALTHY and chunk.health.of_class(health_class) > 0
    )


def _only_stalled_partitions(stalls: Stalls, topic: Topic) -> Iterable[int]:
    """Return the indexes of the topic's partitions that are stalled although their ISR is complete."""
    ranks = severity_ranks(topic)
    return (index for index in stalled_partitions(topic, stalls) if ranks[index] == HEALTHY_RANK)


def _healthy_reassigning_partitions(stalls: Stalls | None, topic: Topic) -> Iterable[int]:
    """Return the indexes of the topic's partitions that are being reassigned and are otherwise healthy."""
    if not topic.moving:
        return ()
    severities = severity_ranks(topic)
    stalled = stalled_partitions(topic, stalls)
    return (
        index
        for index in sorted(set(topic.moving).difference(stalled))
        if index < len(severities) and severities[index] == HEALTHY_RANK
    )


@dataclass(frozen=True, eq=False)
class UnhealthyPartitions:
    """A list of partitions grouped by health class, worst first.

    The class None holds the partitions that are only being reassigned.
    """

    groups: tuple[tuple[PartitionClass | None, SelectedPartitions], ...] = ()
    limit: int = LIMIT

    @cached_property
    def _group_ends(self) -> tuple[int, ...]:
        """Return the cumulative row count at the end of each group."""
        return tuple(accumulate(found.count for _, found in self.groups))

    @property
    def is_full(self) -> bool:
        """Return whether the search stopped at the limit, so that there may be more partitions."""
        return bool(self.groups) and self._group_ends[-1] >= self.limit

    @property
    def count(self) -> int:
        return min(self.limit, self._group_ends[-1]) if self.groups else 0

    def at(self, row: int) -> tuple[PartitionClass | None, Topic, int]:
        """Return the health class, the topic and the partition index at a row."""
        position = bisect_right(self._group_ends, row)
        health_class, found = self.groups[position]
        topic, index = found.at(row - (self._group_ends[position - 1] if position else 0))
        return health_class, topic, index

    def row_of(self, key: TopicPartition) -> int | None:
        """Return the row of a partition, or None if it is not listed."""
        for position, (_, found) in enumerate(self.groups):
            row = found.row_of(key)
            if row is not None:
                absolute = row + (self._group_ends[position - 1] if position else 0)
                return absolute if absolute < self.count else None
        return None


@frozen
class PartitionProblemContext:
    """The data needed to render the rows of unhealthy partitions, besides the partitions themselves."""

    states: BrokerStates = field(default_factory=BrokerStates)
    since: Mapping[TopicPartition, float] = field(default_factory=dict)
    now: float = 0.0


class PartitionProblemRows(NamedRows):
    """A table model with one row per unhealthy partition, keyed by `(topic, partition)`."""

    def __init__(self, problems: UnhealthyPartitions, context: PartitionProblemContext) -> None:
        self.problems = problems
        self._context = context
        self._row_context = partition_table.PartitionRowContext(context.states)

    @property
    def count(self) -> int:
        return self.problems.count

    def row(self, index: int) -> Row:
        health_class, topic, number = self.problems.at(index)
        partition = partition_at(topic.table, number)
        key = (topic.name, number)
        since = self._context.since.get(key)
        duration_s = None if since is None else self._context.now - since
        states = self._context.states
        cause = "planned"
        if health_class is PartitionClass.OK:
            cause = describe_impact(partition, health_class, states, topic.name)
        elif health_class is not None:
            cause = describe_cause(partition, health_class, states, topic.name)
        row = partition_table.partition_row(topic, partition, self._row_context)
        cells = _MAIN.cells(row)
        cells |= {
            "class": cells["health"],
            "since": TextRun(
                UNKNOWN if duration_s is None else age(duration_s), Tone.MUTED, value=duration_s
            ),
            "why": TextRun(cause, Tone.MUTED if health_class is None else Tone.NORMAL),
        }
        return with_cells(row, COLUMNS, cells)

    def column_names(self, key: str) -> NameParts:
        parts = (part for _, found in self.problems.groups for part in found.parts)
        return [part.names for part in parts] if key == "topic" else ()

    def index_of(self, key: Hashable) -> int | None:
        return self.problems.row_of(key) if isinstance(key, tuple) and len(key) == 2 else None
