"""Builds the summary and the rows of the quorum screen, for both KRaft and ZooKeeper clusters."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.model import (
    BrokerState,
    ClusterSnapshot,
    ControllerProbe,
    Mode,
    Quorum,
    QuorumReplica,
)
from ktui.adapters.cluster.problems.controllers import check_controllers
from ktui.adapters.cluster.problems.node_states import (
    NodeCondition,
    NodeHealth,
    broker_health,
    observer_health,
    probed_voter_health,
    voter_health,
)
from ktui.adapters.cluster.problems.quorum_replicas import just_failed_voters
from ktui.adapters.problems.model import Problem
from ktui.tui.problems.commands import voter_steps
from ktui.tui.problems.descriptions import (
    SEVERITY_SIGN,
    SEVERITY_TONE,
    describe_effect,
    next_step,
    problem_title,
)
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.text.controllers import controller_since
from ktui.tui.text.formats import UNKNOWN, age, number
from ktui.tui.text.labels import BROKER_STATE_SYMBOLS, CONTROLLER_SYMBOL, epoch_label
from ktui.tui.text.migration import migration_lines
from ktui.tui.text.node_states import node_label, node_symbol
from ktui.tui.text.quorum_lag import MAX_VOTER_LAG_S, has_current_log, majority_status
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.text.unsupported import CONTROLLER_UNSUPPORTED
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone, line
lazy from ktui.adapters.zookeeper.connection.server_status import ServerStatus

COLUMNS: Final = (
    ColumnSpec("id", "ID", 5, Align.RIGHT),
    ColumnSpec("role", "ROLE", 8),
    ColumnSpec("state", "STATE", 14, holds_status=True),
    ColumnSpec("offset", "LOG END", 11, Align.RIGHT),
    ColumnSpec("lag", "LAG", 7, Align.RIGHT),
    ColumnSpec("age", "LAST SEEN", 10, Align.RIGHT, unit="s ago"),
    ColumnSpec("endpoint", "ADDRESS", 22, min_width=15, rank=1),
    ColumnSpec("reason", "NOTE", 30, min_width=20, grow=True, rank=2),
    ColumnSpec("directory", "DIRECTORY ID", 22, rank=3),
)
_RANKS_WITH_TWO_DISKS: Final = {"directory": 0, "age": 1, "endpoint": 2, "offset": 3, "reason": 4}
_SILENT: Final = (NodeCondition.DOWN, NodeCondition.NOT_RESPONDING)
_REPLACED_VOTER: Final = "has a new disk; does not vote"
MISSING_SYMBOL: Final = BROKER_STATE_SYMBOLS[BrokerState.MISSING]
_SERVER_SYMBOLS: Final = {
    True: (BROKER_STATE_SYMBOLS[BrokerState.UP], Tone.GOOD),
    False: (MISSING_SYMBOL, Tone.BAD),
    None: (UNKNOWN, Tone.MUTED),
}


def quorum_columns(snapshot: ClusterSnapshot) -> tuple[ColumnSpec, ...]:
    """Return the columns. If a node has two rows, the directory ID is kept, because only it tells them apart."""
    quorum = snapshot.quorum
    nodes = [] if quorum is None else [replica.id for replica in (*quorum.voters, *quorum.observers)]
    if len(set(nodes)) == len(nodes):
        return COLUMNS
    return tuple(replace(each, rank=_RANKS_WITH_TWO_DISKS.get(each.key, each.rank)) for each in COLUMNS)


def rows(
    snapshot: ClusterSnapshot, times: TimeFormatter | None = None, now: float | None = None
) -> list[Row]:
    """Return a row for each known controller, and for each broker that observes the metadata log.

    Without a leader, the rows are built from direct queries to the controllers.
    """
    times = times or TimeFormatter()
    now = snapshot.taken_at if now is None else now
    quorum = snapshot.quorum
    if quorum is None:
        return (
            [*_leaderless_voter_rows(snapshot, times, now), *_leaderless_observer_rows(snapshot)]
            if snapshot.controllers
            else []
        )
    unresponsive = {
        controller.id: controller for controller in snapshot.controllers if controller.responds is False
    }
    addresses = {broker.id: f"{broker.host}:{broker.port}" for broker in snapshot.brokers if broker.host}
    return [
        _unresponsive_voter_row(snapshot, unresponsive[replica.id], times, now)
        if role == "voter"
        and replica.id in unresponsive
        and voter_health(snapshot, replica).condition in _SILENT
        else _replica_row(
            snapshot, replica, role, quorum, addresses.get(replica.id) if role == "observer" else None
        )
        for role, replicas in (("voter", quorum.voters), ("observer", quorum.observers))
        for replica in sorted(replicas, key=lambda member: (member.id, member.directory_id or ""))
    ]


def _leaderless_voter_rows(snapshot: ClusterSnapshot, times: TimeFormatter, now: float) -> Iterator[Row]:
    """Yield a row for each controller from its own response, for use while the quorum has no leader."""
    for controller in snapshot.controllers:
        yield (
            _responding_voter_row(controller)
            if controller.responds
            else _unresponsive_voter_row(snapshot, controller, times, now)
        )


def _unresponsive_voter_row(
    snapshot: ClusterSnapshot, controller: ControllerProbe, times: TimeFormatter, now: float
) -> Row:
    """Return the row for a controller that is down or unreachable."""
    health = probed_voter_health(snapshot, controller)
    state = node_label(health, now if health.condition is NodeCondition.DOWN else None)
    symbol = node_symbol(health)
    last_seen = (
        UNKNOWN if controller.responds is None or controller.since is None else times.clock(controller.since)
    )
    return _voter_row(
        controller,
        state,
        TextRun(
            last_seen,
            Tone.MUTED,
            value=None if controller.since is None or last_seen == UNKNOWN else now - controller.since,
        ),
        TextRun(safe(controller.reason or ""), Tone.MUTED),
        symbol,
    )


def _responding_voter_row(controller: ControllerProbe) -> Row:
    """Return the row for a controller that responded directly, with the leader and epoch that it reports."""
    epoch = "" if controller.epoch is None else f"epoch {controller.epoch}"
    if controller.is_replaced:
        state = node_label(NodeHealth(NodeCondition.REPLACED))
        note = _REPLACED_VOTER
    elif controller.reason is not None:
        state = TextRun("responding", Tone.GOOD)
        note = safe(controller.reason)
    elif controller.leader_id is None:
        state = TextRun("no leader", Tone.WARN)
        note = f"electing, {epoch}"
    else:
        state = TextRun("responding", Tone.GOOD)
        note = f"leader {controller.leader_id}, {epoch}"
    symbol = TextRun(BROKER_STATE_SYMBOLS[BrokerState.UP], Tone.GOOD)
    return _voter_row(
        controller, state, TextRun("now", Tone.MUTED, value=0), TextRun(note, Tone.MUTED), symbol
    )


def _voter_row(
    controller: ControllerProbe, state: TextRun, last_seen: TextRun, note: TextRun, symbol: TextRun
) -> Row:
    """Assemble the row for a directly queried controller from the given cells."""
    cells = (
        TextRun(UNKNOWN if controller.id is None else str(controller.id)),
        TextRun("voter", Tone.MUTED),
        state,
        TextRun(number(controller.log_end)),
        TextRun(UNKNOWN, Tone.MUTED),
        last_seen,
        TextRun(safe(controller.address or UNKNOWN), Tone.MUTED),
        note,
        TextRun(controller.directory_id or "", Tone.MUTED),
    )
    key = (
        controller.address
        if controller.id is None
        else quorum_row_key(controller.id, controller.directory_id)
    )
    return Row(key, cells, sign=symbol)


def quorum_row_key(node: int, directory_id: str | None) -> int | tuple[int, str]:
    """Return the key of a replica's row. A node with a new disk has two rows."""
    return node if directory_id is None else (node, directory_id)


def _leaderless_observer_rows(snapshot: ClusterSnapshot) -> Iterator[Row]:
    """Yield a row for each broker that is not a voter. Its offset and lag are unknown without a leader."""
    voters = {controller.id for controller in snapshot.controllers}
    for broker in snapshot.brokers:
        if broker.id not in voters:
            unknown = TextRun(UNKNOWN, Tone.MUTED)
            health = broker_health(snapshot, broker)
            state = TextRun("waiting", Tone.MUTED) if health.is_up else node_label(health)
            address = f"{broker.host}:{broker.port}" if broker.host else UNKNOWN
            cells = {
                "id": TextRun(str(broker.id)),
                "role": TextRun("observer", Tone.MUTED),
                "state": state,
                "offset": unknown,
                "lag": unknown,
                "age": TextRun("now", Tone.MUTED, value=0) if health.is_up else unknown,
                "endpoint": TextRun(safe(address), Tone.MUTED),
            }
            yield Row(broker.id, cells_in_order(COLUMNS, cells, default=TextRun("")))


def _replica_row(
    snapshot: ClusterSnapshot, replica: QuorumReplica, role: str, quorum: Quorum, address: str | None
) -> Row:
    """Return the row for a voter or observer as reported by the quorum leader.

    `address` is used if the quorum reports no endpoint.
    """
    is_leader = replica.id == quorum.leader_id
    caught_up = has_current_log(snapshot, replica)
    health = (voter_health if role == "voter" else observer_health)(snapshot, replica)
    seconds = replica.caught_up_age_s
    note = ""
    if health.condition is NodeCondition.REPLACED:
        note = _REPLACED_VOTER if role == "voter" else "its previous disk"
    # A broker's address belongs to its current disk only, and is not the listener of its controller.
    address = replica.endpoint or (None if note or replica.is_combined else address)
    cells = (
        TextRun(str(replica.id)),
        TextRun(role, Tone.MUTED),
        node_label(health),
        TextRun(number(replica.log_end_offset)),
        TextRun(number(replica.lag_records), Tone.NORMAL if caught_up is False else Tone.MUTED),
        TextRun(UNKNOWN if seconds is None else _format_caught_up_age(seconds), Tone.MUTED, value=seconds),
        TextRun(safe(address or UNKNOWN), Tone.MUTED),
        TextRun(note, Tone.MUTED),
        TextRun(replica.directory_id or "", Tone.MUTED),
    )
    return Row(
        quorum_row_key(replica.id, replica.directory_id), cells, sign=CONTROLLER_SYMBOL if is_leader else ""
    )


def _format_caught_up_age(seconds: float) -> str:
    """Format the time since a replica was last caught up, or return "now" if that was very recently."""
    return "now" if seconds <= MAX_VOTER_LAG_S else f"{age(seconds)} ago"


def summary_lines(
    snapshot: ClusterSnapshot,
    times: TimeFormatter,
    now: float,
    width: int = 80,
    problems: Sequence[Problem] = (),
) -> tuple[Line, ...]:
    """Return the lines above the table, which describe the leader, the quorum's health and the metadata version."""
    return tuple(_iter_summary_lines(snapshot, times, now, width, problems))


def _iter_summary_lines(
    snapshot: ClusterSnapshot, times: TimeFormatter, now: float, width: int, problems: Sequence[Problem]
) -> Iterator[Line]:
    """Yield the summary: any migration status, then the outage, the quorum state or the controller."""
    if snapshot.mode is Mode.MIGRATING:
        yield from migration_lines(snapshot, now)
    outage = summarize_outage(snapshot, times, problems)
    if outage is not None:
        yield line(TextRun(f"{MISSING_SYMBOL} {outage.headline}", Tone.BAD))
        yield ()
        yield from outage.lines(width)
        return
    quorum = snapshot.quorum
    if quorum is not None:
        yield line(
            "Leader      ",
            TextRun(f"{CONTROLLER_SYMBOL} {quorum.leader_id}", Tone.ACCENT),
            f"   epoch {quorum.leader_epoch}",
            controller_since(snapshot, times, now).replace(" ", "   ", 1),
        )
        yield line("Quorum      ", majority_status(quorum, unconfirmed=just_failed_voters(snapshot)))
        yield line(
            "Committed   ", f"up to offset {number(quorum.high_watermark)} (metadata log high watermark)"
        )
        yield from _controller_problem_lines(snapshot, now)
    else:
        yield from _controller_summary_lines(snapshot, times)
    if snapshot.metadata_version:
        yield line("Metadata    ", f"version {safe(snapshot.metadata_version)}")


def _controller_problem_lines(snapshot: ClusterSnapshot, now: float) -> Iterator[Line]:
    """Yield a line for each controller problem, with its effect on the quorum and any advice."""
    for problem in check_controllers(snapshot):
        since = "" if problem.since is None else f" ({age(now - problem.since)})"
        step = next_step(problem)
        advice = f"  Next: {step.words}" if step.command is None else ""
        tone = SEVERITY_TONE[problem.severity]
        symbol = SEVERITY_SIGN[problem.severity]
        yield line(
            TextRun(f"{symbol} {problem_title(problem)}{since}", tone),
            f": {describe_effect(problem.impact)}.",
            TextRun(advice),
        )
        for position, command in enumerate(map(safe, voter_steps(problem)), 1):
            yield line(f"  {position}. {command}")


def _controller_summary_lines(snapshot: ClusterSnapshot, times: TimeFormatter) -> Iterator[Line]:
    """Yield the active controller's ID, epoch, address, start time and data source, or why there is none."""
    controller = snapshot.controller
    if controller is None:
        if snapshot.is_controller_unsupported:
            yield line("Controller  ", TextRun(CONTROLLER_UNSUPPORTED, Tone.MUTED))
        else:
            yield line("Controller  ", TextRun(safe(snapshot.controller_reason or "unknown"), Tone.BAD))
        return
    epoch = epoch_label(controller, "   ")
    yield line("Controller  ", TextRun(f"{CONTROLLER_SYMBOL} {controller.id}", Tone.ACCENT), epoch)
    yield line("Address     ", safe(controller.endpoint or UNKNOWN))
    if controller.since is not None:
        yield line("Since       ", times.full(controller.since))
    yield line(
        "Source      ",
        CONTROLLER_SOURCE_LABELS[controller.source]
        if controller.source in CONTROLLER_SOURCE_LABELS
        else safe(controller.source),
    )


CONTROLLER_SOURCE_LABELS: Final = {
    "quorum": "the leader of the metadata quorum",
    "zookeeper": "the /controller znode",
    "metadata": "broker metadata",
}


def zookeeper_server_lines(servers: Sequence[ServerStatus]) -> Iterator[Line]:
    """Yield a line for each ZooKeeper server with its role, or say how to list the servers."""
    if not servers:
        yield line("ZooKeeper   ", TextRun("to list its servers, start ktui with --zookeeper", Tone.MUTED))
    width = max((len(str(server.address)) for server in servers), default=0)
    for index, (address, is_serving, detail) in enumerate(servers):
        symbol, tone = _SERVER_SYMBOLS[is_serving]
        yield line(
            f"{'' if index else 'ZooKeeper':<12}",
            TextRun(symbol, tone),
            f" {safe(str(address)):<{width}}  ",
            TextRun(safe(detail), Tone.NORMAL if is_serving else tone),
        )


def no_quorum_message(snapshot: ClusterSnapshot) -> str:
    """Return a message that explains why there is no table of voters."""
    if snapshot.mode is Mode.ZOOKEEPER:
        return "This cluster stores its metadata in ZooKeeper."
    if snapshot.mode is Mode.MIGRATING and (snapshot.migration or snapshot.controller):
        return "Brokers in ZooKeeper mode do not report the quorum. Specify a controller with --bootstrap-controller."
    if not snapshot.brokers_loaded:
        return "The quorum has not been loaded yet."
    return f"The quorum state is unknown: {safe(snapshot.controller_reason or 'no response yet')}."
