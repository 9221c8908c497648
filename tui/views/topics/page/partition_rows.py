"""The rows of a topic's partitions, including the offsets that are polled while its page is open."""

from collections.abc import Hashable
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.tui.cells import rates
from ktui.tui.cells.columns import Column, Columns
from ktui.tui.text.formats import UNKNOWN, ids
from ktui.tui.views.partitions import rows as partitions
from ktui.tui.views.partitions.rows import PartitionRowContext, partition_row
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun, Tone
lazy from ktui.adapters.polling.topic_details import TopicDetails


def _offset_cell(offset: int | None) -> TextRun:
    return TextRun(UNKNOWN if offset is None else f"{offset:,}", Tone.MUTED)


def _eligible_leaders_cell(index: int, details: TopicDetails) -> TextRun:
    """Format the replicas outside the ISR that can become leader without data loss.

    Show a dash if there are none, or if the cluster does not track them.
    """
    eligible = (details.eligible_leaders or {}).get(index, ())
    return TextRun(ids(eligible) or "-", Tone.MUTED, value=tuple(eligible) or None)


POLLED_COLUMNS: Final[Columns[int, TopicDetails]] = Columns(
    Column(
        ColumnSpec("end", "END", 14, Align.RIGHT, min_width=9, rank=2),
        lambda index, details: _offset_cell(details.latest.get(index)),
        terms=(("END START", "end offset and log start offset"),),
    ),
    Column(
        ColumnSpec("start", "START", 14, Align.RIGHT, min_width=9, rank=3),
        lambda index, details: _offset_cell(details.earliest.get(index)),
    ),
    Column(
        ColumnSpec("eligible", "ELIGIBLE", 12, rank=4),
        _eligible_leaders_cell,
        help="replicas that can become leader without data loss",
    ),
)
_NOT_POLLED: Final = (TextRun(UNKNOWN, Tone.MUTED),) * len(POLLED_COLUMNS.specs())


def columns(spark_width: int) -> tuple[ColumnSpec, ...]:
    """Return the partition columns, followed by the end offset, start offset and eligible leader replicas."""
    return (*partitions.single_topic_columns(spark_width), *POLLED_COLUMNS.specs())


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
        polled = _NOT_POLLED if self._details is None else POLLED_COLUMNS.cells(index, self._details)
        return replace(row, cells=(*row.cells, *polled))

    def index_of(self, key: Hashable) -> int | None:
        return key if isinstance(key, int) and 0 <= key < self.count else None
