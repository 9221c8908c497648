"""The table of unhealthy topics: the worst partition state of each, its impact, and the topic's consumers."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.frozen import frozen
from ktui.tui.cells.partition_cells import BrokerStates, consequence
from ktui.tui.lists.classes import not_well, of_class
from ktui.tui.lists.selection import TopicsKept
from ktui.tui.lists.slices import Steps
from ktui.tui.lists.topic_order import OrderedTopics, health_order, ordered
from ktui.tui.text.formats import number, rate
from ktui.tui.text.sanitise import safe
from ktui.tui.text.words import CLASS_TONE, CLASS_WORD
from ktui.tui.views.problems.rows import MOVING_WORD
from ktui.tui.views.topics.readers import NOT_KNOWN, Readers
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Run, Tone

COLUMNS: Final = (
    ColumnSpec("topic", "TOPIC", 22, grow=True, min_width=18, max_width=40, holds_names=True),
    ColumnSpec("class", "STATE", 16),
    ColumnSpec("partitions", "PARTITIONS", 13, Align.RIGHT, min_width=10),
    ColumnSpec("isr", "ISR", 7, Align.RIGHT, rank=3),
    ColumnSpec("why", "IMPACT", 34, min_width=24, grow=True, max_width=48),
    ColumnSpec("rate", "MSG/S", 6, Align.RIGHT, rank=2),
    ColumnSpec("groups", "GROUPS", 24, rank=4, grow=True),
)


def troubled_topics() -> TopicsKept:
    """Create a selector for the topics that have unhealthy or reassigning partitions."""
    return TopicsKept(lambda topic: topic.health.troubled > 0 or topic.health.moving > 0)


def by_topic(topics: TopicMap) -> Steps[OrderedTopics]:
    """Incrementally sort the given unhealthy topics, worst first."""
    return (yield from ordered(topics, health_order, is_reversed=False))


@frozen
class TopicProblemLook:
    """The data needed to render the rows of unhealthy topics, besides the topics themselves."""

    states: BrokerStates = field(default_factory=BrokerStates)
    rates: RatesView = EMPTY_VIEW
    readers: Readers = NOT_KNOWN


class TopicProblemRows:
    """A table model with one row per unhealthy topic, keyed by topic name."""

    def __init__(self, index: OrderedTopics, look: TopicProblemLook) -> None:
        self.index = index
        self._context = look

    @property
    def count(self) -> int:
        return self.index.count

    def row(self, index: int) -> Row:
        topic = self.index.at(index)
        if topic is None:
            name = self.index.name_at(index)
            return Row(name, (Run(safe(name)), Run("deleted", Tone.MUTED)), Tone.MUTED)
        return _topic_row(topic, self._context)

    def index_of(self, key: Hashable) -> int | None:
        return self.index.row_of(key) if isinstance(key, str) else None


def _topic_row(topic: Topic, context: TopicProblemLook) -> Row:
    """Build the table row for a topic with unhealthy or reassigning partitions."""
    if topic.health.troubled:
        state, in_sync, impact = _describe_worst_partition(topic, context.states)
        count = topic.health.of_class(topic.health.worst)
    else:
        state, in_sync, impact = Run(MOVING_WORD, Tone.MUTED), Run(""), "planned"
        count = topic.health.moving
    per_s = context.rates.per_s(topic.name)
    cells = (
        Run(safe(topic.name), Tone.TITLE if state.tone is Tone.BAD else Tone.NORMAL),
        state,
        Run(f"{number(count)} of {number(topic.partition_count)}"),
        in_sync,
        Run(impact),
        Run(rate(per_s), Tone.NORMAL if per_s else Tone.MUTED),
        context.readers.cell(topic),
    )
    return Row(topic.name, cells)


def _describe_worst_partition(topic: Topic, states: BrokerStates) -> tuple[Run, Run, str]:
    """Return the topic's worst health class, the smallest ISR in that class, and a description of the impact."""
    health_class = topic.health.worst
    indexes = list(
        not_well(topic) if health_class is PartitionClass.UNDER_REPLICATED else of_class(topic, health_class)
    )
    if not indexes:
        return Run(CLASS_WORD[health_class], CLASS_TONE[health_class]), Run(""), ""
    worst = min(
        (partition_at(topic.table, index) for index in indexes), key=lambda partition: len(partition.isr)
    )
    in_sync = 0 if health_class is PartitionClass.OFFLINE else len(worst.isr)
    return (
        Run(CLASS_WORD[health_class], CLASS_TONE[health_class]),
        Run(f"{in_sync} of {len(worst.replicas)}"),
        consequence(worst, health_class, states, topic.name),
    )
