"""The columns and rows of the partition table. Rows are built only when they become visible."""

from __future__ import annotations

from collections.abc import Collection, Hashable
from dataclasses import field, replace
from typing import Final

from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.partitions import Partition, partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.frozen import frozen
from ktui.tui.cells import rates
from ktui.tui.cells.at_risk import muted
from ktui.tui.cells.partition_cells import (
    BrokerStates,
    RecentChanges,
    epoch_cell,
    isr_cell,
    leader_column_cell,
    min_isr_cell,
    replicas_cell,
)
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.cells.values import size_cell
from ktui.tui.lists.selection import PartitionIndex
from ktui.tui.text.partition_states import partition_state_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.reused_rows import ReusableRows
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun, Tone, as_line

SIZE: Final = "size"


def columns(spark_width: int, name_width: int = 60, *, is_healthy: bool = False) -> tuple[ColumnSpec, ...]:
    """Return the columns of the partition table.

    The topic column is `name_width` cells wide, and takes space from the epoch column if necessary. While
    the cluster `is_healthy`, long names also take the space that the health column does not need.
    """
    health_width = 8 if is_healthy and name_width > 24 else 16
    return (
        ColumnSpec("topic", "TOPIC", name_width, min_width=min(16, name_width), holds_names=True),
        ColumnSpec("partition", "PART", 5, Align.RIGHT),
        ColumnSpec("leader", "LEADER", 6, Align.RIGHT),
        ColumnSpec("replicas", "REPLICAS", 16, min_width=9),
        ColumnSpec("isr", "ISR", 5, Align.RIGHT),
        ColumnSpec("min", "MIN", 3, Align.RIGHT, rank=1, label="min isr"),
        ColumnSpec("epoch", "EPOCH", 6, Align.RIGHT, rank=1, leaves=min(7, max(0, name_width - 16))),
        replace(rates.message_rate_column(spark_width), yields_to_names=True),
        ColumnSpec(SIZE, "SIZE", 6, Align.RIGHT, min_width=5, unit="bytes", yields_to_names=True),
        ColumnSpec("health", "HEALTH", 16, min_width=health_width, holds_status=True),
    )


def single_topic_columns(spark_width: int) -> tuple[ColumnSpec, ...]:
    """Return the partition columns without the topic name.

    The size column is dropped early, because offset columns may follow and matter more.
    """
    return tuple(replace(spec, rank=3) if spec.key == SIZE else spec for spec in columns(spark_width, 0)[1:])


COLUMNS: Final = columns(rates.OF_PARTITIONS.narrow)
_SINGLE_TOPIC_COLUMNS: Final = single_topic_columns(rates.OF_PARTITIONS.narrow)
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
    broker_id = partition.leader if context.broker is None else context.broker
    size_bytes = context.sizes.of_replica(broker_id, topic.name, partition.index)
    state = partition_state_text(topic, partition, context.states.stalls)
    cells: dict[str, Cell] = {
        "partition": TextRun(str(partition.index)),
        "leader": leader_column_cell(partition, changed),
        "replicas": replicas_cell(partition, context.states, topic),
        "isr": isr_cell(partition, changed, topic, context.states),
        "min": min_isr_cell(topic),
        "epoch": epoch_cell(partition),
        rates.RATE: context.rates.cell((topic.name, partition.index)),
        SIZE: marked_if_stale(
            size_cell(size_bytes, Tone.NORMAL if size_bytes else Tone.MUTED),
            broker_id in context.stale_brokers,
        ),
        "health": state,
    }
    if context.mutes_risks and state.tone is Tone.WARN and not topic.is_deleting:
        cells = {column: tuple(map(muted, as_line(cell))) for column, cell in cells.items()}
    symbol = CHANGED_SIGN if changed else ""
    if not context.with_topic:
        ordered = cells_in_order(_SINGLE_TOPIC_COLUMNS, cells)
        return Row(partition.index, ordered, sign=symbol, marked=partition.index in context.marks)
    key = (topic.name, partition.index)
    cells["topic"] = TextRun(safe(topic.name))
    return Row(key, cells_in_order(COLUMNS, cells), sign=symbol, marked=key in context.marks)
