"""The columns, rows and sort orders of the totals by prefix."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.cluster.partition_states import State
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.stale_sizes import has_stale_size
from ktui.adapters.rates.keys import BytesRate
from ktui.adapters.topics.prefixes.totals import STATES_WORST_FIRST, TopicGroup
from ktui.frozen import frozen
from ktui.tui.cells.columns import Column, Columns, Sort
from ktui.tui.cells.rates import BYTES_HELP, MESSAGES_HELP, RateRenderer, bytes_column, messages_column
from ktui.tui.text.formats import number
from ktui.tui.text.partition_states import summary_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.text.totals import total_size_text
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, TextRun

_MIN_NAME_WIDTH: Final = 16
HEALTH_WIDTH: Final = 20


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


class PrefixLayout(NamedTuple):
    """What the widths of the columns depend on."""

    spark_width: int = 8
    name_width: int = 40
    health_width: int = HEALTH_WIDTH
    shows_bytes: bool = False


class _Context(NamedTuple):
    figures: PrefixFigures
    rates: RateRenderer


def _health_cell(group: TopicGroup, context: _Context) -> TextRun:
    health = summary_text(group.health(context.figures.stalls))
    return TextRun(
        f" {health.text}", health.tone
    )  # The space separates it from the previous column's number.


def _severity(group: TopicGroup, figures: PrefixFigures) -> float:
    state, partitions = group.health(figures.stalls)
    return -STATES_WORST_FIRST.index(state) * 1e9 + partitions


def _size_cell(group: TopicGroup, context: _Context) -> TextRun:
    total = context.figures.sizes[group.label]
    stale = context.figures.stale_brokers
    if total is None:
        return TextRun(context.figures.size_unknown, value=None)
    is_stale = bool(stale) and any(has_stale_size(topic, stale) for topic in group.topics)
    return marked_if_stale(TextRun(total_size_text(total), value=total), is_stale)


TABLE: Final[Columns[TopicGroup, _Context, PrefixLayout, Sort[TopicGroup, PrefixFigures, float | None]]] = (
    Columns(
        Column(
            lambda layout: ColumnSpec(
                "name",
                "PREFIX",
                layout.name_width,
                min_width=min(_MIN_NAME_WIDTH, layout.name_width),
                holds_names=True,
            ),
            lambda group, _: TextRun(safe(group.label), value=group.label),
            help="ends at . _ or -; a topic without a prefix has its own row",
            is_presorted=True,
        ),
        Column(
            ColumnSpec("topics", "TOPICS", 7, Align.RIGHT),
            lambda group, _: TextRun(number(len(group.topics))),
            sort=Sort(lambda group, _: len(group.topics)),
        ),
        Column(
            ColumnSpec("partitions", "PART", 7, Align.RIGHT, rank=1),
            lambda group, _: TextRun(number(group.partitions)),
            sort=Sort(lambda group, _: group.partitions),
        ),
        Column(
            lambda layout: ColumnSpec(
                "health", " HEALTH", layout.health_width + 1, min_width=min(13, layout.health_width + 1)
            ),
            _health_cell,
            help="the worst partition state and its partition count",
            sort=Sort(_severity),
        ),
        Column(
            lambda layout: messages_column(layout.spark_width, rank=2, shows_bytes=layout.shows_bytes),
            lambda group, context: context.rates.cell(group.label),
            help=MESSAGES_HELP,
            sort=Sort(lambda group, figures: figures.rates[group.label]),
        ),
        Column(
            lambda layout: bytes_column(layout.spark_width, rank=2, shows_bytes=layout.shows_bytes),
            lambda group, context: context.rates.byte_cell_of(group.label, context.figures.byte_rate(group)),
            help=BYTES_HELP,
            sort=Sort(
                lambda group, figures: current.per_s if (current := figures.byte_rate(group)) else None
            ),
        ),
        Column(
            ColumnSpec("size", "SIZE", 7, Align.RIGHT, unit="bytes"),
            _size_cell,
            help="total size of the leader replicas",
            sort=Sort(lambda group, figures: figures.sizes[group.label]),
        ),
        layout=PrefixLayout(),
    )
)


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
    sort = TABLE.sort(column)
    sign = -1 if sort.is_descending != is_reversed else 1

    def urgency(group: TopicGroup) -> int:
        rank = STATES_WORST_FIRST.index(group.health(figures.stalls).state)
        return min(rank, STATES_WORST_FIRST.index(State.NOT_LOADED))

    def key(group: TopicGroup) -> tuple[int, bool, float]:
        value = sort.key(group, figures)
        return urgency(group) if is_worst_first else 0, value is None, sign * (value or 0.0)

    return sorted(groups, key=key)


class PrefixRows(NamedRows):
    """A table model that builds the row of a group on demand."""

    def __init__(
        self, groups: Sequence[TopicGroup], labels: Sequence[str], figures: PrefixFigures, rates: RateRenderer
    ) -> None:
        """`labels` are in order of name, and stay the same object for as long as the groups do."""
        self.groups = groups
        self._labels = labels
        self._context = _Context(figures, rates)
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
        return Row(group.label, TABLE.cells(group, self._context))
