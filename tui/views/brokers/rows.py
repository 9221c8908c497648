"""Builds the broker table's columns, rows and title, and the controller summary below it."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from ktui.adapters.brokers.latency.model import NOT_MEASURED, LatencySnapshot
from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.cordons import is_broker_cordoned
from ktui.adapters.cluster.misreported_brokers import hung_brokers, may_lead_unseen
from ktui.adapters.cluster.model import (
    Broker,
    BrokerState,
    ClusterSnapshot,
    LogDirUsage,
    ReadFailure,
    broker_location,
)
from ktui.adapters.cluster.problems.node_states import (
    NodeCondition,
    NodeHealth,
    broker_health,
    voter_health,
)
from ktui.adapters.cluster.stale_sizes import LOG_DIRS, brokers_with_stale_sizes, total_replica_bytes
from ktui.adapters.problems.model import Problem
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.frozen import frozen
from ktui.tui.cells import rates
from ktui.tui.cells.columns import Column, Columns, Sort
from ktui.tui.cells.rates import RateRenderer, SparkWidths
from ktui.tui.cells.response_times import RESPONSE_HELP, response_cell, response_column
from ktui.tui.cells.values import size_cell, time_cell
from ktui.tui.text.formats import DENIED, UNKNOWN, number, percent, rate, signed_percent
from ktui.tui.text.labels import BROKER_STATE_LABELS, CONTROLLER_SYMBOL, CORDONED_LABEL
from ktui.tui.text.node_states import broker_label, node_label, node_symbol
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Line, TextRun, Tone, line

_PERCENT_WIDTH: Final = 5


def leaders_bar_width(spark_width: int) -> int:
    """Return the width of the LEADERS bar for a sparkline width, or 0 if the terminal is too narrow for it."""
    return max(0, spark_width - 5)


def disk_bar_width(spark_width: int) -> int:
    """Return the width of the disk usage bar for a sparkline width."""
    return max(0, spark_width // 2 - 1)


def _gauge_column(number_column: ColumnSpec, bar_width: int) -> ColumnSpec:
    """Widen a column for a bar. As with sparklines, the title is above the number and the bar follows it."""
    if not bar_width:
        return number_column
    title = number_column.title.rjust(number_column.width) + " " * bar_width
    return replace(number_column, title=title, width=len(title))


def _gauge(value: TextRun, share: float | None, bar_width: int, tone: Tone = Tone.ACCENT) -> Line:
    """Return the cell for a `_gauge_column`, whose bar includes the space after the number."""
    return (value, TextRun(" "), *share_bar(share, bar_width - 1, tone)) if bar_width else (value,)


SPARKS: Final = SparkWidths(0, 10, 14)

LOG_DIRECTORIES: Final = LOG_DIRS
"""The name of the read failure that is reported when a broker's log directories cannot be read."""


@frozen
class BrokerDiskSpace:
    """The total and usable bytes of all volumes that hold a broker's log directories."""

    total: int
    usable: int

    @property
    def used_percent(self) -> str:
        return percent(self.total - self.usable, self.total)


def total_disk_space(directories: Sequence[LogDirUsage] | None) -> BrokerDiskSpace | None:
    """Sum the disk space of log directories, or return None if there are none or any size is unknown.

    Directories with the same total and usable size are assumed to share a volume and are counted once.
    """
    if not directories:
        return None
    volumes: set[tuple[int, int]] = set()
    for directory in directories:
        if directory.total_bytes is None or directory.usable_bytes is None:
            return None
        volumes.add((directory.total_bytes, directory.usable_bytes))
    return BrokerDiskSpace(sum(total for total, _ in volumes), sum(usable for _, usable in volumes))


DISK_USAGE_THRESHOLDS: Final = (0.95, 0.85)
"""The disk usage ratios at which the bar turns critical and warning, respectively."""
_DAY_S: Final = 86_400
_UNKNOWN_RANK: Final = 1
"""The rank of an unknown value, which follows the negated known ones."""
NO_RATES: Final = RateRenderer(spark_width=SPARKS.narrow)


@frozen
class _LeaderTotals:
    """The number of partitions led by live brokers, and the number of live brokers."""

    all: int
    brokers: int
    most: int
    """The most partitions that one broker leads, which fill the LEADERS bar."""

    @staticmethod
    def from_snapshot(snapshot: ClusterSnapshot) -> _LeaderTotals:
        up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
        led = [snapshot.shares[id].leaders for id in up if id in snapshot.shares]
        return _LeaderTotals(sum(led), len(up), max(led, default=0))

    def skew(self, led: int) -> TextRun:
        """Format the deviation of a broker's leader count from the average as a signed percentage."""
        ratio = led * self.brokers / self.all - 1 if self.all else None
        return TextRun("-" if ratio is None else signed_percent(ratio), Tone.MUTED, value=ratio)


class _Layout(NamedTuple):
    spark_width: int = SPARKS.narrow
    has_counters: bool = False
    shows_bytes: bool = False
    has_response_times: bool = False


class _Shown(NamedTuple):
    """The broker of a row, with what several of its cells need."""

    broker: Broker
    health: NodeHealth
    share: BrokerShare
    disk: BrokerDiskSpace | None
    has_stale_sizes: bool


class _Context(NamedTuple):
    snapshot: ClusterSnapshot
    times: TimeFormatter
    now: float
    leaders: _LeaderTotals
    renderer: RateRenderer
    latency: LatencySnapshot


class _SortFacts(NamedTuple):
    snapshot: ClusterSnapshot
    rates: RatesSnapshot


type _Sort = Sort[Broker, _SortFacts, float]
"""The key is a rank, and the smallest comes first."""


def broker_address(broker: Broker) -> str:
    """Return a broker's `host:port`, or the unknown marker if its host is not known."""
    return UNKNOWN if broker.host is None else safe(f"{broker.host}:{broker.port}")


def address_and_rack(broker: Broker) -> str:
    """Return a broker's address and rack, omitting unknown parts.

    Neither is known for a broker that left before ktui connected.
    """
    rack = f"rack {safe(broker.rack)}" if broker.rack else ""
    return ", ".join(filter(None, (broker_address(broker) if broker.host else "", rack)))


def _broker_symbol(snapshot: ClusterSnapshot, broker: Broker, health: NodeHealth) -> str:
    """Return the symbol in front of a broker's row: its state if it is not up, or the controller symbol."""
    if not health.is_up:
        return node_symbol(health).text
    return CONTROLLER_SYMBOL if is_controller(snapshot, broker.id) else ""


def is_controller(snapshot: ClusterSnapshot, broker: int) -> bool:
    """Return whether a broker is the active controller, as is possible with ZooKeeper or combined KRaft roles."""
    return snapshot.controller is not None and snapshot.controller.id == broker


def state_cell(
    broker: Broker, now: float, *, is_unanswered: bool = False, is_cordoned: bool | None = None
) -> Cell:
    """Return the STATE cell of a broker outside a snapshot. `is_unanswered` means that no broker responds."""
    health = broker_health(ClusterSnapshot(), broker)
    if is_unanswered and health.is_up:
        health = NodeHealth(NodeCondition.NOT_RESPONDING)
    return _state_cell(broker, health, now, is_cordoned=is_cordoned)


def _state_cell(
    broker: Broker, health: NodeHealth, now: float, *, is_cordoned: bool | None = None
) -> TextRun:
    """Return the STATE cell. `not responding` fills the column, so its duration is only in the details."""
    if health.is_up and is_cordoned:
        return TextRun(CORDONED_LABEL, Tone.WARN)
    return broker_label(broker, health, None if health.condition is NodeCondition.NOT_RESPONDING else now)


def describe_broker_outage(
    broker: Broker, times: TimeFormatter, now: float, *, faults: Sequence[ReadFailure] = ()
) -> str:
    """Describe a broker that is not up, such as `down since 18:39:44`."""
    state = BROKER_STATE_LABELS[broker.state]
    since = broker.outage_since or broker.since
    is_hung = broker.state is BrokerState.MISSING and broker.id in hung_brokers(faults)
    if since is None:
        return f"is {state}{' and may be hung' if is_hung else ''}"
    when = times.clock(since) if now - since < _DAY_S else times.short(since, now)
    return f"{state} since {when}{', possibly hung' if is_hung else ''}"


def _since_cell(broker: Broker, times: TimeFormatter, now: float) -> TextRun:
    """Format the time at which a live broker registered, or at which any other broker entered its state."""
    at = broker.outage_since or (broker.registered_at if broker.state is BrokerState.UP else None)
    at = broker.since if at is None else at
    return time_cell(UNKNOWN if at is None else times.short(at, now), at)


def _response_spark_width(spark_width: int) -> int:
    return max(3, spark_width // 2)


def _share_of(broker: Broker, snapshot: ClusterSnapshot) -> BrokerShare:
    return snapshot.shares.get(broker.id, BrokerShare())


def _leaders_cell(row: _Shown, context: _Context) -> Cell:
    bar_width = leaders_bar_width(context.renderer.spark_width)
    if not context.snapshot.knows_topics:
        return _gauge(TextRun(UNKNOWN), None, bar_width)
    most = context.leaders.most
    led = None if may_lead_unseen(context.snapshot, row.broker.id) else row.share.leaders
    return _gauge(TextRun(number(led), value=led), row.share.leaders / most if most else 0.0, bar_width)


def _replicas_cell(row: _Shown, context: _Context) -> Cell:
    is_known = context.snapshot.knows_topics and context.snapshot.knows_replicas
    return TextRun(number(row.share.replicas) if is_known else UNKNOWN)


def _out_of_sync_cell(row: _Shown, context: _Context) -> Cell:
    if not context.snapshot.knows_topics:
        return TextRun(UNKNOWN)
    count = row.share.replicas - row.share.in_sync
    return TextRun(
        number(count) if context.snapshot.knows_replicas else UNKNOWN, Tone.WARN if count else Tone.MUTED
    )


def _out_of_sync_rank(broker: Broker, facts: _SortFacts) -> float:
    share = _share_of(broker, facts.snapshot)
    return share.in_sync - share.replicas


def _skew_cell(row: _Shown, context: _Context) -> Cell:
    if not context.snapshot.knows_topics:
        return TextRun(UNKNOWN)
    is_up = row.broker.state is BrokerState.UP
    return context.leaders.skew(row.share.leaders) if is_up else TextRun("-", Tone.MUTED)


def _size_rank(broker: Broker, facts: _SortFacts) -> float:
    size_bytes = total_replica_bytes(facts.snapshot, broker)
    return _UNKNOWN_RANK if size_bytes is None else -size_bytes


def _disk_spec(layout: _Layout) -> ColumnSpec:
    bar_width = disk_bar_width(layout.spark_width)
    width = _PERCENT_WIDTH if bar_width else len(DENIED)
    return _gauge_column(ColumnSpec("disk", "DISK", width, Align.RIGHT, rank=1, unit="used ratio"), bar_width)


def _disk_cell(row: _Shown, context: _Context) -> Cell:
    bar_width = disk_bar_width(context.renderer.spark_width)
    if (disk := row.disk) is None:
        mark = missing_value_text(context.snapshot, LOG_DIRECTORIES, broker_location(row.broker.id))
        text = mark.rjust(_PERCENT_WIDTH).ljust(_PERCENT_WIDTH + bar_width) if bar_width else mark
        return TextRun(text, Tone.MUTED)
    used = 1 - disk.usable / disk.total if disk.total else 0.0
    critical, warning = DISK_USAGE_THRESHOLDS
    tone = Tone.BAD if used >= critical else Tone.WARN if used >= warning else Tone.GOOD
    percentage = marked_if_stale(TextRun(disk.used_percent, value=used), row.has_stale_sizes)
    return _gauge(percentage, used, bar_width, tone)


def _disk_rank(broker: Broker, facts: _SortFacts) -> float:
    disk = total_disk_space(facts.snapshot.sizes.directories.get(broker.id))
    return _UNKNOWN_RANK if disk is None or not disk.total else disk.usable / disk.total - 1


def _free_cell(row: _Shown, _: _Context) -> Cell:
    if row.disk is None:
        return TextRun(UNKNOWN, Tone.MUTED)
    return marked_if_stale(size_cell(row.disk.usable, Tone.MUTED), row.has_stale_sizes)


def _byte_rate_rank(broker: Broker, facts: _SortFacts) -> float:
    current = facts.rates.with_lower_bounds.bytes_per_s(broker.id)
    return -current.per_s if current else _UNKNOWN_RANK


def _bytes_out_cell(row: _Shown, context: _Context) -> Cell:
    out = context.renderer.rates.bytes_out_per_s(row.broker.id)
    return TextRun(rate(out), Tone.MUTED, value=None if out is None else round(out))


def _idle_cell(row: _Shown, context: _Context) -> Cell:
    idle = context.renderer.rates.handler_idle(row.broker.id)
    return TextRun(UNKNOWN if idle is None else f"{100 * idle:.0f}%", Tone.MUTED, value=idle)


TABLE: Final[Columns[_Shown, _Context, _Layout, _Sort]] = Columns(
    Column(
        ColumnSpec("id", "ID", 5, Align.RIGHT),
        lambda row, _: TextRun(str(row.broker.id)),
        sort=Sort(lambda broker, _: broker.id, is_descending=False),
    ),
    Column(
        ColumnSpec("host", "HOST", 22, grow=True, min_width=15),
        lambda row, _: TextRun(broker_address(row.broker)),
    ),
    Column(
        ColumnSpec("rack", "RACK", 12, min_width=6, rank=7),
        lambda row, _: TextRun(safe(row.broker.rack) if row.broker.rack else "-", Tone.MUTED),
    ),
    Column(
        ColumnSpec("state", "STATE", 14, holds_status=True),
        lambda row, context: _state_cell(
            row.broker,
            row.health,
            context.now,
            is_cordoned=is_broker_cordoned(context.snapshot, row.broker.id),
        ),
    ),
    Column(
        ColumnSpec("since", "SINCE", 8, rank=9),
        lambda row, context: _since_cell(row.broker, context.times, context.now),
    ),
    Column(
        lambda layout: response_column(_response_spark_width(layout.spark_width)),
        lambda row, context: response_cell(
            context.latency.brokers.get(row.broker.id), _response_spark_width(context.renderer.spark_width)
        ),
        help=RESPONSE_HELP,
        shown_if=lambda layout: layout.has_response_times,
    ),
    Column(
        lambda layout: _gauge_column(
            ColumnSpec("leaders", "LEADERS", 7, Align.RIGHT), leaders_bar_width(layout.spark_width)
        ),
        _leaders_cell,
        help="partitions that the broker leads; REPLICAS: all it hosts",
        sort=Sort(lambda broker, facts: -_share_of(broker, facts.snapshot).leaders),
    ),
    Column(
        ColumnSpec("replicas", "REPLICAS", 8, Align.RIGHT, rank=3),
        _replicas_cell,
        sort=Sort(lambda broker, facts: -_share_of(broker, facts.snapshot).replicas),
    ),
    Column(
        ColumnSpec("out", "OUT OF SYNC", 11, Align.RIGHT),
        _out_of_sync_cell,
        help="replicas on this broker that are not in the ISR",
        sort=Sort(_out_of_sync_rank),
    ),
    Column(
        ColumnSpec("skew", "LEADER SKEW", 11, Align.RIGHT, rank=6, label="skew", unit="ratio"),
        _skew_cell,
        help="how far the broker's leader count is from the average",
    ),
    Column(
        ColumnSpec("size", "SIZE", 5, Align.RIGHT, rank=1, unit="bytes"),
        lambda row, context: marked_if_stale(
            size_cell(total_replica_bytes(context.snapshot, row.broker)), row.has_stale_sizes
        ),
        help="total size of the broker's replicas",
        sort=Sort(_size_rank),
    ),
    Column(
        _disk_spec,
        _disk_cell,
        terms=(("DISK FREE", "disk usage and free space of the log directories"),),
        sort=Sort(_disk_rank),
    ),
    Column(ColumnSpec("free", "FREE", 8, Align.RIGHT, rank=4, unit="bytes"), _free_cell),
    Column(
        lambda layout: rates.messages_column(layout.spark_width, rank=2, shows_bytes=layout.shows_bytes),
        lambda row, context: context.renderer.cell(row.broker.id),
        sort=Sort(lambda broker, facts: rates.rate_sort_key(facts.rates, broker.id)),
    ),
    Column(
        lambda layout: rates.bytes_column(layout.spark_width, rank=2, shows_bytes=layout.shows_bytes),
        lambda row, context: context.renderer.byte_cell(row.broker.id),
        sort=Sort(_byte_rate_rank),
    ),
    Column(
        ColumnSpec("bytes-out", "OUT/S", 7, Align.RIGHT, rank=3, label="bytes out/s"),
        _bytes_out_cell,
        shown_if=lambda layout: layout.has_counters,
    ),
    Column(
        ColumnSpec("idle", "IDLE", 5, Align.RIGHT, rank=4, unit="ratio"),
        _idle_cell,
        shown_if=lambda layout: layout.has_counters,
    ),
    Column(
        ColumnSpec("version", "VERSION", 10, min_width=7, rank=5),
        lambda row, _: TextRun(safe(row.broker.release or UNKNOWN), Tone.MUTED),
    ),
    layout=_Layout(),
)
COLUMNS: Final = TABLE.specs()


def columns(
    spark_width: int,
    *,
    has_counters: bool = False,
    shows_bytes: bool = False,
    has_response_times: bool = False,
) -> tuple[ColumnSpec, ...]:
    """Return the broker table's columns.

    `has_counters` adds the outgoing rate and the idle ratio, which only the brokers' own metrics provide. A replay
    has no response times.
    """
    return TABLE.specs(_Layout(spark_width, has_counters, shows_bytes, has_response_times))


def rows(
    snapshot: ClusterSnapshot,
    times: TimeFormatter,
    now: float,
    sort: tuple[str, bool] = ("id", False),
    *,
    renderer: RateRenderer = NO_RATES,
    order: Sequence[int] | None = None,
    problems: Sequence[Problem] = (),
    latency: LatencySnapshot = NOT_MEASURED,
) -> list[Row]:
    """Return a row for each broker, including missing brokers.

    The rows follow the broker IDs in `order` if it is given, and `sort` otherwise.
    """
    context = _Context(snapshot, times, now, _LeaderTotals.from_snapshot(snapshot), renderer, latency)
    layout = _Layout(has_counters=bool(renderer.rates.exact), has_response_times=bool(latency.brokers))
    stale = brokers_with_stale_sizes(snapshot)

    def row(broker: Broker) -> Row:
        health = broker_health(snapshot, broker, problems)
        is_up = broker.state is BrokerState.UP
        disk = total_disk_space(snapshot.sizes.directories.get(broker.id)) if is_up else None
        shown = _Shown(broker, health, _share_of(broker, snapshot), disk, broker.id in stale)
        return Row(
            broker.id, TABLE.cells(shown, context, layout), sign=_broker_symbol(snapshot, broker, health)
        )

    by_id = {broker.id: broker for broker in snapshot.brokers}
    ids = sorted_ids(snapshot, sort, renderer) if order is None else order
    return [row(by_id[broker_id]) for broker_id in ids]


def sorted_ids(
    snapshot: ClusterSnapshot, sort: tuple[str, bool], renderer: RateRenderer = NO_RATES
) -> list[int]:
    """Return the broker IDs sorted by a column: ascending for the ID and descending for others, unless reversed."""
    column, is_reversed = sort
    rank = TABLE.sort(column).key_with(_SortFacts(snapshot, renderer.rates))
    ordered = sorted(snapshot.brokers, key=lambda broker: (rank(broker), broker.id), reverse=is_reversed)
    return [broker.id for broker in ordered]


def title(snapshot: ClusterSnapshot, problems: Sequence[Problem] = ()) -> Line:
    """Return the title of the broker list, such as `Brokers  3 known, 1 down`."""
    if not snapshot.brokers_loaded:
        return line(TextRun("Brokers", Tone.TITLE), TextRun("  loading…", Tone.MUTED))
    parts = [f"{len(snapshot.brokers):,} known"]
    counts = Counter(broker_health(snapshot, broker, problems).condition for broker in snapshot.brokers)
    implied = (NodeCondition.NOT_RESPONDING, NodeCondition.UNKNOWN) if snapshot.is_unanswered else ()
    shown = (
        each for each in reversed(NodeCondition) if counts[each] and each not in (NodeCondition.UP, *implied)
    )
    parts += (f"{counts[each]:,} {node_label(NodeHealth(each)).text}" for each in shown)
    if snapshot.is_unanswered:
        is_unknown = snapshot.authentication_fault or snapshot.has_bootstrap_failed
        parts.append("state unknown" if is_unknown else "none responding")
    tone = Tone.MUTED if len(parts) == 1 else Tone.BAD
    return line(TextRun("Brokers", Tone.TITLE), TextRun(f"  {', '.join(parts)}", tone))


def controllers_line(snapshot: ClusterSnapshot, *, since: str = "") -> Line:
    """Return a line that shows the quorum leader and whether each other voter has caught up.

    The line is empty if there is no quorum.
    """
    quorum = snapshot.quorum
    if quorum is None:
        return ()
    runs: list[TextRun] = [TextRun("Controllers", Tone.TITLE)]
    for voter in quorum.voters:
        if voter.id == quorum.leader_id:
            runs.append(
                TextRun(
                    f"  {voter.id} {CONTROLLER_SYMBOL} leader{since} (epoch {quorum.leader_epoch})",
                    Tone.ACCENT,
                )
            )
            continue
        label = node_label(voter_health(snapshot, voter))
        runs.append(TextRun(f"  {voter.id} {label.text}", label.tone))
    return tuple(runs)
