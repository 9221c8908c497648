"""The Brokers panel of the overview: leader counts, disk usage, controllers and Kafka versions."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.model import (
    Broker,
    BrokerState,
    ClusterSnapshot,
    Mode,
    QuorumReplica,
    broker_location,
)
from ktui.adapters.cluster.problems.node_states import NodeCondition, broker_health, voter_health
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.rates import shared_scale_max, sparkline_samples
from ktui.tui.text.formats import UNKNOWN, number, rate
from ktui.tui.text.labels import CONTROLLER_SYMBOL, MODE_LABELS, release_label
from ktui.tui.text.node_states import node_label, node_symbol
from ktui.tui.text.quorum_lag import describe_replica_lag, lagging_voters, majority_status
from ktui.tui.text.read_failures import missing_value_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.sources import POLLING_FALLBACK_LABEL, describe_metadata_source
from ktui.tui.text.unsupported import CONTROLLER_UNSUPPORTED
from ktui.tui.views.brokers.rows import LOG_DIRECTORIES, broker_address, is_controller, total_disk_space
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.charts.sparklines import render_sparkline
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width, fit

_NUMBER_WIDTH: Final = 8
_DISK_WIDTH: Final = 6
_RACK_WIDTH: Final = 6
_NEARLY_FULL: Final = 0.85
BROKERS: Final = Location(ScreenName.BROKERS)
QUORUM: Final = Location(ScreenName.QUORUM)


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
        brokers = tuple(sorted(brokers, key=lambda broker: broker_health(snapshot, broker).is_up))[: rows - 1]
    max_leaders = max((share.leaders for share in snapshot.shares.values()), default=0)
    spare = rows - max(1, len(brokers)) - len(cluster_rows) - 1
    shown = [] if brokers else [PanelRow((TextRun("no brokers yet", Tone.MUTED),))]
    for broker in brokers:
        shown.append(
            PanelRow(_broker_line(facts, broker, max_leaders, width), RowLink(_broker_location(broker)))
        )
        if spare >= len(brokers):
            shown.append(PanelRow(_traffic_line(facts, broker, width)))
        if spare >= 2 * len(brokers):
            shown.append(PanelRow())
    omitted = len(snapshot.brokers) - len(brokers)
    if omitted:
        shown.append(PanelRow((TextRun(f"and {omitted:,} more", Tone.MUTED),), RowLink(BROKERS)))
    if spare >= 0:
        shown += [PanelRow()] if shown[-1].line else []
        shown += cluster_rows
    else:
        shown += cluster_rows[: max(0, rows - len(shown))]
    has_controller = any(row in shown for row in cluster_rows[:1])
    title = (TextRun("Brokers", Tone.TITLE), *(() if has_controller else _controller_summary(snapshot)))
    bar = _bar_width(width, _id_width(snapshot))
    notes = (TextRun(f"{'leaders':>{_NUMBER_WIDTH}}{'disk':>{_DISK_WIDTH + bar // 2 + 2}}", Tone.MUTED),)
    return Panel(title, notes, tuple(shown))


def _broker_location(broker: Broker) -> Location:
    return Location(ScreenName.BROKER, broker.id)


def _id_width(snapshot: ClusterSnapshot) -> int:
    """Return the width of the broker ID column, including a trailing space."""
    return max(4, 1 + max((len(str(broker.id)) for broker in snapshot.brokers), default=0))


def _bar_width(width: int, id_width: int) -> int:
    """Return the width of the leader count bar. The disk usage bar is half as wide."""
    return max(0, (width - 2 - id_width - _RACK_WIDTH - _NUMBER_WIDTH - _DISK_WIDTH - 3) * 2 // 3)


def _broker_line(facts: OverviewFacts, broker: Broker, max_leaders: int, width: int) -> Line:
    """Format a broker's state, leader count and disk usage, such as `● 1 r1  ━━━━━━━──── 70  ━━━━── 70%`."""
    snapshot = facts.snapshot
    share = snapshot.shares.get(broker.id, BrokerShare())
    health = broker_health(snapshot, broker)
    symbol = TextRun(f"{node_symbol(health).text} ", _symbol_tone(snapshot, broker))
    name = (
        symbol,
        TextRun(f"{broker.id:<{_id_width(snapshot)}}", Tone.TITLE),
        TextRun(fit(safe(broker.rack or ""), _RACK_WIDTH - 1) + " ", Tone.MUTED),
    )
    if broker.state is not BrokerState.UP:
        out_of_sync = f"   {share.replicas - share.in_sync:,} out of sync" if snapshot.knows_topics else ""
        status = (
            node_label(health, facts.now),
            TextRun(out_of_sync, Tone.WARN),
        )
        fits = cell_width((*name, *status)) <= width
        return (*name, *status) if fits else (*name[:-1], *status)
    if not health.is_up:
        return (*name, node_label(health, facts.now))
    bar = _bar_width(width, _id_width(facts.snapshot))
    leaders = number(share.leaders) if snapshot.knows_topics else UNKNOWN
    return (
        *name,
        *share_bar(share.leaders / max_leaders if max_leaders else 0.0, bar),
        TextRun(f"{leaders:>{_NUMBER_WIDTH - 1}}   "),
        *_disk_usage_bar(snapshot, broker, bar // 2),
    )


def _traffic_line(facts: OverviewFacts, broker: Broker, width: int) -> Line:
    """Format a broker's address and message rate, such as `127.0.0.1:9092   12   ▂▃▅▆ msg/s`."""
    bar = _bar_width(width, _id_width(facts.snapshot))
    start = TextRun(f"{' ' * 6}{fit(broker_address(broker), _RACK_WIDTH + bar)}", Tone.MUTED)
    if broker.state is not BrokerState.UP:
        return (start,)
    top = shared_scale_max(facts.rates, (other.id for other in facts.snapshot.brokers), bar // 2)
    sparkline = render_sparkline(sparkline_samples(facts.rates, broker.id, bar // 2), bar // 2, top=top)
    # The unit stays beside the number, which is under the heading "leaders".
    per_s = f"{rate(facts.rates.with_lower_bounds.per_s(broker.id)):>{_NUMBER_WIDTH - 1}} msg/s "
    return (start, TextRun(per_s, Tone.MUTED), TextRun(sparkline, Tone.PAST))


def _symbol_tone(snapshot: ClusterSnapshot, broker: Broker) -> Tone:
    """Return the colour of a broker's state symbol, which is highlighted for the controller."""
    if not (health := broker_health(snapshot, broker)).is_up:
        return node_symbol(health).tone
    return Tone.ACCENT if is_controller(snapshot, broker.id) else Tone.GOOD


def _disk_usage_bar(snapshot: ClusterSnapshot, broker: Broker, width: int) -> Line:
    """Format a broker's disk usage as a bar and a percentage, or as a placeholder if it is unknown."""
    disk = total_disk_space(snapshot.sizes.directories.get(broker.id))
    if disk is None or not disk.total:
        mark = missing_value_text(snapshot, LOG_DIRECTORIES, broker_location(broker.id))
        return (TextRun(fit(mark, width + _DISK_WIDTH, Align.RIGHT), Tone.MUTED),)
    used = 1 - disk.usable / disk.total
    tone = Tone.GOOD if used < _NEARLY_FULL else Tone.WARN
    return (*share_bar(used, width, tone), TextRun(f"{disk.used_percent:>{_DISK_WIDTH}}"))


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
    yield (TextRun(majority.text, Tone.MUTED if majority.tone is Tone.NORMAL else majority.tone),)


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
    return 3 * len(brokers) + 6
