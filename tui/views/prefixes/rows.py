"""The columns, rows and sort orders of the totals by prefix."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.partition_states import State
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.stale_sizes import has_stale_size
from ktui.adapters.rates.keys import BytesRate
from ktui.adapters.topic_totals.totals import STATES_WORST_FIRST, TopicGroup
from ktui.frozen import frozen
from ktui.tui.cells.rates import BYTES, RATE, RateRenderer, rate_columns
from ktui.tui.text.formats import number
from ktui.tui.text.partition_states import summary_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.text.totals import total_size_text
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun

_MIN_NAME_WIDTH: Final = 16
HEALTH_WIDTH: Final = 20


def columns(
    spark_width: int, name_width: int = 40, health_width: int = HEALTH_WIDTH, *, shows_bytes: bool = False
) -> tuple[ColumnSpec, ...]:
    least = min(_MIN_NAME_WIDTH, name_width)
    return (
        ColumnSpec("name", "PREFIX", name_width, min_width=least, holds_names=True),
        ColumnSpec("topics", "TOPICS", 7, Align.RIGHT),
        ColumnSpec("partitions", "PART", 7, Align.RIGHT, rank=1),
        ColumnSpec("health", " HEALTH", health_width + 1, min_width=min(13, health_width + 1)),
        *rate_columns(spark_width, rank=2, shows_bytes=shows_bytes),
        ColumnSpec("size", "SIZE", 7, Align.RIGHT, unit="bytes"),
    )


COLUMNS: Final = columns(8)
SORTS: Final = (RATE, *(column.key for column in COLUMNS if column.key != RATE))


@frozen
class PrefixFigures:
    """The totals that change while the groups stay the same, by label."""

    rates: Mapping[str, float | None]
    sizes: Mapping[str, float | None]
    stalls: Stalls | None
    stale_brokers: frozenset[int]
    size_unknown: str
    byte_rate: Callable[[TopicGroup], BytesRate | None]
    """Sums a group's byte rate, which only the visible rows need unless they are sorted by it."""


def sort_groups(
    groups: Sequence[TopicGroup],
    figures: PrefixFigures,
    column: str,
    *,
    is_reversed: bool,
    is_worst_first: bool,
) -> list[TopicGroup]:
    """Sort groups that are in order of name. The greatest and worst come first, and unknown values last."""
    if column == "name":
        return list(reversed(groups) if is_reversed else groups)

    def severity(group: TopicGroup) -> float:
        state, partitions = group.health(figures.stalls)
        return -STATES_WORST_FIRST.index(state) * 1e9 + partitions

    def urgency(group: TopicGroup) -> int:
        rank = STATES_WORST_FIRST.index(group.health(figures.stalls).state)
        return min(rank, STATES_WORST_FIRST.index(State.NOT_LOADED))

    values: Mapping[str, Callable[[TopicGroup], float | None]] = {
        "topics": lambda group: len(group.topics),
        "partitions": lambda group: group.partitions,
        "health": severity,
        RATE: lambda group: figures.rates[group.label],
        BYTES: lambda group: current.per_s if (current := figures.byte_rate(group)) else None,
        "size": lambda group: figures.sizes[group.label],
    }

    def key(group: TopicGroup) -> tuple[int, bool, float]:
        value = values[column](group)
        return (
            urgency(group) if is_worst_first else 0,
            value is None,
            (1 if is_reversed else -1) * (value or 0.0),
        )

    return sorted(groups, key=key)


class PrefixRows(NamedRows):
    """A table model that builds the row of a group on demand."""

    def __init__(
        self, groups: Sequence[TopicGroup], labels: Sequence[str], figures: PrefixFigures, rates: RateRenderer
    ) -> None:
        """`labels` are in order of name, and stay the same object for as long as the groups do."""
        self.groups = groups
        self._labels = labels
        self._figures = figures
        self._rates = rates
        self._indexes = {group.label: index for index, group in enumerate(groups)}

    @property
    def count(self) -> int:
        return len(self.groups)

    def index_of(self, key: Hashable) -> int | None:
        return self._indexes.get(key) if isinstance(key, str) else None

    def column_names(self, key: str) -> NameParts:
        return [self._labels] if key == "name" else ()

    def row(self, index: int) -> Row:
        group = self.groups[index]
        health = summary_text(group.health(self._figures.stalls))
        cells: dict[str, Cell] = {
            "name": TextRun(safe(group.label), value=group.label),
            "topics": TextRun(number(len(group.topics))),
            "partitions": TextRun(number(group.partitions)),
            # The space separates it from the previous column's number.
            "health": TextRun(f" {health.text}", health.tone),
            RATE: self._rates.cell(group.label),
            BYTES: self._rates.byte_cell_of(group.label, self._figures.byte_rate(group)),
            "size": self._size_cell(group),
        }
        return Row(group.label, cells_in_order(COLUMNS, cells))

    def _size_cell(self, group: TopicGroup) -> TextRun:
        total = self._figures.sizes[group.label]
        stale = self._figures.stale_brokers
        if total is None:
            return TextRun(self._figures.size_unknown, value=None)
        is_stale = bool(stale) and any(has_stale_size(topic, stale) for topic in group.topics)
        return marked_if_stale(TextRun(total_size_text(total), value=total), is_stale)
