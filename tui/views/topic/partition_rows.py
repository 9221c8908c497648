"""The rows of a topic's partitions, including the offsets that are polled while its page is open."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.tui.cells import rates
from ktui.tui.text.formats import UNKNOWN, ids
from ktui.tui.views.partitions import rows as partitions
from ktui.tui.views.partitions.rows import PartitionRowContext, partition_row
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun, Tone

if TYPE_CHECKING:
    from ktui.adapters.polling.topic_details import TopicDetails

_DETAIL_COLUMNS: Final = (
    ColumnSpec("end", "END", 14, Align.RIGHT, min_width=9, rank=2),
    ColumnSpec("start", "START", 14, Align.RIGHT, min_width=9, rank=3),
    ColumnSpec("eligible", "ELIGIBLE", 12, rank=4),
)


def columns(spark_width: int) -> tuple[ColumnSpec, ...]:
    """Return the partition columns, followed by the end offset, start offset and eligible leader replicas."""
    return (*partitions.single_topic_columns(spark_width), *_DETAIL_COLUMNS)


COLUMNS: Final = columns(rates.OF_PARTITIONS.narrow)


class TopicPartitionRows:
    """A table model with one row per partition of a topic, keyed by partition index."""

    def __init__(self, topic: Topic, context: PartitionRowContext, details: TopicDetails | None) -> None:
        self.topic = topic
        self._context = context
        self._details = details

    @property
    def count(self) -> int:
        return self.topic.partition_count

    def row(self, index: int) -> Row:
        row = partition_row(self.topic, partition_at(self.topic.table, index), self._context)
        return replace(row, cells=(*row.cells, *self._detail_cells(index)))

    def _detail_cells(self, index: int) -> tuple[Cell, ...]:
        """Return the cells for a partition's end offset, start offset and eligible leader replicas."""
        details = self._details
        if details is None:
            return cells_in_order(_DETAIL_COLUMNS, {}, default=TextRun(UNKNOWN, Tone.MUTED))
        cells = {
            "end": _offset_cell(details.latest.get(index)),
            "start": _offset_cell(details.earliest.get(index)),
            "eligible": _eligible_leaders_cell(details, index),
        }
        return cells_in_order(_DETAIL_COLUMNS, cells)

    def index_of(self, key: Hashable) -> int | None:
        return key if isinstance(key, int) and 0 <= key < self.count else None


def _offset_cell(offset: int | None) -> TextRun:
    return TextRun(UNKNOWN if offset is None else f"{offset:,}", Tone.MUTED)


def _eligible_leaders_cell(details: TopicDetails, index: int) -> TextRun:
    """Format the replicas outside the ISR that can become leader without data loss.

    Show a dash if there are none, or if the cluster does not track them.
    """
    eligible = (details.eligible_leaders or {}).get(index, ())
    return TextRun(ids(eligible) or "-", Tone.MUTED, value=tuple(eligible) or None)
