"""The columns, rows and sort orders of the topic table."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import field, replace
from functools import lru_cache
from typing import Final, NamedTuple, Protocol
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partition_states import State, TopicSummary, are_all_ok
from ktui.adapters.cluster.problems.spare_replicas import topics_without_spare_replica
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes, has_stale_size
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap, has_no_spare_replica
from ktui.adapters.problems.model import ProblemKind, ProblemSubject, problem_key
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.adapters.rates.long_means import bytes_per_day
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.cells import rates
from ktui.tui.cells.at_risk import muted
from ktui.tui.cells.names import topic_names
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.cells.values import size_cell
from ktui.tui.lists.name_order import NameOrder, count_names_before
from ktui.tui.lists.ordering import LIMIT
from ktui.tui.lists.selection import TopicSelector
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.lists.topic_order import OrderedTopics, SortKey, health_sort_key, sort_topics
from ktui.tui.text.formats import UNKNOWN, duration_ms, number, rate, size
from ktui.tui.text.partition_states import NO_SPARE_LABEL, summary_text, topic_health_text
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.text.traffic_changes import SHORT_MARK_WIDTH, ageless_mark, change_mark, mark_width_within
from ktui.tui.views.brokers.rows import LOG_DIRECTORIES
from ktui.tui.views.last_write_times import NO_LAST_WRITES, LastWrites
from ktui.tui.views.topic.deletion_status import BEING_DELETED, describe_deletion
from ktui.tui.views.topics.consumers import UNKNOWN_CONSUMERS, ConsumerIndex
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.reused_rows import ReusableRows
from ktui.widgets.tables.row_cells import NotedCell
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Line, TextRun, Tone, as_line, line

MIN_NAME_WIDTH: Final = 18
LAST_WRITE_COLUMN: Final = "written"
"""The key of the last write column. Last writes are requested for all visible rows only while it is shown."""
_MAX_HEALTH_WIDTH: Final = len("1 under-replicated")
_NO_SPARE_LABELS: Final[WeakKeyDictionary[TopicChunk, bool]] = WeakKeyDictionary()
_RECORD_SIZE: Final = ColumnSpec(
    "record", "PER RECORD", 10, Align.RIGHT, rank=1, is_sortable=False, unit="bytes"
)
_URGENCY_STEP: Final = 1 << 60
_OTHER_SINGLE_REPLICA_KEY: Final = problem_key(ProblemKind.ONE_COPY, ProblemSubject(place="*"))


class TopicColumnWidths(NamedTuple):
    """The widths that the name, health and size columns need for their contents."""

    name: int = 60
    health: int = _MAX_HEALTH_WIDTH
    size: int = 8

    @staticmethod
    def from_snapshot(snapshot: ClusterSnapshot) -> TopicColumnWidths:
        """Compute the column widths for the topics in a snapshot."""
        chunks = snapshot.topics.chunks
        has_label = len(snapshot.brokers) > 1 and any(map(_has_no_spare_label, chunks))
        return TopicColumnWidths(
            max([8, *(chunk.longest_name for chunk in chunks)]),
            len(NO_SPARE_LABEL if has_label else "HEALTH")
            if are_all_ok(snapshot)
            else _unhealthy_width(snapshot),
            max(6, len(missing_value_text(snapshot, LOG_DIRECTORIES))),
        )


def _unhealthy_width(snapshot: ClusterSnapshot) -> int:
    """Return the width that holds any topic's state. It follows from the cluster's counts, so no topic is read."""
    if Stalls.from_snapshot(snapshot):
        return _MAX_HEALTH_WIDTH
    health = snapshot.topics.health
    counts = {
        State.OFFLINE: health.offline,
        State.UNDER_MIN_ISR: health.under_min_isr,
        State.AT_MIN_ISR: health.at_min_isr,
        State.UNDER_REPLICATED: max(
            0, health.unhealthy - health.offline - health.under_min_isr - health.at_min_isr
        ),
        State.NOT_LOADED: health.not_loaded,
        State.ISR_UNKNOWN: health.without_replicas,
        State.REASSIGNING: health.moving,
        State.DELETING: len(snapshot.topics.deleting),
    }
    texts = [summary_text(TopicSummary(state, count)).text for state, count in counts.items() if count]
    return min(_MAX_HEALTH_WIDTH, max(map(len, [NO_SPARE_LABEL, *texts])))


def _has_no_spare_label(chunk: TopicChunk) -> bool:
    """Return whether a topic is labelled `no spare`. The label for a single replica is shorter."""
    if chunk not in _NO_SPARE_LABELS:
        names = set(topics_without_spare_replica(chunk))
        _NO_SPARE_LABELS[chunk] = bool(names) and any(
            topic.replication_factor != 1 for topic in chunk.topics if topic.name in names
        )
    return _NO_SPARE_LABELS[chunk]


DEFAULT_WIDTHS: Final = TopicColumnWidths()


def columns(
    spark_width: int, held: TopicColumnWidths = DEFAULT_WIDTHS, *, shows_bytes: bool = False
) -> tuple[ColumnSpec, ...]:
    """Return the columns of the topic table, each no wider than its contents need."""
    is_health_wide = held.health > len(NO_SPARE_LABEL)
    # What the states leave of their greatest width goes to the names, not to further columns.
    saved = _MAX_HEALTH_WIDTH - held.health if is_health_wide else 0
    return (
        ColumnSpec("name", "NAME", held.name, min_width=min(MIN_NAME_WIDTH, held.name), holds_names=True),
        ColumnSpec("partitions", "PART", 6, Align.RIGHT, min_width=4, yields_to_names=is_health_wide),
        ColumnSpec("rf", "RF", 3, Align.RIGHT, yields_to_names=is_health_wide),
        ColumnSpec("min", "MIN", 3, Align.RIGHT, rank=4, label="min isr"),
        ColumnSpec("health", " HEALTH", held.health + 1, leaves=saved),
        *rates.rate_columns(spark_width, rank=3, shows_bytes=shows_bytes),
        *((_RECORD_SIZE,) if shows_bytes else ()),
        ColumnSpec("size", "SIZE", held.size, Align.RIGHT, unit="bytes", yields_to_names=True),
        ColumnSpec("day", "GROWTH/DAY", 10, Align.RIGHT, rank=6, leaves=14, unit="bytes"),
        ColumnSpec("kept", "RETENTION", 11, min_width=9, rank=2, unit="ms"),
        ColumnSpec(LAST_WRITE_COLUMN, "LAST WRITE", 10, rank=5, leaves=10),
        ColumnSpec("readers", "GROUPS", 16, grow=True, min_width=10, max_width=48, rank=1),
    )


COLUMNS: Final = columns(rates.IN_TABLES.narrow)
_BYTE_COLUMNS: Final = columns(rates.IN_TABLES.narrow, shows_bytes=True)


def title(shown: int, total: int | None) -> Line:
    """Format the title with the number of listed topics. `total` is None if hidden topics are counted separately."""
    count = number(shown) if total is None else f"{number(shown)} of {number(total)}"
    return (TextRun("Topics", Tone.TITLE), TextRun(f"  {count}", Tone.MUTED))


@frozen
class TopicRowContext:
    """The data needed to render topic rows, besides the topics themselves."""

    sizes: Mapping[str, int] = field(default_factory=dict)
    size_unknown: str = UNKNOWN
    """The placeholder for an unknown size: `?`, or a label that says that access was denied."""
    rates: RateRenderer = field(default_factory=RateRenderer)
    deletions: Mapping[str, str] = field(default_factory=dict)
    """The deletion status of each topic that is being deleted, by name."""
    marks: Collection[Hashable] = frozenset()
    """The keys of rows to draw as marked. Views leave this empty, because the table applies their marks."""
    problems: ProblemsSnapshot = NOT_CHECKED
    readers: ConsumerIndex = UNKNOWN_CONSUMERS
    written: LastWrites = NO_LAST_WRITES
    has_more_brokers: bool = False
    """Whether the cluster has several brokers, so that a topic could have more than one replica."""
    stalls: Stalls | None = None
    mutes_risks: bool = False
    stale_brokers: frozenset[int] = frozenset()
    shows_changes: bool = False

    @staticmethod
    def from_snapshot(snapshot: ClusterSnapshot, problems: ProblemsSnapshot) -> TopicRowContext:
        """Create a context with the sizes, deletions and broker count of a snapshot, and the given problems."""
        return TopicRowContext(
            snapshot.sizes.by_topic,
            missing_value_text(snapshot, LOG_DIRECTORIES),
            deletions={topic.name: describe_deletion(topic, snapshot) for topic in snapshot.topics.deleting},
            problems=problems,
            has_more_brokers=len(snapshot.brokers) > 1,
            stalls=Stalls.from_snapshot(snapshot),
            stale_brokers=brokers_with_stale_sizes(snapshot),
        )

    @property
    def columns(self) -> tuple[ColumnSpec, ...]:
        """Return the columns that a row has cells for."""
        return _BYTE_COLUMNS if self.rates.byte_history else COLUMNS

    def has_single_replica_warning(self, name: str) -> bool:
        """Return whether the problem list warns that the topic cannot lose a broker.

        If there are many such topics, the list names only some, and one problem covers the rest.
        """
        known = self.problems.by_key
        return (
            problem_key(ProblemKind.ONE_COPY, ProblemSubject(topic=name)) in known
            or _OTHER_SINGLE_REPLICA_KEY in known
        )


class TopicIndex(Protocol):
    """An immutable list of topics that can be accessed by row or by name."""

    @property
    def count(self) -> int: ...

    def at(self, row: int) -> Topic | None:
        """Return the topic at a row, or None if it has been deleted."""

    def name_at(self, row: int) -> str:
        """Return the name of the topic at a row, even if it has been deleted."""

    def row_of(self, name: str) -> int | None:
        """Return the row of the named topic, or None if it is not listed."""


class TopicsByName:
    """A `TopicIndex` that presents a topic map in name order without copying it into a list."""

    def __init__(self, topics: TopicMap, *, is_reversed: bool = False) -> None:
        self.topics = topics
        self._is_reversed = is_reversed
        self._order = NameOrder.for_topics(topics)

    @property
    def count(self) -> int:
        return len(self.topics)

    def _apply_direction(self, row: int) -> int:
        """Return the row counted from the end if the order is reversed, and unchanged otherwise."""
        return self.count - 1 - row if self._is_reversed else row

    def at(self, row: int) -> Topic:
        """Return the topic at a row."""
        return self.topics.topic_at(self._order.place(self._apply_direction(row)))

    def name_at(self, row: int) -> str:
        return self.at(row).name

    def row_of(self, name: str) -> int | None:
        """Return the row of the named topic, or None if it is not listed."""
        position = count_names_before(self.topics, name)
        if position == self.count or self.topics.topic_at(position).name != name:
            return None
        return self._apply_direction(self._order.row(position))


class TopicRows(NamedRows, ReusableRows):
    """A table model that builds topic rows on demand from a topic index."""

    def __init__(self, index: TopicIndex, context: TopicRowContext) -> None:
        self.index = index
        self.context: TopicRowContext = context

    @property
    def count(self) -> int:
        return self.index.count

    def row(self, index: int) -> Row:
        topic = self.index.at(index)
        if topic is None:
            return deleted_topic_row(self.index.name_at(index), self.context.columns)
        return topic_row(topic, self.context)

    def item_at(self, index: int) -> Hashable:
        return self.index.at(index) or self.index.name_at(index)

    def column_names(self, key: str) -> NameParts:
        if key == "name" and isinstance(self.index, TopicsByName | OrderedTopics):
            return topic_names(self.index.topics)
        return ()

    def index_of(self, key: Hashable) -> int | None:
        return self.index.row_of(key) if isinstance(key, str) else None


def topic_row(topic: Topic, context: TopicRowContext) -> Row:
    """Build the table row for one topic."""
    shown_rates = context.rates.ordered_by or context.rates.rates
    bytes_on_disk = context.sizes.get(topic.name)
    partitions, replication_factor, min_isr, retention_cell = _fixed_cells(topic)
    health = topic_health_text(topic, context.stalls, has_more_brokers=context.has_more_brokers)
    if context.mutes_risks and health.tone is Tone.WARN and not topic.is_deleting:
        health = muted(health)
    is_fragile = context.has_more_brokers and has_no_spare_replica(topic)
    if is_fragile and context.has_single_replica_warning(topic.name):
        fewest = topic.replication_factor
        more = "+" if (counts := topic.replica_counts) and counts.is_mixed else ""  # A range does not fit.
        # The sign is in front, so that the digits stay aligned.
        replication_factor = TextRun(f"▲{number(fewest)}{more}", Tone.WARN, value=fewest)
    cells: dict[str, Cell] = {
        "name": line(TextRun(safe(topic.name), value=topic.name), *_name_suffixes(topic, context)),
        "partitions": partitions,
        "rf": replication_factor,
        "min": min_isr,
        # The space separates it from the previous column's number.
        "health": TextRun(f" {health.text}", health.tone),
        **_rate_cells(topic, context),
        "size": TextRun(context.size_unknown, value=None)
        if bytes_on_disk is None
        else marked_if_stale(size_cell(bytes_on_disk), has_stale_size(topic, context.stale_brokers)),
        "day": _daily_growth_cell(bytes_per_day(shown_rates, topic.name)),
        "kept": retention_cell,
        LAST_WRITE_COLUMN: context.written.cell(
            topic.name, context.rates.rates.with_lower_bounds.per_s(topic.name)
        ),
        "readers": context.readers.cell(topic),
    }
    return Row(topic.name, cells_in_order(context.columns, cells), marked=topic.name in context.marks)


def _rate_cells(topic: Topic, context: TopicRowContext) -> dict[str, Cell]:
    """Return the message and byte rates. A sparkline of bytes comes with the size per record."""
    renderer = context.rates
    name = topic.name
    if not renderer.byte_history:
        return {
            rates.RATE: _sparkline_cell(topic, context, RateRenderer.cell),
            rates.BYTES: renderer.byte_cell(name),
        }
    each = (renderer.ordered_by or renderer.rates).record_bytes(name)
    return {
        rates.RATE: renderer.cell(name),
        rates.BYTES: _sparkline_cell(topic, context, RateRenderer.byte_cell),
        "record": TextRun("" if each is None else rate(round(each)), Tone.MUTED, value=each and round(each)),
    }


def _sparkline_cell(
    topic: Topic, context: TopicRowContext, render: Callable[[RateRenderer, str], Cell]
) -> Cell:
    """Return the rate and the sparkline. Beside a mark, the sparkline covers the same time in fewer cells.

    If too few would remain to show the change, the table moves the mark beside the name where it can.
    """
    renderer = context.rates
    change = (renderer.drawn.changes or {}).get(topic.name) if context.shows_changes else None
    if change is None or topic.belongs_to_kafka:
        return render(renderer, topic.name)
    mark_width = mark_width_within(renderer.spark_width)
    shrunk = replace(renderer, spark_width=renderer.spark_width - mark_width, mark_width=mark_width)
    if renderer.spark_width - SHORT_MARK_WIDTH >= rates.IN_TABLES.narrow:
        return render(shrunk, topic.name)
    marks = (change_mark(change, renderer.rates.at, SHORT_MARK_WIDTH), ageless_mark(change))
    return NotedCell.of(as_line(render(shrunk, topic.name)), as_line(render(renderer, topic.name)), marks)


def _daily_growth_cell(per_day: float | None) -> TextRun:
    """Format the bytes written per day, before retention and compaction."""
    if not per_day:
        return TextRun(UNKNOWN if per_day is None else "0", Tone.MUTED)
    return TextRun(f"+{size(round(per_day))}", value=round(per_day))


@lru_cache(maxsize=1_024)
def _fixed_cells(topic: Topic) -> tuple[TextRun, ...]:
    """Return the cells that depend only on the topic: partition count, RF, min ISR and retention.

    They can be cached, because a changed topic is a new object. The name is excluded, because its rendering
    depends on the terminal.
    """
    return (
        TextRun(_partition_count_text(topic.partition_count), value=topic.partition_count),
        TextRun(str(topic.replica_counts or UNKNOWN), value=topic.replication_factor),
        TextRun(number(topic.settings.min_isr), Tone.MUTED),
        TextRun(retention_label(topic), Tone.MUTED, value=_effective_retention_ms(topic)),
    )


def _partition_count_text(count: int) -> str:
    """Format a count in the four cells that its column can shrink to."""
    return str(count) if count < 10_000 else f"{count // 1_000}k"


def _effective_retention_ms(topic: Topic) -> int | None:
    """Return the retention time, which is -1 if records are never deleted for their age, or None if unknown."""
    return -1 if topic.settings.has_retention is False else topic.settings.retention_ms


def retention(topic: Topic) -> str:
    """Format the topic's retention time, or its cleanup policy if it is only compacted."""
    if topic.settings.is_only_compacted:
        return safe(topic.settings.cleanup_policy or "")
    return duration_ms(_effective_retention_ms(topic))


def retention_label(topic: Topic) -> str:
    """Format the topic's retention and cleanup policy as `7d`, `compact`, or `7d compact` if both apply."""
    is_both = topic.settings.has_retention and topic.settings.is_compacted
    return retention(topic) + (" compact" if is_both else "")


def deleted_topic_row(name: str, specs: Sequence[ColumnSpec] = ()) -> Row:
    """Build the placeholder row for a topic that has been deleted."""
    cells = {"name": TextRun(safe(name), Tone.MUTED), "health": TextRun(" deleted", Tone.MUTED)}
    return Row(name, cells_in_order(specs or COLUMNS, cells, default=TextRun("", Tone.MUTED)), Tone.MUTED)


def _name_suffixes(topic: Topic, context: TopicRowContext) -> Iterable[TextRun]:
    """Yield the labels that follow a topic's name: `internal`, and the reason why its deletion is blocked."""
    if topic.belongs_to_kafka:
        yield TextRun(" internal", Tone.MUTED, is_spare=True)
    deletion = context.deletions.get(topic.name, BEING_DELETED)
    if topic.is_deleting and deletion != BEING_DELETED:
        yield TextRun(f" {deletion}", Tone.WARN)


def sort_key(
    column: str,
    sizes: Mapping[str, int],
    of_now: RatesSnapshot = EMPTY_RATES,
    *,
    written: LastWrites = NO_LAST_WRITES,
    consumers: ConsumerIndex = UNKNOWN_CONSUMERS,
    rate_rank: Callable[[RatesSnapshot, str], int] = rates.rate_sort_key,
    is_worst_first: bool = True,
    stalls: Stalls | None = None,
) -> SortKey:
    """Return the ascending sort key for a column. `of_now` holds the current message rates."""

    def by_bytes(topic: Topic) -> int | None:
        bytes_in = of_now.with_lower_bounds.bytes_per_s(topic.name)
        return None if bytes_in is None else -round(1_000 * bytes_in.per_s)

    def by_growth(topic: Topic) -> int | None:
        per_day = bytes_per_day(of_now, topic.name)
        return None if per_day is None else -round(per_day)

    def by_rate(topic: Topic) -> int:
        urgency = _urgency(topic, stalls) if is_worst_first else 0
        return 2 * rate_rank(of_now, topic.name) + topic.belongs_to_kafka - urgency * _URGENCY_STEP

    orders: dict[str, SortKey] = {
        "partitions": lambda topic: -topic.partition_count,
        "rf": lambda topic: topic.replication_factor,
        "min": lambda topic: topic.settings.min_isr,
        "health": health_sort_key,
        "size": lambda topic: -sizes[topic.name] if topic.name in sizes else None,
        rates.BYTES: by_bytes,
        "day": by_growth,
        "kept": _longest_retention_key,
        LAST_WRITE_COLUMN: lambda topic: written.newest_first_rank(
            topic.name, of_now.with_lower_bounds.per_s(topic.name)
        ),
        "readers": consumers.worst_first_rank,
        rates.RATE: by_rate,
    }
    return orders[column]


def _longest_retention_key(topic: Topic) -> int | None:
    """Return a sort key that puts the topics that keep their records longest first."""
    retention_ms = _effective_retention_ms(topic)
    return None if retention_ms is None else -(1 << 63) if retention_ms < 0 else -retention_ms


def default_sort_column(topics: TopicMap) -> str:
    """Return the initial sort column: the message rate, or the name if there are very many topics.

    Every order except by name lists a limited number of topics, and none may be missing at first.
    """
    return rates.RATE if len(topics) <= LIMIT else "name"


def initial_topic_index(topics: TopicMap) -> TopicIndex:
    """Return the topics to list at startup in the default order, before any rate is known."""
    listed = run_steps_sync(TopicSelector(is_listed).select(topics))
    if default_sort_column(topics) == "name":
        return TopicsByName(listed)
    return run_steps_sync(sort_topics(listed, sort_key(rates.RATE, {}), is_reversed=False))


def is_listed(topic: Topic) -> bool:
    """Return whether a topic is listed by default.

    Internal topics are listed only while they reject writes, because groups then cannot commit.
    """
    return not topic.belongs_to_kafka or _is_unwritable(topic)


def _is_unwritable(topic: Topic) -> bool:
    """Return whether the topic has a partition that is offline or under min ISR."""
    health = topic.health
    return bool(health.offline or health.under_min_isr)


def _urgency(topic: Topic, stalls: Stalls | None) -> int:
    """Return 3 for an offline topic, 2 for one that cannot be written, 1 for one that is at risk, and otherwise 0."""
    if _is_unwritable(topic) or (stalls and stalls.count_in(topic.name)):
        return 3 if topic.health.offline else 2
    return 1 if topic.health.unhealthy else 0


SORTS: Final = (rates.RATE, *(column.key for column in COLUMNS if column.key != rates.RATE))
GREATEST_FIRST: Final = frozenset(SORTS) - {"name", "rf", "min"}
