"""The topic table for unhealthy topics, with the impact of each topic's worst partition state."""

from collections.abc import Hashable
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.partition_states import (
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
from ktui.tui.cells.derived_table import MainTable, with_cells, with_export_order, with_value
from ktui.tui.cells.names import topic_names
from ktui.tui.cells.partition_cells import BrokerStates, describe_impact
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.lists.topic_order import OrderedTopics, health_sort_key, sort_topics
from ktui.tui.text.formats import number
from ktui.tui.text.partition_states import STATE_TEXTS
from ktui.tui.views.groups.topic_consumers import UNKNOWN_CONSUMERS, ConsumerIndex
from ktui.tui.views.topics import rows as topic_table
from ktui.tui.views.topics.columns import TopicRowContext
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun

_MAIN: Final = MainTable(topic_table.columns(spark_width=0))
COLUMNS: Final = with_export_order(
    "topic class partitions isr why rate groups",
    _MAIN.column("name", key="topic", label="topic", width=22, grow=True, max_width=40),
    _MAIN.column("partitions", key="total", label="total partitions", rank=1),
    _MAIN.column("rf", rank=5),
    _MAIN.column("min", rank=5),
    _MAIN.column("health", key="class", label="state", width=21, min_width=19, holds_status=True),
    ColumnSpec("partitions", "AFFECTED", 8, Align.RIGHT, rank=6, label="partitions"),
    ColumnSpec("isr", "ISR", 7, Align.RIGHT, rank=3),
    ColumnSpec("why", "IMPACT", 34, min_width=24, grow=True, max_width=48, yields_to_names=True),
    _MAIN.column("rate", rank=2),
    _MAIN.column("readers", key="groups", rank=4),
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

    def __init__(self, index: OrderedTopics, context: TopicProblemContext) -> None:
        self.index = index
        self._states = context.states
        self._context = TopicRowContext(
            rates=RateRenderer(context.rates), readers=context.readers, stalls=context.states.stalls
        )

    @property
    def count(self) -> int:
        return self.index.count

    def row(self, index: int) -> Row:
        topic = self.index.at(index)
        if topic is None:
            row = topic_table.deleted_topic_row(self.index.name_at(index))
        else:
            row = topic_table.topic_row(topic, self._context)
        cells = _MAIN.cells(row)
        cells |= {"topic": cells["name"], "total": cells["partitions"], "groups": cells["readers"]}
        return with_cells(row, COLUMNS, cells | _problem_cells(topic, cells["health"], self._states))

    def column_names(self, key: str) -> NameParts:
        return topic_names(self.index.topics) if key == "topic" else ()

    def index_of(self, key: Hashable) -> int | None:
        return self.index.row_of(key) if isinstance(key, str) else None


def _problem_cells(topic: Topic | None, health: Cell, states: BrokerStates) -> dict[str, Cell]:
    """Return the cells that describe a topic's worst state. `topic` is None if it has been deleted."""
    if topic is None:
        return {"class": health, "isr": TextRun(""), "why": TextRun("")}
    worst, count = summarize_topic(topic, states.stalls)
    in_sync, impact = _describe_worst_partition(topic, worst, states)
    return {
        "class": with_value(health, STATE_TEXTS[worst].text),
        "partitions": TextRun(number(count), value=count),
        "isr": in_sync,
        "why": TextRun(impact),
    }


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
