"""Builds the broker table's columns, rows and title, and the controller summary below it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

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
from ktui.frozen import frozen
from ktui.tui.cells import rates
from ktui.tui.cells.rates import RateRenderer, SparkWidths
from ktui.tui.cells.values import size_cell, time_cell
from ktui.tui.text.formats import DENIED, UNKNOWN, number, percent, rate, signed_percent
from ktui.tui.text.labels import BROKER_STATE_LABELS, CONTROLLER_SYMBOL, CORDONED_LABEL
from ktui.tui.text.node_states import broker_label, node_label, node_symbol
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.tables.rows import Row, cells_in_order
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


def columns(
    spark_width: int, *, has_counters: bool = False, shows_bytes: bool = False
) -> tuple[ColumnSpec, ...]:
    """Return the broker table's columns.

    `has_counters` adds the outgoing rate and the idle ratio, which only the brokers' own metrics provide.
    """
    disk_width = _PERCENT_WIDTH if disk_bar_width(spark_width) else len(DENIED)
    metric_columns = (
        ColumnSpec("bytes-out", "OUT/S", 7, Align.RIGHT, rank=3, label="bytes out/s"),
        ColumnSpec("idle", "IDLE", 5, Align.RIGHT, rank=4, unit="ratio"),
    )
    return (
        ColumnSpec("id", "ID", 5, Align.RIGHT),
        ColumnSpec("host", "HOST", 22, grow=True, min_width=15),
        ColumnSpec("rack", "RACK", 12, min_width=6, rank=7),
        ColumnSpec("state", "STATE", 14, holds_status=True),
        ColumnSpec("since", "SINCE", 8, rank=9),
        _gauge_column(ColumnSpec("leaders", "LEADERS", 7, Align.RIGHT), leaders_bar_width(spark_width)),
        ColumnSpec("replicas", "REPLICAS", 8, Align.RIGHT, rank=3),
        ColumnSpec("out", "OUT OF SYNC", 11, Align.RIGHT),
        ColumnSpec("skew", "LEADER SKEW", 11, Align.RIGHT, rank=6, label="skew", unit="ratio"),
        ColumnSpec("size", "SIZE", 5, Align.RIGHT, rank=1, unit="bytes"),
        _gauge_column(
            ColumnSpec("disk", "DISK", disk_width, Align.RIGHT, rank=1, unit="used ratio"),
            disk_bar_width(spark_width),
        ),
        ColumnSpec("free", "FREE", 8, Align.RIGHT, rank=4, unit="bytes"),
        *rates.rate_columns(spark_width, rank=2, shows_bytes=shows_bytes),
        *(metric_columns if has_counters else ()),
        ColumnSpec("version", "VERSION", 10, min_width=7, rank=5),
    )


SPARKS: Final = SparkWidths(0, 10, 14)
COLUMNS: Final = columns(SPARKS.narrow)
_COLUMNS_WITH_COUNTERS: Final = columns(SPARKS.narrow, has_counters=True)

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


SORTS: Final = ("id", "leaders", "replicas", "out", "size", "disk", rates.RATE, rates.BYTES)
GREATEST_FIRST: Final = frozenset(SORTS[1:])
DISK_USAGE_THRESHOLDS: Final = (0.95, 0.85)
"""The disk usage ratios at which the bar turns critical and warning, respectively."""
_DAY_S: Final = 86_400
NO_RATES: Final = RateRenderer(spark_width=SPARKS.narrow)


def rows(
    snapshot: ClusterSnapshot,
    times: TimeFormatter,
    now: float,
    sort: tuple[str, bool] = ("id", False),
    *,
    renderer: RateRenderer = NO_RATES,
    order: Sequence[int] | None = None,
    problems: Sequence[Problem] = (),
) -> list[Row]:
    """Return a row for each broker, including missing brokers.

    The rows follow the broker IDs in `order` if it is given, and `sort` otherwise.
    """
    leaders = _LeaderTotals.from_snapshot(snapshot)
    by_id = {broker.id: broker for broker in snapshot.brokers}
    ids = sorted_ids(snapshot, sort, renderer) if order is None else order
    return [
        _broker_row(snapshot, by_id[broker_id], times, now, leaders, renderer, problems) for broker_id in ids
    ]


def sorted_ids(
    snapshot: ClusterSnapshot, sort: tuple[str, bool], renderer: RateRenderer = NO_RATES
) -> list[int]:
    """Return the broker IDs sorted by a column: ascending for the ID and descending for others, unless reversed."""
    column, is_reversed = sort

    def sort_key(broker: Broker) -> tuple[float, int]:
        if column == rates.RATE:
            return rates.rate_sort_key(renderer.rates, broker.id), broker.id
        if column == rates.BYTES:
            current = renderer.rates.with_lower_bounds.bytes_per_s(broker.id)
            return -current.per_s if current else 1, broker.id
        value = _sort_value(snapshot, broker, column)
        return -value if column in GREATEST_FIRST else value, broker.id

    return [broker.id for broker in sorted(snapshot.brokers, key=sort_key, reverse=is_reversed)]


def _sort_value(snapshot: ClusterSnapshot, broker: Broker, column: str) -> float:
    """Return a broker's numeric value in a sort column, or -1 if its size or disk usage is unknown."""
    share = snapshot.shares.get(broker.id, BrokerShare())
    if column == "size":
        size_bytes = total_replica_bytes(snapshot, broker)
        return -1.0 if size_bytes is None else size_bytes
    if column == "disk":
        disk = total_disk_space(snapshot.sizes.directories.get(broker.id))
        return -1.0 if disk is None or not disk.total else 1 - disk.usable / disk.total
    values = {"leaders": share.leaders, "replicas": share.replicas, "out": share.replicas - share.in_sync}
    return float(values.get(column, broker.id))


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


def _broker_row(
    snapshot: ClusterSnapshot,
    broker: Broker,
    times: TimeFormatter,
    now: float,
    leaders: _LeaderTotals,
    renderer: RateRenderer,
    problems: Sequence[Problem],
) -> Row:
    health = broker_health(snapshot, broker, problems)
    cells: dict[str, Cell] = {
        "id": TextRun(str(broker.id)),
        "host": TextRun(broker_address(broker)),
        "rack": TextRun(safe(broker.rack) if broker.rack else "-", Tone.MUTED),
        "state": _state_cell(broker, health, now, is_cordoned=is_broker_cordoned(snapshot, broker.id)),
        "since": _since_cell(broker, times, now),
        **_partition_count_cells(snapshot, broker, leaders, leaders_bar_width(renderer.spark_width)),
        "size": marked_if_stale(
            size_cell(total_replica_bytes(snapshot, broker)), broker.id in brokers_with_stale_sizes(snapshot)
        ),
        **_disk_cells(snapshot, broker, disk_bar_width(renderer.spark_width)),
        **_rate_cells(broker.id, renderer),
        "version": TextRun(safe(broker.release or UNKNOWN), Tone.MUTED),
    }
    shown = _COLUMNS_WITH_COUNTERS if renderer.rates.exact else COLUMNS
    return Row(broker.id, cells_in_order(shown, cells), sign=_broker_symbol(snapshot, broker, health))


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


def _partition_count_cells(
    snapshot: ClusterSnapshot, broker: Broker, leaders: _LeaderTotals, bar_width: int
) -> dict[str, Cell]:
    """Return a broker's LEADERS, REPLICAS, OUT OF SYNC and SKEW cells."""
    if not snapshot.knows_topics:
        unknown = TextRun(UNKNOWN)
        return {
            "leaders": _gauge(unknown, None, bar_width),
            "replicas": unknown,
            "out": unknown,
            "skew": unknown,
        }
    share = snapshot.shares.get(broker.id, BrokerShare())
    out_of_sync = share.replicas - share.in_sync
    is_up = broker.state is BrokerState.UP
    skew = leaders.skew(share.leaders) if is_up else TextRun("-", Tone.MUTED)
    leader_share = share.leaders / leaders.most if leaders.most else 0.0
    led = None if may_lead_unseen(snapshot, broker.id) else share.leaders
    return {
        "leaders": _gauge(TextRun(number(led), value=led), leader_share, bar_width),
        "replicas": TextRun(number(share.replicas) if snapshot.knows_replicas else UNKNOWN),
        "out": TextRun(
            number(out_of_sync) if snapshot.knows_replicas else UNKNOWN,
            Tone.WARN if out_of_sync else Tone.MUTED,
        ),
        "skew": skew,
    }


def _disk_cells(snapshot: ClusterSnapshot, broker: Broker, bar_width: int) -> dict[str, Cell]:
    """Return a broker's disk usage and free space cells."""
    directories: Mapping[int, Sequence[LogDirUsage]] = snapshot.sizes.directories
    disk = total_disk_space(directories.get(broker.id)) if broker.state is BrokerState.UP else None
    if disk is None:
        mark = missing_value_text(snapshot, LOG_DIRECTORIES, broker_location(broker.id))
        text = mark.rjust(_PERCENT_WIDTH).ljust(_PERCENT_WIDTH + bar_width) if bar_width else mark
        return {"disk": TextRun(text, Tone.MUTED), "free": TextRun(UNKNOWN, Tone.MUTED)}
    used = 1 - disk.usable / disk.total if disk.total else 0.0
    tone = (
        Tone.BAD
        if used >= DISK_USAGE_THRESHOLDS[0]
        else Tone.WARN
        if used >= DISK_USAGE_THRESHOLDS[1]
        else Tone.GOOD
    )
    is_stale = broker.id in brokers_with_stale_sizes(snapshot)
    cell = _gauge(marked_if_stale(TextRun(disk.used_percent, value=used), is_stale), used, bar_width, tone)
    return {"disk": cell, "free": marked_if_stale(size_cell(disk.usable, Tone.MUTED), is_stale)}


def _rate_cells(broker: int, renderer: RateRenderer) -> dict[str, Cell]:
    """Return a broker's message and byte rate cells, plus outgoing rate and idle ratio if broker metrics exist."""
    cells: dict[str, Cell] = {
        rates.RATE: renderer.cell(broker),
        rates.BYTES: renderer.byte_cell(broker),
    }
    if not renderer.rates.exact:
        return cells
    out = renderer.rates.bytes_out_per_s(broker)
    idle = renderer.rates.handler_idle(broker)
    return {
        **cells,
        "bytes-out": TextRun(rate(out), Tone.MUTED, value=None if out is None else round(out)),
        "idle": TextRun(UNKNOWN if idle is None else f"{100 * idle:.0f}%", Tone.MUTED, value=idle),
    }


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
