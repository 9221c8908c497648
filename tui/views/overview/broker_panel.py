"""The Brokers panel of the overview: one line per broker, then the controllers and Kafka versions."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.cluster._cordons import is_broker_cordoned
from ktui.adapters.cluster._stale_sizes import brokers_with_stale_sizes
from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.model import (
    Broker,
    BrokerState,
    ClusterSnapshot,
    Mode,
    QuorumReplica,
    broker_location,
)
from ktui.adapters.cluster.problems.node_states import NodeCondition, NodeHealth, broker_health, voter_health
from ktui.frozen import frozen
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells._rate_sparklines import span_label
from ktui.tui.text._stale_figures import marked_if_stale
from ktui.tui.text.application_rate import split_produce_rate
from ktui.tui.text.formats import UNKNOWN, number, rate
from ktui.tui.text.labels import CONTROLLER_SYMBOL, CORDONED_LABEL, MODE_LABELS, release_label
from ktui.tui.text.node_states import broker_label, node_label, node_symbol
from ktui.tui.text.quorum_lag import describe_replica_lag, lagging_voters, majority_status
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.sources import POLLING_FALLBACK_LABEL, describe_metadata_source
from ktui.tui.text.unsupported import CONTROLLER_UNSUPPORTED
from ktui.tui.views.brokers.rows import LOG_DIRECTORIES, is_controller, total_disk_space
from ktui.tui.views.overview._broker_rates import broker_rate, broker_samples, broker_sparkline
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.charts.sparklines import peak
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, fit, fit_line, text_width

_NUMBER_WIDTH: Final = 7
_MIN_DISK_WIDTH: Final = 6
_MAX_RACK_WIDTH: Final = 12
_STATE_WIDTH: Final = len("up, controller ◆")
_MIN_SPARK_WIDTH: Final = 4
_MAX_SPARK_WIDTH: Final = 12
_TITLE_GAPS: Final = 4
"""The cells around the title in the top border, which the column headings share."""
_NEARLY_FULL: Final = 0.85
BROKERS: Final = Location(ScreenName.BROKERS)
QUORUM: Final = Location(ScreenName.QUORUM)


@frozen
class _Widths:
    """The widths of the columns that vary. All but `state` include a gap, and 0 omits a column."""

    id: int
    rack: int
    state: int
    spark: int
    disk: int


def broker_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the Brokers panel. If not all brokers fit, those that are not up come first."""
    snapshot = facts.snapshot
    if not snapshot.brokers_loaded:
        return Panel((TextRun("Brokers", Tone.TITLE),), rows=(PanelRow((TextRun("loading…", Tone.MUTED),)),))
    cluster_rows = [
        PanelRow(line, RowLink(QUORUM, index))
        for index, line in enumerate(_controller_lines(snapshot, width))
    ]
    cluster_rows += [PanelRow(line) for line in _cluster_info_lines(snapshot, is_replay=facts.is_replay)]
    brokers = snapshot.brokers
    if len(brokers) > rows:
        brokers = tuple(sorted(brokers, key=lambda broker: _health(facts, broker).is_up))[: rows - 1]
    has_controller = bool(cluster_rows) and max(1, len(snapshot.brokers)) < rows
    title = (TextRun("Brokers", Tone.TITLE), *(() if has_controller else _controller_summary(snapshot)))
    widths = _column_widths(snapshot, brokers, width, title)
    cells = max(1, widths.spark - 1)
    peaks = (peak(broker_samples(facts.rates, broker.id, cells), cells) for broker in brokers)
    top = max(peaks, default=None) if facts.has_common_scale else None
    spare = rows - max(1, len(brokers)) - len(cluster_rows) - 1
    shown = [
        PanelRow(_broker_line(facts, broker, widths, top, width), RowLink(_broker_location(broker)))
        for broker in brokers
    ] or [PanelRow((TextRun("no brokers yet", Tone.MUTED),))]
    omitted = len(snapshot.brokers) - len(brokers)
    if omitted:
        shown.append(PanelRow((TextRun(f"and {omitted:,} more", Tone.MUTED),), RowLink(BROKERS)))
    if spare >= 0:
        shown += [PanelRow(_internal_note(facts, width)), *cluster_rows]
    else:
        shown += cluster_rows[: max(0, rows - len(shown))]
    span = f" {span_label(facts.rates, cells)}" if widths.spark else ""
    headings = f"leaders{'msg/s':>{_NUMBER_WIDTH}}{span:<{widths.spark}}{'disk':>{widths.disk}}"
    return Panel(title, (TextRun(headings, Tone.MUTED),), tuple(shown))


def _internal_note(facts: OverviewFacts, width: int) -> Line:
    """Explain why the brokers in an older recording add up to more than the cluster."""
    if facts.rates._of_applications is not None or not split_produce_rate(facts.rates).internal:
        return ()
    return (TextRun("msg/s includes internal topics".rjust(width), Tone.MUTED),)


def _health(facts: OverviewFacts, broker: Broker) -> NodeHealth:
    return broker_health(facts.snapshot, broker, facts.problems.problems)


def _broker_location(broker: Broker) -> Location:
    return Location(ScreenName.BROKER, broker.id)


def _column_widths(snapshot: ClusterSnapshot, brokers: Sequence[Broker], width: int, title: Line) -> _Widths:
    """Share the width among the columns. In a narrow box, the sparkline displaces the words of a healthy state."""
    id_width = 1 + max((len(str(broker.id)) for broker in brokers), default=1)
    longest_disk = max((len(_disk_usage(snapshot, broker).text) for broker in brokers), default=0)
    disk = max(_MIN_DISK_WIDTH, longest_disk + 1)
    free = max(0, width - len("● ") - id_width - 2 * _NUMBER_WIDTH - disk)
    longest_rack = max((text_width(safe(broker.rack or "")) for broker in brokers), default=0)
    rack = min(longest_rack + 2, _MAX_RACK_WIDTH, free // 2) if longest_rack else 0
    free -= rack
    state = _STATE_WIDTH if free >= _STATE_WIDTH + _MIN_SPARK_WIDTH else 1
    beside_title = max(_MIN_SPARK_WIDTH, width - cell_width(title) - _TITLE_GAPS - 2 * _NUMBER_WIDTH - disk)
    spark = min(_MAX_SPARK_WIDTH, free - state, beside_title) if free - state >= _MIN_SPARK_WIDTH else 0
    return _Widths(id_width, rack, free - spark, spark, disk)


def _broker_line(
    facts: OverviewFacts, broker: Broker, widths: _Widths, top: float | None, width: int
) -> Line:
    """Format a broker, such as `● 1 r1  up   11   749 ▂▂▃▇   69%`. `top` is the sparklines' shared scale, if any."""
    snapshot = facts.snapshot
    share = snapshot.shares.get(broker.id, BrokerShare())
    health = _health(facts, broker)
    name = (
        TextRun(f"{node_symbol(health).text} ", _symbol_tone(snapshot, broker, health)),
        TextRun(f"{broker.id:<{widths.id}}", Tone.TITLE),
        TextRun(fit(safe(broker.rack or ""), widths.rack - 1) + " " if widths.rack else "", Tone.MUTED),
    )
    state = (
        _healthy_state(snapshot, broker, widths.state)
        if health.is_up
        else (broker_label(broker, health, facts.now),)
    )
    if (
        broker.state is not BrokerState.UP
        and snapshot.knows_topics
        and share.in_sync < share.replicas  # Frozen metadata still lists a dead broker as in sync.
        and health.condition is not NodeCondition.NO_LISTENER
    ):
        state = (*state, TextRun(f"   {share.replicas - share.in_sync:,} out of sync", Tone.WARN))
    if broker.state is not BrokerState.UP or cell_width(state) > widths.state:
        return (*name, *state) if cell_width((*name, *state)) <= width else (*name[:-1], *state)
    leaders = number(share.leaders) if snapshot.knows_topics else UNKNOWN
    per_s, cells = rate(broker_rate(facts.rates, broker.id)), widths.spark - 1
    spark = broker_sparkline(facts.rates, broker.id, cells, top)
    disk = _disk_usage(snapshot, broker)
    return (
        *name,
        *fit_line(state, widths.state),
        TextRun(f"{leaders:>{_NUMBER_WIDTH}}{per_s:>{_NUMBER_WIDTH}}"),
        TextRun(f"{spark:>{widths.spark}}", Tone.ACCENT),
        TextRun(f"{disk.text:>{widths.disk}}", disk.tone),
    )


def _healthy_state(snapshot: ClusterSnapshot, broker: Broker, width: int) -> Line:
    """Format the state of a broker that is up, or only the controller's symbol if the words do not fit."""
    is_active = is_controller(snapshot, broker.id)
    symbol = TextRun(CONTROLLER_SYMBOL if is_active else "", Tone.ACCENT)
    if _has_failed_log_dir(snapshot, broker):
        return (TextRun("log dir failed ", Tone.BAD), symbol)
    if is_broker_cordoned(snapshot, broker.id):
        return (TextRun(f"{CORDONED_LABEL} " if width >= _STATE_WIDTH else "cordoned", Tone.WARN), symbol)
    if width < _STATE_WIDTH:
        return (symbol,)
    return (TextRun("up, controller " if is_active else "up", Tone.MUTED), symbol)


def _has_failed_log_dir(snapshot: ClusterSnapshot, broker: Broker) -> bool:
    return any(directory.error for directory in snapshot.sizes.directories.get(broker.id, ()))


def _symbol_tone(snapshot: ClusterSnapshot, broker: Broker, health: NodeHealth) -> Tone:
    """Return the colour of a broker's state symbol, which is highlighted for the controller."""
    if not health.is_up:
        return node_symbol(health).tone
    if _has_failed_log_dir(snapshot, broker):
        return Tone.BAD
    return Tone.ACCENT if is_controller(snapshot, broker.id) else Tone.GOOD


def _disk_usage(snapshot: ClusterSnapshot, broker: Broker) -> TextRun:
    """Format a broker's disk usage as a percentage, or as a placeholder if it is unknown."""
    disk = total_disk_space(snapshot.sizes.directories.get(broker.id))
    if disk is None or not disk.total:
        mark = missing_value_text(snapshot, LOG_DIRECTORIES, broker_location(broker.id))
        return TextRun(mark, Tone.MUTED)
    is_nearly_full = 1 - disk.usable / disk.total >= _NEARLY_FULL
    usage = TextRun(disk.used_percent, Tone.WARN if is_nearly_full else Tone.NORMAL)
    return marked_if_stale(usage, broker.id in brokers_with_stale_sizes(snapshot))


def _controller_lines(snapshot: ClusterSnapshot, width: int) -> Iterator[Line]:
    """Yield lines that describe the quorum's voters and health, or only the controller if there is no quorum."""
    quorum = snapshot.quorum
    if quorum is None:
        yield (TextRun("Controller  ", Tone.TITLE), _controller_label(snapshot))
        return
    voters = [_voter_label(snapshot, voter, quorum.leader_id) for voter in quorum.voters]
    wide, narrow = (
        (TextRun("Controllers", Tone.TITLE), *(run for voter in voters for run in (TextRun(gap), *voter)))
        for gap in ("  ", " ")
    )
    yield wide if cell_width(wide) <= width else narrow
    lagging = lagging_voters(snapshot)
    if lagging:
        yield (TextRun("; ".join(_describe_voter(snapshot, voter) for voter in lagging), Tone.WARN),)
    majority = majority_status(quorum)
    is_complete = majority.tone is Tone.NORMAL
    yield (TextRun(f"quorum {len(voters)}/{len(voters)}", Tone.MUTED) if is_complete else majority,)


def _controller_summary(snapshot: ClusterSnapshot) -> Line:
    """Format the active controller and the number of caught-up voters for the panel title.

    This is used when the controller rows do not fit.
    """
    quorum = snapshot.quorum
    if snapshot.has_no_controller:
        return (TextRun("  no controller", Tone.BAD),)
    if snapshot.controller is None and not snapshot.is_controller_unsupported:
        return (TextRun("  controller "), TextRun("unknown", _controller_label(snapshot).tone))
    if quorum is None or snapshot.controller is None:
        return (TextRun("  controller "), _controller_label(snapshot))
    voters = len(quorum.voters)
    caught_up = voters - len(lagging_voters(snapshot))
    tone = Tone.MUTED if caught_up == voters else Tone.WARN
    return (
        TextRun(f"  {CONTROLLER_SYMBOL} controller {quorum.leader_id}", Tone.ACCENT),
        TextRun(f"  quorum {caught_up}/{voters}", tone),
    )


def _voter_label(snapshot: ClusterSnapshot, voter: QuorumReplica, leader_id: int) -> Line:
    """Format a quorum voter's ID with a symbol for its status."""
    if voter.id == leader_id:
        return (TextRun(f"{CONTROLLER_SYMBOL} {voter.id} leader", Tone.ACCENT),)
    return node_symbol(voter_health(snapshot, voter)), TextRun(f" {voter.id}")


def _describe_voter(snapshot: ClusterSnapshot, voter: QuorumReplica) -> str:
    """Describe a voter that is not caught up."""
    health = voter_health(snapshot, voter)
    if health.condition is NodeCondition.LAGGING:
        return describe_replica_lag(voter)
    return f"controller {voter.id} is {node_label(health).text}"


def _controller_label(snapshot: ClusterSnapshot) -> TextRun:
    """Format the active controller's ID and epoch, or the reason why it is unknown."""
    controller = snapshot.controller
    if controller is None:
        if snapshot.is_controller_unsupported:
            return TextRun(CONTROLLER_UNSUPPORTED, Tone.MUTED)
        if snapshot.authentication_fault is not None:
            return TextRun("unknown", Tone.MUTED)
        reason = safe(snapshot.controller_reason or "unknown")
        return TextRun(reason, Tone.BAD if snapshot.controller_reason else Tone.MUTED)
    epoch = "" if controller.epoch is None else f", epoch {controller.epoch}"
    return TextRun(f"{CONTROLLER_SYMBOL} {controller.id}{epoch}", Tone.ACCENT)


def _cluster_info_lines(snapshot: ClusterSnapshot, *, is_replay: bool) -> Iterator[Line]:
    """Yield lines with the Kafka versions, the cluster mode, the metadata source and the cluster ID."""
    versions = sorted({broker.version for broker in snapshot.brokers if broker.version})
    parts = [release_label(", ".join(map(safe, versions)))] if versions else []
    if snapshot.mode is not Mode.UNKNOWN or not snapshot.is_compatible_server:
        parts.append(MODE_LABELS[snapshot.mode])
    if snapshot.metadata_version:
        parts.append(f"metadata {safe(snapshot.metadata_version)}")
    yield (TextRun("   ".join(parts), Tone.MUTED),)
    source = describe_metadata_source(snapshot, is_replay=is_replay)
    if source is not None:
        yield (TextRun(f"Source  {source}", Tone.WARN if source is POLLING_FALLBACK_LABEL else Tone.MUTED),)
    if snapshot.cluster_id:
        yield (TextRun(f"ID {safe(snapshot.cluster_id)}", Tone.MUTED),)


def preferred_broker_rows(brokers: Sequence[Broker]) -> int:
    """Return the number of rows that the Brokers panel needs to show every detail."""
    return len(brokers) + 7
