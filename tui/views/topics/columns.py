"""The columns of the topic table. `TABLE`, at the end, declares each one."""

from collections.abc import Callable, Collection, Hashable, Iterable, Mapping
from dataclasses import field, replace
from functools import lru_cache
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes
from ktui.adapters.cluster.partition_states import State, TopicSummary, are_all_ok
from ktui.adapters.cluster.problems.spare_replicas import topics_without_spare_replica
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.stale_sizes import LOG_DIRS, brokers_with_stale_sizes, has_stale_size
from ktui.adapters.cluster.topics import Topic, TopicChunk, has_no_spare_replica
from ktui.adapters.problems.model import ProblemKind, ProblemSubject, problem_key
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.adapters.rates.long_means import bytes_per_day
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.cells import rates
from ktui.tui.cells.at_risk import muted
from ktui.tui.cells.columns import Column, Columns, Sort
from ktui.tui.cells.rates import RateRenderer, rate_sort_key
from ktui.tui.cells.values import size_cell
from ktui.tui.lists.topic_order import health_sort_key
from ktui.tui.text.formats import UNKNOWN, duration_ms, number, rate, size
from ktui.tui.text.partition_states import NO_SPARE_LABEL, summary_text, topic_health_text
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.text.traffic_changes import SHORT_MARK_WIDTH, ageless_mark, change_mark, mark_width_within
from ktui.tui.views.groups.topic_consumers import UNKNOWN_CONSUMERS, ConsumerIndex
from ktui.tui.views.last_write_times import NO_LAST_WRITES, LastWrites
from ktui.tui.views.topics.page.deletion_status import BEING_DELETED, describe_deletion
from ktui.widgets.tables.row_cells import NotedCell
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, TextRun, Tone, as_line, line

MIN_NAME_WIDTH: Final = 18
LAST_WRITE_COLUMN: Final = "written"
"""The key of the last write column. Last writes are requested for all visible rows only while it is shown."""
_MAX_HEALTH_WIDTH: Final = len("1 under-replicated")
_NO_SPARE_LABELS: Final[WeakKeyDictionary[TopicChunk, bool]] = WeakKeyDictionary()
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
            max(6, len(missing_value_text(snapshot, LOG_DIRS))),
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


class TopicLayout(NamedTuple):
    """What the widths and the presence of the columns depend on."""

    spark_width: int = rates.IN_TABLES.narrow
    widths: TopicColumnWidths = DEFAULT_WIDTHS
    shows_bytes: bool = False
    """Whether the sparklines show bytes instead of messages."""

    @property
    def is_health_wide(self) -> bool:
        return self.widths.health > len(NO_SPARE_LABEL)


_DEFAULT_LAYOUT: Final = TopicLayout()
_BYTE_LAYOUT: Final = TopicLayout(shows_bytes=True)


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
            missing_value_text(snapshot, LOG_DIRS),
            deletions={topic.name: describe_deletion(topic, snapshot) for topic in snapshot.topics.deleting},
            problems=problems,
            has_more_brokers=len(snapshot.brokers) > 1,
            stalls=Stalls.from_snapshot(snapshot),
            stale_brokers=brokers_with_stale_sizes(snapshot),
        )

    @property
    def layout(self) -> TopicLayout:
        """Return a layout with the columns that a row has cells for."""
        return _BYTE_LAYOUT if self.rates.byte_history else _DEFAULT_LAYOUT

    def has_single_replica_warning(self, name: str) -> bool:
        """Return whether the problem list warns that the topic cannot lose a broker.

        If there are many such topics, the list names only some, and one problem covers the rest.
        """
        known = self.problems.by_key
        return (
            problem_key(ProblemKind.ONE_COPY, ProblemSubject(topic=name)) in known
            or _OTHER_SINGLE_REPLICA_KEY in known
        )


@frozen
class TopicSortFacts:
    """The data needed to sort topics, besides the topics themselves."""

    sizes: DiskSizes = field(default_factory=DiskSizes)
    rates: RatesSnapshot = EMPTY_RATES
    written: LastWrites = NO_LAST_WRITES
    consumers: ConsumerIndex = UNKNOWN_CONSUMERS
    rate_rank: Callable[[RatesSnapshot, str], int] = rate_sort_key
    is_worst_first: bool = True
    """Whether unhealthy topics come before the busiest ones in the order by message rate."""
    stalls: Stalls | None = None


type TopicSort = Sort[Topic, TopicSortFacts, int | None]
"""The key is a rank: the smallest comes first, and None, for an unknown value, comes last."""


def _health_spec(layout: TopicLayout) -> ColumnSpec:
    # What the states leave of their greatest width goes to the names, not to further columns.
    saved = _MAX_HEALTH_WIDTH - layout.widths.health if layout.is_health_wide else 0
    return ColumnSpec("health", " HEALTH", layout.widths.health + 1, min_spare=saved)


def _name_cell(topic: Topic, context: TopicRowContext) -> Cell:
    return line(TextRun(safe(topic.name), value=topic.name), *_name_suffixes(topic, context))


def _name_suffixes(topic: Topic, context: TopicRowContext) -> Iterable[TextRun]:
    """Yield the labels that follow a topic's name: `internal`, and the reason why its deletion is blocked."""
    if topic.belongs_to_kafka:
        yield TextRun(" internal", Tone.MUTED, is_spare=True)
    deletion = context.deletions.get(topic.name, BEING_DELETED)
    if topic.is_deleting and deletion != BEING_DELETED:
        yield TextRun(f" {deletion}", Tone.WARN)


@lru_cache(maxsize=1_024)
def _partition_count_cell(count: int) -> TextRun:
    """Format a count in the four cells that its column can shrink to."""
    return TextRun(str(count) if count < 10_000 else f"{count // 1_000}k", value=count)


def _replication_factor_cell(topic: Topic, context: TopicRowContext) -> TextRun:
    is_fragile = context.has_more_brokers and has_no_spare_replica(topic)
    if not (is_fragile and context.has_single_replica_warning(topic.name)):
        return _replica_counts_cell(topic)
    fewest = topic.replication_factor
    more = "+" if (counts := topic.replica_counts) and counts.is_mixed else ""  # A range does not fit.
    # The sign is in front, so that the digits stay aligned.
    return TextRun(f"▲{number(fewest)}{more}", Tone.WARN, value=fewest)


# A cell that depends only on its topic can be cached, because a changed topic is a new object.
@lru_cache(maxsize=1_024)
def _replica_counts_cell(topic: Topic) -> TextRun:
    return TextRun(str(topic.replica_counts or UNKNOWN), value=topic.replication_factor)


@lru_cache(maxsize=64)
def _min_isr_cell(min_isr: int | None) -> TextRun:
    return TextRun(number(min_isr), Tone.MUTED)


def _health_cell(topic: Topic, context: TopicRowContext) -> TextRun:
    health = topic_health_text(topic, context.stalls, has_more_brokers=context.has_more_brokers)
    if context.mutes_risks and health.tone is Tone.WARN and not topic.is_deleting:
        health = muted(health)
    return TextRun(
        f" {health.text}", health.tone
    )  # The space separates it from the previous column's number.


def _message_rate_cell(topic: Topic, context: TopicRowContext) -> Cell:
    if context.rates.byte_history:
        return context.rates.cell(topic.name)
    return _sparkline_cell(topic, context, RateRenderer.cell)


def _byte_rate_cell(topic: Topic, context: TopicRowContext) -> Cell:
    if context.rates.byte_history:
        return _sparkline_cell(topic, context, RateRenderer.byte_cell)
    return context.rates.byte_cell(topic.name)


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


def _record_size_cell(topic: Topic, context: TopicRowContext) -> TextRun:
    each = (context.rates.ordered_by or context.rates.rates).record_bytes(topic.name)
    return TextRun("" if each is None else rate(round(each)), Tone.MUTED, value=each and round(each))


def _size_cell(topic: Topic, context: TopicRowContext) -> TextRun:
    bytes_on_disk = context.sizes.get(topic.name)
    if bytes_on_disk is None:
        return TextRun(context.size_unknown, value=None)
    return marked_if_stale(size_cell(bytes_on_disk), has_stale_size(topic, context.stale_brokers))


def _daily_growth_cell(topic: Topic, context: TopicRowContext) -> TextRun:
    """Format the bytes written per day, before retention and compaction."""
    per_day = bytes_per_day(context.rates.ordered_by or context.rates.rates, topic.name)
    if not per_day:
        return TextRun(UNKNOWN if per_day is None else "0", Tone.MUTED)
    return TextRun(f"+{size(round(per_day))}", value=round(per_day))


@lru_cache(maxsize=1_024)
def _retention_cell(topic: Topic) -> TextRun:
    return TextRun(retention_label(topic), Tone.MUTED, value=_effective_retention_ms(topic))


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


def _last_write_cell(topic: Topic, context: TopicRowContext) -> Cell:
    return context.written.cell(topic.name, context.rates.rates.with_lower_bounds.per_s(topic.name))


def _message_rate_key(topic: Topic, facts: TopicSortFacts) -> int:
    urgency = _urgency(topic, facts.stalls) if facts.is_worst_first else 0
    return 2 * facts.rate_rank(facts.rates, topic.name) + topic.belongs_to_kafka - urgency * _URGENCY_STEP


def is_unwritable(topic: Topic) -> bool:
    """Return whether the topic has a partition that is offline or under min ISR."""
    health = topic.health
    return bool(health.offline or health.under_min_isr)


def _urgency(topic: Topic, stalls: Stalls | None) -> int:
    """Return 3 for an offline topic, 2 for one that cannot be written, 1 for one that is at risk, and otherwise 0."""
    if is_unwritable(topic) or (stalls and stalls.count_in(topic.name)):
        return 3 if topic.health.offline else 2
    return 1 if topic.health.unhealthy else 0


def _byte_rate_key(topic: Topic, facts: TopicSortFacts) -> int | None:
    bytes_in = facts.rates.with_lower_bounds.bytes_per_s(topic.name)
    return None if bytes_in is None else -round(1_000 * bytes_in.per_s)


def _size_key(topic: Topic, facts: TopicSortFacts) -> int | None:
    bytes_on_disk = facts.sizes.by_topic.get(topic.name)
    return None if bytes_on_disk is None else -bytes_on_disk


def _daily_growth_key(topic: Topic, facts: TopicSortFacts) -> int | None:
    per_day = bytes_per_day(facts.rates, topic.name)
    return None if per_day is None else -round(per_day)


def _longest_retention_key(topic: Topic, _: TopicSortFacts) -> int | None:
    """Return a sort key that puts the topics that keep their records longest first."""
    retention_ms = _effective_retention_ms(topic)
    return None if retention_ms is None else -(1 << 63) if retention_ms < 0 else -retention_ms


def _last_write_key(topic: Topic, facts: TopicSortFacts) -> int | None:
    return facts.written.newest_first_rank(topic.name, facts.rates.with_lower_bounds.per_s(topic.name))


def _rates_revision(facts: TopicSortFacts) -> int:
    return facts.rates.revision


TABLE: Final[Columns[Topic, TopicRowContext, TopicLayout, TopicSort]] = Columns(
    Column(
        lambda layout: ColumnSpec(
            "name",
            "NAME",
            layout.widths.name,
            min_width=min(MIN_NAME_WIDTH, layout.widths.name),
            holds_names=True,
        ),
        _name_cell,
        is_presorted=True,
    ),
    Column(
        lambda layout: ColumnSpec(
            "partitions", "PART", 6, Align.RIGHT, min_width=4, yields_to_names=layout.is_health_wide
        ),
        lambda topic, _: _partition_count_cell(topic.partition_count),
        sort=Sort(lambda topic, _: -topic.partition_count),
    ),
    Column(
        lambda layout: ColumnSpec("rf", "RF", 3, Align.RIGHT, yields_to_names=layout.is_health_wide),
        _replication_factor_cell,
        help="replication factor; ▲ the topic cannot lose a broker",
        sort=Sort(lambda topic, _: topic.replication_factor, is_descending=False),
    ),
    Column(
        ColumnSpec("min", "MIN", 3, Align.RIGHT, rank=4, label="min isr"),
        lambda topic, _: _min_isr_cell(topic.settings.min_isr),
        sort=Sort(lambda topic, _: topic.settings.min_isr, is_descending=False),
    ),
    Column(
        _health_spec,
        _health_cell,
        help="the worst partition state and its partition count",
        sort=Sort(lambda topic, _: health_sort_key(topic)),
    ),
    Column(
        lambda layout: rates.messages_column(layout.spark_width, rank=3, shows_bytes=layout.shows_bytes),
        _message_rate_cell,
        help=rates.MESSAGES_HELP,
        terms=(
            ("no past", "the time before ktui started is unknown; enter says why"),
            ("stopped 7m", "traffic stopped, dropped, surged or started that long ago"),
            ("paused", "traffic stopped for a while, and has resumed"),
        ),
        sort=Sort(_message_rate_key, revision=_rates_revision),
    ),
    Column(
        lambda layout: rates.bytes_column(layout.spark_width, rank=3, shows_bytes=layout.shows_bytes),
        _byte_rate_cell,
        help=rates.BYTES_HELP,
        sort=Sort(_byte_rate_key, revision=_rates_revision),
    ),
    Column(
        ColumnSpec("record", "PER RECORD", 10, Align.RIGHT, rank=1, is_sortable=False, unit="bytes"),
        _record_size_cell,
        shown_if=lambda layout: layout.shows_bytes,
    ),
    Column(
        lambda layout: ColumnSpec(
            "size", "SIZE", layout.widths.size, Align.RIGHT, unit="bytes", yields_to_names=True
        ),
        _size_cell,
        help="total size of the leader replicas",
        sort=Sort(_size_key, revision=lambda facts: facts.sizes.revision),
    ),
    Column(
        ColumnSpec("day", "GROWTH/DAY", 10, Align.RIGHT, rank=6, min_spare=14, unit="bytes"),
        _daily_growth_cell,
        help="bytes written per day, from the last five minutes",
        sort=Sort(_daily_growth_key, revision=_rates_revision),
    ),
    Column(
        ColumnSpec("kept", "RETENTION", 11, min_width=9, rank=2, unit="ms"),
        lambda topic, _: _retention_cell(topic),
        help="retention time; compact keeps each key's latest record",
        sort=Sort(_longest_retention_key),
    ),
    Column(
        ColumnSpec(LAST_WRITE_COLUMN, "LAST WRITE", 10, rank=5, min_spare=10),
        _last_write_cell,
        help="latest record timestamp (Kafka 3.0 and later)",
        sort=Sort(_last_write_key, revision=_rates_revision),
    ),
    Column(
        ColumnSpec("readers", "GROUPS", 16, grow=True, min_width=10, max_width=48, rank=1),
        lambda topic, context: context.readers.cell(topic),
        help="consumer groups, worst first (not standalone consumers)",
        sort=Sort(
            lambda topic, facts: facts.consumers.worst_first_rank(topic),
            revision=lambda facts: facts.consumers,
        ),
    ),
    layout=_DEFAULT_LAYOUT,
)
