"""The rows of the broker table, and the line of controllers below it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, DirectoryUse
from ktui.frozen import frozen
from ktui.tui.cells import rates
from ktui.tui.cells.byte_rates import bytes_cell
from ktui.tui.cells.rates import RateLook, SparkWidths
from ktui.tui.text.faults import mark_for
from ktui.tui.text.formats import DENIED, UNKNOWN, age, number, percent, signed_percent, size
from ktui.tui.text.quorum_lag import has_log
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import Times
from ktui.tui.text.words import CONTROLLER_SIGN, STATE_SIGN, STATE_TONE, STATE_WORD
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, Cell, ColumnSpec, Line, Run, Tone, line


def leaders_bar(spark_width: int) -> int:
    """The width of the bar, given that of sparklines; 0 where words need the room."""
    return max(0, spark_width - 5)


def disk_bar(spark_width: int) -> int:
    return max(0, spark_width // 2 - 1)


def columns(spark_width: int, *, has_counters: bool = False) -> tuple[ColumnSpec, ...]:
    """`has_counters`: whether brokers tell of their own what goes out and how idle they are."""
    told = (
        ColumnSpec("bytes-out", "OUT/S", 7, Align.RIGHT, rank=3),
        ColumnSpec("idle", "IDLE", 5, Align.RIGHT, rank=4),
    )
    return (
        ColumnSpec("id", "ID", 5, Align.RIGHT),
        ColumnSpec("host", "HOST", 22, grow=True, min_width=16),
        ColumnSpec("rack", "RACK", 12, min_width=6, rank=7),
        ColumnSpec("state", "STATE", 14, min_width=13),
        ColumnSpec("since", "SINCE", 8, rank=9),
        ColumnSpec("leaders", "LEADERS", leaders_bar(spark_width) + 7, Align.RIGHT),
        ColumnSpec("replicas", "REPLICAS", 8, Align.RIGHT, rank=3),
        ColumnSpec("out", "OUT OF SYNC", 11, Align.RIGHT),
        ColumnSpec("skew", "SKEW", 6, Align.RIGHT, rank=6),
        ColumnSpec("size", "SIZE", 5, Align.RIGHT, rank=1),
        ColumnSpec("disk", "DISK", max(len(DENIED), disk_bar(spark_width) + 5), Align.RIGHT, rank=1),
        ColumnSpec("free", "FREE", 8, Align.RIGHT, rank=4),
        rates.column(spark_width),
        rates.bytes_column(rank=2),
        *(told if has_counters else ()),
        ColumnSpec("version", "VERSION", 10, min_width=7, rank=5),
    )


SPARKS: Final = SparkWidths(0, 10, 14)
COLUMNS: Final = columns(SPARKS.narrow)

LOG_DIRECTORIES: Final = "log dirs"
"""What the fault is called when a broker's log directories could not be read."""


@frozen
class Disk:
    """The volumes of a broker's log directories together, in bytes."""

    total: int
    usable: int

    @property
    def used_percent(self) -> str:
        return percent(self.total - self.usable, self.total)


def disk_of(directories: Sequence[DirectoryUse] | None) -> Disk | None:
    """None when it is not known of all of them; equal volumes (same total and free) are counted once."""
    if not directories:
        return None
    volumes: set[tuple[int, int]] = set()
    for directory in directories:
        if directory.total_bytes is None or directory.usable_bytes is None:
            return None
        volumes.add((directory.total_bytes, directory.usable_bytes))
    return Disk(sum(total for total, _ in volumes), sum(usable for _, usable in volumes))


SORTS: Final = ("id", "leaders", "replicas", "out", "size", "disk", rates.RATE)
GREATEST_FIRST: Final = frozenset(SORTS[1:])
FULL: Final = (0.95, 0.85)
"""From here on a disk is nearly full, and soon will be."""
_DAY_S: Final = 86_400
NO_RATES: Final = RateLook(spark_width=SPARKS.narrow)


def rows(
    snapshot: ClusterSnapshot,
    times: Times,
    now: float,
    sort: tuple[str, bool] = ("id", False),
    *,
    look: RateLook = NO_RATES,
    order: Sequence[int] | None = None,
) -> list[Row]:
    """One row a broker, the missing ones included; in the given order of ids where there is one."""
    leaders = _Leaders.of(snapshot)
    by_id = {broker.id: broker for broker in snapshot.brokers}
    ids = sorted_ids(snapshot, sort, look) if order is None else order
    return [_row(snapshot, by_id[known], times, now, leaders, look) for known in ids]


def sorted_ids(snapshot: ClusterSnapshot, sort: tuple[str, bool], look: RateLook = NO_RATES) -> list[int]:
    """The brokers in the order of a column: ids rising, all else falling, unless reversed."""
    column, is_reversed = sort

    def place(broker: Broker) -> tuple[float, int]:
        if column == rates.RATE:
            return rates.rates_order(look.rates, broker.id), broker.id
        value = _sort_value(snapshot, broker, column)
        return -value if column in GREATEST_FIRST else value, broker.id

    return [broker.id for broker in sorted(snapshot.brokers, key=place, reverse=is_reversed)]


def _sort_value(snapshot: ClusterSnapshot, broker: Broker, column: str) -> float:
    share = snapshot.shares.get(broker.id, BrokerShare())
    if column == "size":
        held = _held_bytes(snapshot, broker)
        return -1.0 if held is None else held
    if column == "disk":
        disk = disk_of(snapshot.sizes.directories.get(broker.id))
        return -1.0 if disk is None or not disk.total else 1 - disk.usable / disk.total
    values = {"leaders": share.leaders, "replicas": share.replicas, "out": share.replicas - share.in_sync}
    return float(values.get(column, broker.id))


def _held_bytes(snapshot: ClusterSnapshot, broker: Broker) -> int | None:
    """Of all its replicas; None where it is away, or has not told of those that it has."""
    if broker.state is not BrokerState.UP or broker.id not in snapshot.sizes.directories:
        return None
    is_empty = snapshot.knows_topics and broker.id not in snapshot.shares
    return snapshot.sizes.by_broker.get(broker.id, 0 if is_empty else None)


@frozen
class _Leaders:
    """How many partitions are led, by how many brokers."""

    all: int
    brokers: int

    @staticmethod
    def of(snapshot: ClusterSnapshot) -> _Leaders:
        up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
        return _Leaders(sum(snapshot.shares[id].leaders for id in up if id in snapshot.shares), len(up))

    def skew(self, led: int) -> str:
        return signed_percent(led * self.brokers / self.all - 1) if self.all else "-"


def _row(
    snapshot: ClusterSnapshot, broker: Broker, times: Times, now: float, leaders: _Leaders, look: RateLook
) -> Row:
    cells = (
        Run(str(broker.id)),
        Run(address(broker)),
        Run(safe(broker.rack) if broker.rack else "-", Tone.MUTED),
        state_cell(broker, now, is_unanswered=snapshot.is_unanswered),
        Run(_since(broker, times, now), Tone.MUTED),
        *_share_cells(snapshot, broker, leaders, leaders_bar(look.spark_width)),
        Run(size(_held_bytes(snapshot, broker))),
        *_disk_cells(snapshot, broker, disk_bar(look.spark_width)),
        *_rate_cells(broker.id, look),
        Run(safe(broker.version or UNKNOWN), Tone.MUTED),
    )
    return Row(broker.id, cells, sign=_sign(snapshot, broker))


def address(broker: Broker) -> str:
    return UNKNOWN if broker.host is None else safe(f"{broker.host}:{broker.port}")


def whereabouts(broker: Broker) -> str:
    """Address and rack as far as they are known: nothing tells them of a broker that left before ktui came."""
    rack = f"rack {safe(broker.rack)}" if broker.rack else ""
    return ", ".join(filter(None, (address(broker) if broker.host else "", rack)))


def _sign(snapshot: ClusterSnapshot, broker: Broker) -> str:
    if broker.state is not BrokerState.UP:
        return STATE_SIGN[broker.state]
    return CONTROLLER_SIGN if is_controller(snapshot, broker.id) else ""


def is_controller(snapshot: ClusterSnapshot, broker: int) -> bool:
    """Whether this broker is the active controller: in ZooKeeper mode, or with combined roles in KRaft."""
    return snapshot.controller is not None and snapshot.controller.id == broker


def state_cell(broker: Broker, now: float, *, is_unanswered: bool = False) -> Cell:
    """`up`, while brokers answer; the others with how long by now."""
    if is_unanswered and broker.state is BrokerState.UP:
        return Run("no response", Tone.BAD)
    word = STATE_WORD[broker.state]
    tone = STATE_TONE[broker.state]
    # Shutting down takes seconds, and the words leave no room for them.
    if broker.state in (BrokerState.UP, BrokerState.SHUTTING_DOWN) or broker.since is None:
        return Run(word, tone)
    return Run(f"{word} {age(now - broker.since)}", tone)


def absence(broker: Broker, times: Times, now: float) -> str:
    """Of one that is not up: `left at 18:39:44`, `left on Nov 12`, `is fenced since 18:39:44`."""
    is_gone = broker.state is BrokerState.MISSING
    word = "left" if is_gone else f"has been {STATE_WORD[broker.state]}"
    if broker.since is None:
        return f"is {STATE_WORD[broker.state]}"
    is_new = now - broker.since < _DAY_S
    when = times.clock(broker.since) if is_new else times.short(broker.since, now)
    return f"{word} {('at' if is_new else 'on') if is_gone else 'since'} {when}"


def _since(broker: Broker, times: Times, now: float) -> str:
    if broker.state is BrokerState.UP and broker.registered_at is not None:
        return times.short(broker.registered_at, now)
    return UNKNOWN if broker.since is None else times.short(broker.since, now)


def _share_cells(snapshot: ClusterSnapshot, broker: Broker, leaders: _Leaders, bar: int) -> tuple[Cell, ...]:
    if not snapshot.knows_topics:
        return (Run(UNKNOWN),) * 4
    share = snapshot.shares.get(broker.id, BrokerShare())
    out = share.replicas - share.in_sync
    is_up = broker.state is BrokerState.UP
    skew = leaders.skew(share.leaders) if is_up else "-"
    part = share.leaders / leaders.all if leaders.all else 0.0
    return (
        (*share_bar(part, bar), Run(f"{number(share.leaders):>7}")),
        Run(number(share.replicas) if snapshot.knows_replicas else UNKNOWN),
        Run(number(out) if snapshot.knows_replicas else UNKNOWN, Tone.WARN if out else Tone.MUTED),
        Run(skew, Tone.MUTED),
    )


def _disk_cells(snapshot: ClusterSnapshot, broker: Broker, bar: int) -> tuple[Cell, Run]:
    directories: Mapping[int, Sequence[DirectoryUse]] = snapshot.sizes.directories
    disk = disk_of(directories.get(broker.id)) if broker.state is BrokerState.UP else None
    if disk is None:
        mark = mark_for(snapshot, LOG_DIRECTORIES, f"broker {broker.id}")
        return Run(mark, Tone.MUTED), Run(UNKNOWN, Tone.MUTED)
    used = 1 - disk.usable / disk.total if disk.total else 0.0
    tone = Tone.BAD if used >= FULL[0] else Tone.WARN if used >= FULL[1] else Tone.GOOD
    cell = (*share_bar(used, bar, tone), Run(f"{disk.used_percent:>5}"))
    return cell, Run(size(disk.usable), Tone.MUTED)


def _rate_cells(broker: int, look: RateLook) -> tuple[Cell, ...]:
    cells = (look.cell(broker), bytes_cell(look.rates.bytes_per_s(broker)))
    if not look.rates.exact:
        return cells
    out, idle = look.rates.bytes_out_per_s(broker), look.rates.handler_idle(broker)
    return (
        *cells,
        Run(size(None if out is None else round(out)), Tone.MUTED),
        Run(UNKNOWN if idle is None else f"{100 * idle:.0f}%", Tone.MUTED),
    )


def title(snapshot: ClusterSnapshot) -> Line:
    """`Brokers  3 known, 1 missing`."""
    if not snapshot.brokers_loaded:
        return line(Run("Brokers", Tone.TITLE), Run("  loading…", Tone.MUTED))
    parts = [f"{len(snapshot.brokers):,} known"]
    for state in (BrokerState.MISSING, BrokerState.FENCED, BrokerState.SHUTTING_DOWN):
        how_many = sum(1 for broker in snapshot.brokers if broker.state is state)
        if how_many:
            parts.append(f"{how_many:,} {STATE_WORD[state]}")
    if snapshot.is_unanswered:
        parts.append("none responding")
    tone = Tone.MUTED if len(parts) == 1 else Tone.BAD
    return line(Run("Brokers", Tone.TITLE), Run(f"  {', '.join(parts)}", tone))


def controllers_line(snapshot: ClusterSnapshot) -> Line:
    """`Controllers  101 ◆ leader e7   102 caught up   103 caught up`; empty where there is no quorum."""
    quorum = snapshot.quorum
    if quorum is None:
        return ()
    runs: list[Run] = [Run("Controllers", Tone.TITLE)]
    for voter in quorum.voters:
        if voter.id == quorum.leader_id:
            runs.append(
                Run(f"  {voter.id} {CONTROLLER_SIGN} leader (epoch {quorum.leader_epoch})", Tone.ACCENT)
            )
            continue
        caught_up = has_log(snapshot, voter)
        words = {True: "caught up", False: "LAGGING", None: UNKNOWN}[caught_up]
        runs.append(Run(f"  {voter.id} {words}", Tone.BAD if caught_up is False else Tone.MUTED))
    return tuple(runs)
