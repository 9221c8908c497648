"""The table of unhealthy topics: the worst partition state of each, its impact, and the topic's consumers."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.cells.partition_cells import BrokerStates, describe_impact
from ktui.tui.lists.partition_health import partitions_in_class, unhealthy_partition_indexes
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.lists.slices import Steps
from ktui.tui.lists.topic_order import OrderedTopics, health_sort_key, sort_topics
from ktui.tui.text.formats import number, rate
from ktui.tui.text.labels import CLASS_TONE, PARTITION_CLASS_LABELS
from ktui.tui.text.sanitise import safe
from ktui.tui.views.problems.rows import REASSIGNING_LABEL
from ktui.tui.views.topics.consumers import UNKNOWN_CONSUMERS, ConsumerIndex
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone

COLUMNS: Final = (
    ColumnSpec("topic", "TOPIC", 22, grow=True, min_width=18, max_width=40, holds_names=True),
    ColumnSpec("class", "STATE", 16, holds_status=True),
    ColumnSpec("partitions", "PARTITIONS", 13, Align.RIGHT, min_width=10),
    ColumnSpec("isr", "ISR", 7, Align.RIGHT, rank=3),
    ColumnSpec("why", "IMPACT", 34, min_width=24, grow=True, max_width=48),
    ColumnSpec("rate", "MSG/S", 6, Align.RIGHT, rank=2),
    ColumnSpec("groups", "GROUPS", 24, rank=4, grow=True),
)


def unhealthy_topic_selector() -> TopicSelector:
    """Create a selector for the topics that have unhealthy or reassigning partitions."""
    return TopicSelector(lambda topic: topic.health.troubled > 0 or topic.health.moving > 0)


def sort_by_health(topics: TopicMap) -> Steps[OrderedTopics]:
    """Incrementally sort the given unhealthy topics, worst first."""
    return (yield from sort_topics(topics, health_sort_key, is_reversed=False))


@frozen
class TopicProblemContext:
    """The data needed to render the rows of unhealthy topics, besides the topics themselves."""

    states: BrokerStates = field(default_factory=BrokerStates)
    rates: RatesSnapshot = EMPTY_RATES
    readers: ConsumerIndex = UNKNOWN_CONSUMERS


class TopicProblemRows:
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

    def index_of(self, key: Hashable) -> int | None:
        return self.index.row_of(key) if isinstance(key, str) else None


def _topic_row(topic: Topic, context: TopicProblemContext) -> Row:
    """Build the table row for a topic with unhealthy or reassigning partitions."""
    if topic.health.troubled:
        state, in_sync, impact = _describe_worst_partition(topic, context.states)
        count = topic.health.of_class(topic.health.worst)
    else:
        state, in_sync, impact = TextRun(REASSIGNING_LABEL, Tone.MUTED), TextRun(""), "planned"
        count = topic.health.moving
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


def _describe_worst_partition(topic: Topic, states: BrokerStates) -> tuple[TextRun, TextRun, str]:
    """Return the topic's worst health class, the smallest ISR in that class, and a description of the impact."""
    health_class = topic.health.worst
    indexes = list(
        unhealthy_partition_indexes(topic)
        if health_class is PartitionClass.UNDER_REPLICATED
        else partitions_in_class(topic, health_class)
    )
    if not indexes:
        return TextRun(PARTITION_CLASS_LABELS[health_class], CLASS_TONE[health_class]), TextRun(""), ""
    worst = min(
        (partition_at(topic.table, index) for index in indexes), key=lambda partition: len(partition.isr)
    )
    in_sync = 0 if health_class is PartitionClass.OFFLINE else len(worst.isr)
    return (
        TextRun(PARTITION_CLASS_LABELS[health_class], CLASS_TONE[health_class]),
        TextRun(f"{in_sync} of {len(worst.replicas)}", value=in_sync),
        describe_impact(worst, health_class, states, topic.name),
    )
