"""The columns and rows of the partition table. Rows are built only when they become visible."""

from collections.abc import Collection, Hashable, Sequence
from dataclasses import field, replace
from typing import Final, NamedTuple

from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.partitions import Partition, partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.frozen import frozen
from ktui.tui.cells import rates
from ktui.tui.cells.at_risk import muted
from ktui.tui.cells.columns import Column, Columns, Sort
from ktui.tui.cells.partition_cells import (
    BrokerStates,
    ChangedPart,
    RecentChanges,
    epoch_cell,
    isr_cell,
    leader_column_cell,
    min_isr_cell,
    replicas_cell,
)
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.cells.values import size_cell
from ktui.tui.lists.partition_health import out_of_sync_counts, severity_ranks
from ktui.tui.lists.selection import PartitionIndex
from ktui.tui.text.partition_states import partition_state_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.views.partitions import sorting
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.reused_rows import ReusableRows
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun, Tone, as_line

SIZE: Final = "size"
CHANGED_SIGN: Final = "~"


@frozen
class PartitionRowContext:
    """The data and options needed to render partition rows, besides the partitions themselves."""

    states: BrokerStates = field(default_factory=BrokerStates)
    changes: RecentChanges = field(default_factory=RecentChanges)
    with_topic: bool = True
    rates: RateRenderer = field(default_factory=RateRenderer)
    marks: Collection[Hashable] = frozenset()
    """The keys of rows to draw as marked. Views leave this empty, because the table applies their marks."""
    sizes: DiskSizes = field(default_factory=DiskSizes)
    broker: int | None = None
    """The broker whose replica sizes are shown, or None to show the size on each leader."""
    mutes_risks: bool = False
    stale_brokers: frozenset[int] = frozenset()


class _Layout(NamedTuple):
    spark_width: int = rates.OF_PARTITIONS.narrow
    name_width: int = 60
    is_healthy: bool = False
    with_topic: bool = True


class _Shown(NamedTuple):
    """The partition of a row, with what several of its cells need."""

    topic: Topic
    partition: Partition
    changed: frozenset[ChangedPart]
    state: TextRun


type _Sort = Sort[Topic, sorting.PartitionSortFacts, Sequence[int]]
"""The key ranks all partitions of a topic at once, so that a sort creates no object per partition."""


def _size_spec(layout: _Layout) -> ColumnSpec:
    """Return the size column. For one topic it is dropped early, because offset columns may follow and matter more."""
    rank = 0 if layout.with_topic else 3
    return ColumnSpec(
        SIZE, "SIZE", 6, Align.RIGHT, min_width=5, rank=rank, unit="bytes", yields_to_names=True
    )


def _health_spec(layout: _Layout) -> ColumnSpec:
    """Return the health column, which leaves its spare width to long names while the cluster is healthy."""
    least = 8 if layout.is_healthy and layout.name_width > 24 else 16
    return ColumnSpec("health", "HEALTH", 16, min_width=least, holds_status=True)


def _size_cell(row: _Shown, context: PartitionRowContext) -> Cell:
    broker_id = row.partition.leader if context.broker is None else context.broker
    size_bytes = context.sizes.of_replica(broker_id, row.topic.name, row.partition.index)
    cell = size_cell(size_bytes, Tone.NORMAL if size_bytes else Tone.MUTED)
    return marked_if_stale(cell, broker_id in context.stale_brokers)


TABLE: Final[Columns[_Shown, PartitionRowContext, _Layout, _Sort]] = Columns(
    Column(
        lambda layout: ColumnSpec(
            "topic", "TOPIC", layout.name_width, min_width=min(16, layout.name_width), holds_names=True
        ),
        lambda row, _: TextRun(safe(row.topic.name)),
        is_presorted=True,
        shown_if=lambda layout: layout.with_topic,
    ),
    Column(
        ColumnSpec("partition", "PART", 5, Align.RIGHT),
        lambda row, _: TextRun(str(row.partition.index)),
        sort=Sort(lambda topic, _: range(topic.partition_count), is_descending=False),
    ),
    Column(
        ColumnSpec("leader", "LEADER", 6, Align.RIGHT),
        lambda row, _: leader_column_cell(row.partition, row.changed),
        help="the leading broker: 2* is not preferred (/is:non-preferred)",
        sort=Sort(sorting.leader_ranks, is_descending=False),
    ),
    Column(
        ColumnSpec("replicas", "REPLICAS", 16, min_width=9),
        lambda row, context: replicas_cell(row.partition, context.states, row.topic),
        help="2✕ is down, 3! is out of sync, 4? is not responding",
        sort=Sort(sorting.replica_ranks, is_descending=False),
    ),
    Column(
        ColumnSpec("isr", "ISR", 5, Align.RIGHT),
        lambda row, context: isr_cell(row.partition, row.changed, row.topic, context.states),
        help="in-sync replicas / assigned replicas",
        sort=Sort(lambda topic, _: [-missing for missing in out_of_sync_counts(topic)], is_descending=False),
    ),
    Column(
        ColumnSpec("min", "MIN", 3, Align.RIGHT, rank=1, label="min isr"),
        lambda row, _: min_isr_cell(row.topic),
        help="min.insync.replicas: acks=all writes fail with fewer",
        sort=Sort(
            lambda topic, _: [topic.settings.min_isr or 0] * topic.partition_count, is_descending=False
        ),
    ),
    Column(
        lambda layout: ColumnSpec(
            "epoch", "EPOCH", 6, Align.RIGHT, rank=1, min_spare=min(7, max(0, layout.name_width - 16))
        ),
        lambda row, _: epoch_cell(row.partition),
        help="leader epoch: increases with each leader election",
        sort=Sort(sorting.epoch_ranks),
    ),
    Column(
        lambda layout: replace(rates.message_rate_column(layout.spark_width), yields_to_names=True),
        lambda row, context: context.rates.cell((row.topic.name, row.partition.index)),
        sort=Sort(sorting.rate_ranks, revision=lambda facts: facts.rates.revision),
    ),
    Column(
        _size_spec,
        _size_cell,
        help="size of the leader's replica",
        sort=Sort(sorting.size_ranks, revision=lambda facts: facts.sizes.revision),
    ),
    Column(_health_spec, lambda row, _: row.state, sort=Sort(lambda topic, _: severity_ranks(topic))),
    layout=_Layout(),
)
COLUMNS: Final = TABLE.specs()
LEADER_HELP: Final = TABLE.legend_of("leader")
REPLICAS_HELP: Final = TABLE.legend_of("replicas", "isr", "min")
_SINGLE_TOPIC: Final = _Layout(with_topic=False)


def columns(spark_width: int, name_width: int = 60, *, is_healthy: bool = False) -> tuple[ColumnSpec, ...]:
    """Return the columns of the partition table.

    The topic column is `name_width` cells wide, and takes space from the epoch column if necessary.
    """
    return TABLE.specs(_Layout(spark_width, name_width, is_healthy))


def single_topic_columns(spark_width: int) -> tuple[ColumnSpec, ...]:
    """Return the partition columns without the topic name."""
    return TABLE.specs(_Layout(spark_width, name_width=0, with_topic=False))


class PartitionRows(NamedRows, ReusableRows):
    """A table model that builds partition rows on demand from a partition index."""

    def __init__(
        self, index: PartitionIndex, context: PartitionRowContext, *, is_reversed: bool = False
    ) -> None:
        self.index = index
        self.context: PartitionRowContext = context
        self._is_reversed = is_reversed

    @property
    def count(self) -> int:
        return self.index.count

    def at(self, row: int) -> tuple[Topic, int]:
        """Return the topic and the partition index at a row."""
        return self.index.at(self.index.count - 1 - row if self._is_reversed else row)

    def row(self, index: int) -> Row:
        topic, number = self.at(index)
        return partition_row(topic, partition_at(topic.table, number), self.context)

    def item_at(self, index: int) -> Hashable:
        return self.at(index)

    def column_names(self, key: str) -> NameParts:
        return self.index.names if key == "topic" else ()

    def index_of(self, key: Hashable) -> int | None:
        """Return the row of a `(topic, partition)` key, or None if it is not listed."""
        if not isinstance(key, tuple) or len(key) != 2:
            return None
        row = self.index.row_of(key)
        return self.index.count - 1 - row if row is not None and self._is_reversed else row


def partition_row(topic: Topic, partition: Partition, context: PartitionRowContext) -> Row:
    """Build the table row for one partition."""
    changed = context.changes.for_partition(topic.name, partition.index)
    state = partition_state_text(topic, partition, context.states.stalls)
    layout = TABLE.layout if context.with_topic else _SINGLE_TOPIC
    cells = TABLE.cells(_Shown(topic, partition, changed, state), context, layout)
    if context.mutes_risks and state.tone is Tone.WARN and not topic.is_deleting:
        cells = tuple(tuple(map(muted, as_line(cell))) for cell in cells)
    key = (topic.name, partition.index) if context.with_topic else partition.index
    return Row(key, cells, sign=CHANGED_SIGN if changed else "", marked=key in context.marks)
