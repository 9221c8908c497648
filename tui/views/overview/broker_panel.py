"""The Brokers panel of the overview: one line per broker, then the controllers and Kafka versions."""

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.cordons import is_broker_cordoned
from ktui.adapters.cluster.model import (
    Broker,
    BrokerState,
    ClusterSnapshot,
    Mode,
    QuorumReplica,
    broker_location,
)
from ktui.adapters.cluster.problems.node_states import NodeCondition, NodeHealth, broker_health, voter_health
from ktui.adapters.cluster.problems.quorum_replicas import just_failed_voters
from ktui.adapters.cluster.stale_sizes import brokers_with_stale_sizes
from ktui.frozen import frozen
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.rate_sparklines import span_label
from ktui.tui.text.application_rate import split_produce_rate
from ktui.tui.text.controllers import controller_since, needs_controller_row
from ktui.tui.text.formats import UNKNOWN, number, rate
from ktui.tui.text.labels import CONTROLLER_SYMBOL, CORDONED_LABEL, MODE_LABELS, epoch_label, release_label
from ktui.tui.text.node_states import broker_label, node_label, node_symbol
from ktui.tui.text.quorum_lag import describe_replica_lag, lagging_voters, majority_status
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.sources import POLLING_FALLBACK_LABEL, describe_metadata_source
from ktui.tui.text.stale_figures import marked_if_stale
from ktui.tui.text.unsupported import CONTROLLER_UNSUPPORTED
from ktui.tui.views.brokers.rows import LOG_DIRECTORIES, is_controller, total_disk_space
from ktui.tui.views.overview.broker_rates import broker_rate, broker_samples, broker_sparkline
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.tui.views.overview.topic_panels import spark_width
from ktui.widgets.charts.sparklines import peak
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, fit, fit_line, text_width

_NUMBER_WIDTH: Final = 7
_MIN_DISK_WIDTH: Final = 6
_MAX_RACK_WIDTH: Final = 12
_STATE_WIDTH: Final = len("up, controller ◆")
_MIN_SPARK_WIDTH: Final = 4
_TITLE_GAPS: Final = 4
"""The cells around the title in the top border, which the column headings share."""
_NEARLY_FULL: Final = 0.85
BROKERS: Final = Location(ScreenName.BROKERS)
PROBLEMS: Final = Location(ScreenName.PROBLEMS)
QUORUM: Final = Location(ScreenName.QUORUM)


@frozen
class _Widths:
    """The widths of the columns that vary. All but `state` include a gap, and 0 omits a column."""

    id: int
    rack: int
    state: int
    spark: int
    disk: int


def broker_panel(
    facts: OverviewFacts, width: int, rows: int, *, advice_line: Line = (), is_compact: bool = False
) -> Panel:
    """Build the Brokers panel. If not all brokers fit, those that are not up come first.

    `advice_line` follows the brokers. With `is_compact`, only dedicated controllers get a row of their own.
    """
    snapshot = facts.snapshot
    if not snapshot.brokers_loaded:
        return Panel((TextRun("Brokers", Tone.TITLE),), rows=(PanelRow((TextRun("loading…", Tone.MUTED),)),))
    advice = [PanelRow(advice_line, RowLink(PROBLEMS, "elect"))] if advice_line and rows > 1 else []
    brokers = snapshot.brokers
    rows = rows - len(advice)
    if len(brokers) > rows:
        brokers = tuple(sorted(brokers, key=lambda broker: _health(facts, broker).is_up))[: rows - 1]
    spare = rows - max(1, len(snapshot.brokers))
    details = _detail_rows(facts, width, spare, is_compact=is_compact) if spare > 0 else []
    is_named = is_compact and any(_shows_controller(facts, broker) for broker in brokers)
    summary = _controller_summary(snapshot, has_row=bool(details), is_named=is_named or bool(details))
    title = (TextRun("Brokers", Tone.TITLE), *(summary if is_compact or not details else ()))
    widths = _column_widths(snapshot, brokers, width, title)
    cells = max(1, widths.spark - 1)
    peaks = (peak(broker_samples(facts.rates, broker.id, cells), cells) for broker in brokers)
    top = max(peaks, default=None) if facts.has_common_scale else None
    shown = [
        PanelRow(
            _broker_line(facts, broker, widths, top, width, has_since=not details),
            RowLink(_broker_location(broker)),
        )
        for broker in brokers
    ] or [PanelRow((TextRun("no brokers yet", Tone.MUTED),))]
    if omitted := len(snapshot.brokers) - len(brokers):
        shown.append(PanelRow((TextRun(f"and {omitted:,} more", Tone.MUTED),), RowLink(BROKERS)))
    span = f" {span_label(facts.rates, cells)}" if widths.spark else ""
    headings = f"leaders{'disk':>{widths.disk}}{'msg/s':>{_NUMBER_WIDTH}}{span:<{widths.spark}}"
    return Panel(title, (TextRun(headings, Tone.MUTED),), (*shown, *advice, *details))


def _detail_rows(facts: OverviewFacts, width: int, rows: int, *, is_compact: bool) -> list[PanelRow]:
    """Return up to `rows` rows about the controllers and the cluster, which follow the brokers."""
    snapshot = facts.snapshot
    if is_compact and not needs_controller_row(snapshot):
        return []
    lines = enumerate(_controller_lines(facts, width))
    details = [PanelRow(line, RowLink(QUORUM, index)) for index, line in lines]
    if is_compact:  # The title counts the quorum.
        return details[: min(rows, max(1, len(details) - 1))]
    details += [PanelRow(line) for line in _cluster_info_lines(snapshot)]
    return [PanelRow(_internal_note(facts, width)), *details] if rows > len(details) else details[:rows]


def _shows_controller(facts: OverviewFacts, broker: Broker) -> bool:
    """Return whether a broker's row says that it is the active controller."""
    return is_controller(facts.snapshot, broker.id) and _health(facts, broker).is_up


def _internal_note(facts: OverviewFacts, width: int) -> Line:
    """Explain why the brokers in an older recording add up to more than the cluster."""
    if facts.rates.of_applications is not None or not split_produce_rate(facts.rates).internal:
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
    state = _STATE_WIDTH if free >= _STATE_WIDTH + 2 * _MIN_SPARK_WIDTH else 1
    beside_title = max(_MIN_SPARK_WIDTH, width - cell_width(title) - _TITLE_GAPS - 2 * _NUMBER_WIDTH - disk)
    spark = min(1 + spark_width(width), free - state, beside_title) if free - state >= _MIN_SPARK_WIDTH else 0
    return _Widths(id_width, rack, free - spark, spark, disk)


def _broker_line(
    facts: OverviewFacts, broker: Broker, widths: _Widths, top: float | None, width: int, *, has_since: bool
) -> Line:
    """Format a broker, such as `● 1 r1  up   11   69%   749 ▂▂▃▇`. `top` is the sparklines' shared scale, if any."""
    snapshot = facts.snapshot
    share = snapshot.shares.get(broker.id, BrokerShare())
    health = _health(facts, broker)
    name = (
        TextRun(f"{node_symbol(health).text} ", _symbol_tone(snapshot, broker, health)),
        TextRun(f"{broker.id:<{widths.id}}", Tone.TITLE),
        TextRun(fit(safe(broker.rack or ""), widths.rack - 1) + " " if widths.rack else "", Tone.MUTED),
    )
    state = (
        _healthy_state(snapshot, broker, widths.state, _since(facts) if has_since else "")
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
    per_s = rate(broker_rate(facts.rates, broker.id))
    cells = widths.spark - 1
    spark = broker_sparkline(facts.rates, broker.id, cells, top)
    disk = _disk_usage(snapshot, broker)
    return (
        *name,
        *fit_line(state, widths.state),
        TextRun(f"{leaders:>{_NUMBER_WIDTH}}"),
        TextRun(f"{disk.text:>{widths.disk}}", disk.tone),
        TextRun(f"{per_s:>{_NUMBER_WIDTH}}"),
        TextRun(f"{spark.text:>{widths.spark}}", spark.tone),
    )


def _healthy_state(snapshot: ClusterSnapshot, broker: Broker, width: int, since: str) -> Line:
    """Format the state of a broker that is up, or only the controller's symbol if the words do not fit."""
    is_active = is_controller(snapshot, broker.id)
    symbol = TextRun(CONTROLLER_SYMBOL if is_active else "", Tone.ACCENT)
    if _has_failed_log_dir(snapshot, broker):
        return (TextRun("log dir failed ", Tone.BAD), symbol)
    if is_broker_cordoned(snapshot, broker.id):
        return (TextRun(f"{CORDONED_LABEL} " if width >= _STATE_WIDTH else "cordoned", Tone.WARN), symbol)
    if width < _STATE_WIDTH:
        return (symbol,)
    if not is_active:
        return (TextRun("up", Tone.MUTED),)
    dated = (TextRun(since, Tone.MUTED),) if since and width >= _STATE_WIDTH + len(since) else ()
    return TextRun("up, controller ", Tone.MUTED), symbol, *dated


def _since(facts: OverviewFacts) -> str:
    return controller_since(facts.snapshot, facts.times, facts.now)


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


def _controller_lines(facts: OverviewFacts, width: int) -> Iterator[Line]:
    """Yield lines that describe the quorum's voters and health, or only the controller if there is no quorum."""
    snapshot = facts.snapshot
    since = _since(facts)
    quorum = snapshot.quorum
    if quorum is None:
        line = TextRun("Controller  ", Tone.TITLE), _controller_label(snapshot), TextRun(since, Tone.MUTED)
        yield line if cell_width(line) <= width else line[:-1]
        return
    for gap, dated in (("  ", since), (" ", since), ("  ", ""), (" ", "")):
        labels = (_voter_label(snapshot, voter, quorum.leader_id, dated) for voter in quorum.voters)
        voters = (
            TextRun("Controllers", Tone.TITLE),
            *(run for each in labels for run in (TextRun(gap), *each)),
        )
        if cell_width(voters) <= width:
            break
    yield voters
    lagging = lagging_voters(snapshot)
    if lagging:
        yield (TextRun("; ".join(_describe_voter(snapshot, voter) for voter in lagging), Tone.WARN),)
    majority = majority_status(quorum, unconfirmed=just_failed_voters(snapshot))
    count = len(quorum.voters)
    yield (TextRun(f"quorum {count}/{count}", Tone.MUTED) if majority.tone is Tone.NORMAL else majority,)


def _controller_summary(snapshot: ClusterSnapshot, *, has_row: bool, is_named: bool) -> Line:
    """Format the number of caught-up voters for the panel's title, and the controller unless a row names it."""
    quorum = snapshot.quorum
    controller = snapshot.controller
    if snapshot.has_no_controller:
        return (TextRun("  no controller", Tone.BAD),)
    if quorum is None and has_row:
        return ()
    if controller is None and not snapshot.is_controller_unsupported:
        return (TextRun("  controller "), TextRun("unknown", _controller_label(snapshot).tone))
    if quorum is None and is_named and controller is not None:
        epoch = epoch_label(controller, "  controller ")
        return (TextRun(epoch, Tone.MUTED),) if epoch else ()
    if quorum is None or controller is None:
        return (TextRun("  controller "), _controller_label(snapshot))
    lagging = {voter.id for voter in lagging_voters(snapshot)}
    voters = len(quorum.voters)
    unconfirmed = just_failed_voters(snapshot) - lagging
    caught_up = voters - len(lagging) - len(unconfirmed)
    count = f"  quorum {'≥' if unconfirmed else ''}{caught_up}/{voters}"
    return (
        TextRun("" if is_named else f"  {CONTROLLER_SYMBOL} controller {quorum.leader_id}", Tone.ACCENT),
        TextRun(count, Tone.MUTED if caught_up == voters else Tone.WARN),
    )


def _voter_label(snapshot: ClusterSnapshot, voter: QuorumReplica, leader_id: int, since: str) -> Line:
    """Format a quorum voter's ID with a symbol for its status."""
    if voter.id == leader_id:
        return TextRun(f"{CONTROLLER_SYMBOL} {voter.id} leader", Tone.ACCENT), TextRun(since, Tone.MUTED)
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
    epoch = epoch_label(controller, ", ")
    return TextRun(f"{CONTROLLER_SYMBOL} {controller.id}{epoch}", Tone.ACCENT)


def _cluster_info_lines(snapshot: ClusterSnapshot) -> Iterator[Line]:
    """Yield lines with the Kafka versions, the cluster mode, the metadata source and the cluster ID."""
    versions = sorted({broker.version for broker in snapshot.brokers if broker.version})
    parts = [release_label(", ".join(map(safe, versions)))] if versions else []
    if snapshot.mode is not Mode.UNKNOWN or not snapshot.is_compatible_server:
        parts.append(MODE_LABELS[snapshot.mode])
    if snapshot.metadata_version:
        parts.append(f"metadata {safe(snapshot.metadata_version)}")
    yield (TextRun("   ".join(parts), Tone.MUTED),)
    source = describe_metadata_source(snapshot, is_brief=True)
    if source is not None:
        yield (TextRun(f"Source  {source}", Tone.WARN if source is POLLING_FALLBACK_LABEL else Tone.MUTED),)
    if snapshot.cluster_id:
        yield (TextRun(f"ID {safe(snapshot.cluster_id)}", Tone.MUTED),)


def preferred_broker_rows(brokers: Sequence[Broker]) -> int:
    """Return the number of rows that the Brokers panel needs to show every detail."""
    return len(brokers) + 7
