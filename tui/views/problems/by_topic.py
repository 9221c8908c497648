"""The table of unhealthy topics: the worst partition state of each, its impact, and the topic's consumers."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import field
from typing import Final

from ktui.adapters.cluster._partition_states import (
    State,
    has_problem,
    partition_state,
    problem_partitions,
    summarize_topic,
)
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.cells._names import topic_names
from ktui.tui.cells.partition_cells import BrokerStates, describe_impact
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.lists.topic_order import OrderedTopics, health_sort_key, sort_topics
from ktui.tui.text._partition_states import STATE_TEXTS
from ktui.tui.text.formats import number, rate
from ktui.tui.text.sanitise import safe
from ktui.tui.views.topics.consumers import UNKNOWN_CONSUMERS, ConsumerIndex
from ktui.widgets.tables._names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone

COLUMNS: Final = (
    ColumnSpec("topic", "TOPIC", 22, grow=True, min_width=18, max_width=40, holds_names=True),
    ColumnSpec("class", "STATE", 16, holds_status=True),
    ColumnSpec("partitions", "PARTITIONS", 13, Align.RIGHT, min_width=10),
    ColumnSpec("isr", "ISR", 7, Align.RIGHT, rank=3),
    ColumnSpec("why", "IMPACT", 34, min_width=24, grow=True, max_width=48, yields_to_names=True),
    ColumnSpec("rate", "MSG/S", 6, Align.RIGHT, rank=2),
    ColumnSpec("groups", "GROUPS", 24, rank=4, grow=True),
)


def unhealthy_topic_selector(stalls: Stalls | None = None) -> TopicSelector:
    """Create a selector for the topics that have unhealthy, stalled or reassigning partitions."""
    return TopicSelector(lambda topic: has_problem(topic, stalls) or topic.health.moving > 0)


def sort_by_health(topics: TopicMap) -> Steps[OrderedTopics]:
    """Incrementally sort the given unhealthy topics, worst first."""
    return (yield from sort_topics(topics, health_sort_key, is_reversed=False))


@frozen
class TopicProblemContext:
    """The data needed to render the rows of unhealthy topics, besides the topics themselves."""

    states: BrokerStates = field(default_factory=BrokerStates)
    rates: RatesSnapshot = EMPTY_RATES
    readers: ConsumerIndex = UNKNOWN_CONSUMERS


class TopicProblemRows(NamedRows):
    """A table model with one row per unhealthy topic, keyed by topic name."""

    def __init__(self, index: OrderedTopics, look: TopicProblemContext) -> None:
        self.index = index
        self._context = look

    @property
    def count(self) -> int:
        return self.index.count

    def row(self, index: int) -> Row:
        topic = self.index.at(index)
        if topic is None:
            name = self.index.name_at(index)
            return Row(name, (TextRun(safe(name)), TextRun("deleted", Tone.MUTED)), Tone.MUTED)
        return _topic_row(topic, self._context)

    def column_names(self, key: str) -> NameParts:
        return topic_names(self.index.topics) if key == "topic" else ()

    def index_of(self, key: Hashable) -> int | None:
        return self.index.row_of(key) if isinstance(key, str) else None


def _topic_row(topic: Topic, context: TopicProblemContext) -> Row:
    """Build the table row for a topic with unhealthy or reassigning partitions."""
    worst, count = summarize_topic(topic, context.states.stalls)
    state, (in_sync, impact) = STATE_TEXTS[worst], _describe_worst_partition(topic, worst, context.states)
    per_s = context.rates.with_lower_bounds.per_s(topic.name)
    cells = (
        TextRun(safe(topic.name), Tone.TITLE if state.tone is Tone.BAD else Tone.NORMAL),
        state,
        TextRun(f"{number(count)} of {number(topic.partition_count)}", value=count),
        in_sync,
        TextRun(impact),
        TextRun(rate(per_s), Tone.NORMAL if per_s else Tone.MUTED, value=per_s),
        context.readers.cell(topic),
    )
    return Row(topic.name, cells)


def _describe_worst_partition(topic: Topic, worst: State, states: BrokerStates) -> tuple[TextRun, str]:
    """Return the smallest ISR among the partitions in the topic's worst state, and a description of the impact."""
    rows = (partition_at(topic.table, index) for index in problem_partitions(topic, states.stalls))
    found = (row for row in rows if partition_state(topic, row, states.stalls) is worst)
    partition = min(found, key=lambda row: len(row.isr), default=None)
    if partition is None:
        return TextRun(""), "planned" if worst is State.REASSIGNING else ""
    in_sync = 0 if worst is State.OFFLINE else len(partition.isr)
    return (
        TextRun(f"{in_sync} of {len(partition.replicas)}", value=in_sync),
        describe_impact(partition, topic.class_of(partition), states, topic.name),
    )
