"""Formats the cluster details of `ktui status` as text."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import islice

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.cordons import is_broker_cordoned
from ktui.adapters.cluster.misreported_brokers import may_lead_unseen
from ktui.adapters.cluster.model import (
    CERTIFICATE,
    LISTED_AS_PROBLEMS,
    THROTTLE,
    Broker,
    ClusterSnapshot,
    Mode,
    ReadFailure,
)
from ktui.adapters.cluster.partition_states import (
    State,
    lasting_stalls,
    partition_state,
    unjudged_partitions,
)
from ktui.adapters.cluster.problems.brokers import refusing_brokers
from ktui.adapters.cluster.problems.node_states import (
    NodeCondition,
    broker_health,
    brokers_in,
    count_brokers_up,
)
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.common.formats import counted, name_brokers
from ktui.adapters.problems.model import Problem
from ktui.tui.cli.colour import supports_colour
from ktui.tui.cli.fitting.width import output_width
from ktui.tui.cli.status.json import (
    ClassifiedPartition,
    count_unhealthy_partitions,
    partition_counts,
    unhealthy_partitions,
)
from ktui.tui.cli.status.partition_table import partition_table
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.advertised import merge_unreachable
from ktui.tui.text.labels import CORDONED_LABEL, epoch_label
from ktui.tui.text.migration import describe_broker_modes, dual_write_status
from ktui.tui.text.node_states import broker_label
from ktui.tui.text.sanitise import safe
from ktui.tui.text.sources import describe_metadata_source
from ktui.tui.text.unsupported import unsupported_names, unsupported_note

_MODES = {
    Mode.KRAFT: "KRaft",
    Mode.ZOOKEEPER: "ZooKeeper",
    Mode.MIGRATING: "migrating from ZooKeeper to KRaft",
    Mode.UNKNOWN: "mode unknown",
}


def status_lines(
    snapshot: ClusterSnapshot, *, limit: int | None, is_replay: bool = False, problems: Sequence[Problem] = ()
) -> list[str]:
    """Return the lines that describe the cluster, brokers, partitions and read failures.

    At most `limit` unhealthy partitions are listed, or all if it is None.
    """
    lines = [
        *_cluster_lines(snapshot, is_replay=is_replay),
        "",
        *_broker_lines(snapshot, problems),
        "",
        *_partition_count_lines(snapshot),
    ]
    lines += list(_unhealthy_partition_lines(snapshot, limit))
    if snapshot.has_timed_out:
        suspects_zookeeper = any(fault.kind is FailureKind.ZOOKEEPER_SUSPECTED for fault in snapshot.faults)
        advice = "Check ZooKeeper." if suspects_zookeeper else "Try a longer --timeout."
        lines += ["", f"INCOMPLETE: timed out before all data was read. {advice}"]
    elif snapshot.is_partial:
        lines += ["", "INCOMPLETE: min ISR is unknown for partitions that lack replicas."]
    warnings = [fault for fault in snapshot.faults if fault.what == CERTIFICATE]
    throttles = [fault for fault in snapshot.faults if fault.what == THROTTLE]
    not_read = [
        fault
        for fault in snapshot.faults
        if fault.what not in (CERTIFICATE, *LISTED_AS_PROBLEMS) and not fault.is_unsupported
    ]
    if unsupported := unsupported_names(snapshot.faults):
        lines += ["", unsupported_note(unsupported)]
    return [
        *lines,
        *_fault_section("Certificate warnings", warnings),
        *_fault_section("Leftover throttles", throttles),
        *_fault_section("Could not read", merge_unreachable(not_read)),
    ]


def _fault_section(title: str, faults: Sequence[ReadFailure]) -> list[str]:
    """Return a titled section that lists the faults, or no lines if there are none."""
    lines = [f"  {safe(fault.what)} ({safe(fault.where)}): {safe(fault.reason)}" for fault in faults]
    return ["", title, *lines] if lines else []


def _cluster_lines(snapshot: ClusterSnapshot, *, is_replay: bool) -> Iterator[str]:
    """Yield the lines for the cluster ID, data source, controller, quorum and migration."""
    version = f", metadata version {snapshot.metadata_version}" if snapshot.metadata_version else ""
    labels = [KAFKA_COMPATIBLE] if snapshot.is_compatible_server else []
    if snapshot.mode is not Mode.UNKNOWN or not labels:
        labels.append(_MODES[snapshot.mode])
    yield f"Cluster     {safe(snapshot.cluster_id or '?')}  {', '.join(labels)}{version}"
    source = describe_metadata_source(snapshot, is_brief=is_replay)
    if source is not None:
        yield f"Source      {source}"
    controller = snapshot.controller
    if controller is None:
        yield f"Controller  unknown: {safe(snapshot.controller_reason or 'not reported by any node')}"
    else:
        epoch = epoch_label(controller, "  ")
        endpoint = f" at {safe(controller.endpoint)}" if controller.endpoint else ""
        yield f"Controller  {controller.id}{epoch}{endpoint}  (source: {controller.source})"
    quorum = snapshot.quorum
    if quorum is not None:
        voters = ", ".join(
            f"{v.id} {'leader' if v.id == quorum.leader_id else f'lag {_format_count(v.lag_records)}'}"
            for v in quorum.voters
        )
        yield f"Quorum      {voters}"
    if snapshot.migration is not None:
        copied, _ = dual_write_status(snapshot, snapshot.taken_at)
        yield f"Migration   KRaft is in control (dual-write mode); {copied}"
        yield f"            {describe_broker_modes(snapshot, snapshot.migration)}"


def _broker_lines(snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> Iterator[str]:
    """Yield the number of brokers that are up, followed by one line per broker."""
    if not snapshot.brokers_loaded:
        yield "Brokers     unknown"
        return
    up = count_brokers_up(snapshot, problems)
    unreachable = len(brokers_in(snapshot, NodeCondition.UNREACHABLE))
    if snapshot.authentication_fault is not None:
        yield "Brokers     unknown, because ktui cannot authenticate"
    elif snapshot.has_bootstrap_failed:
        yield "Brokers     unknown, because no bootstrap server is responding"
    elif snapshot.is_unanswered and not snapshot.brokers:
        yield "Brokers     none responding, and none registered"
    elif snapshot.is_unanswered:
        yield f"Brokers     0 of {len(snapshot.brokers)} responding; the details below may be out of date"
    elif snapshot.listener_fault is not None:
        listed = f"{up + unreachable} of {len(snapshot.brokers)}"
        yield f"Brokers     {listed} up, none reachable at its advertised address"
    else:
        others = f", {unreachable} unreachable" if unreachable else ""
        yield f"Brokers     {up} of {len(snapshot.brokers)} up{others}"
    yield from (_labelled_brokers if output_width() is None else _broker_table)(snapshot, problems)


def _broker_table(snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> Iterator[str]:
    titles = ("ID", "ADDRESS", "STATE", "LEADERS", "REPLICAS", "IN SYNC", "RACK", "VERSION")
    rows = [
        (
            str(broker.id),
            _format_address(broker),
            _broker_state_cell(broker, snapshot, problems),
            *_broker_counts(broker, snapshot),
            safe(broker.rack or ""),
            str(broker.release or ""),
        )
        for broker in snapshot.brokers
    ]
    if rows:
        yield from table_lines(titles, rows, right=("ID", *titles[3:6]), indent="  ")


def _broker_counts(broker: Broker, snapshot: ClusterSnapshot) -> tuple[str, str, str]:
    """Return a broker's numbers of leaders, replicas and in-sync replicas."""
    share = snapshot.shares.get(broker.id, BrokerShare())
    if not snapshot.knows_topics:
        return "?", "?", "?"
    leaders = "?" if may_lead_unseen(snapshot, broker.id) else str(share.leaders)
    return (
        (leaders, str(share.replicas), str(share.in_sync)) if snapshot.knows_replicas else (leaders, "?", "?")
    )


def _labelled_brokers(snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> Iterator[str]:
    """Yield the lines for a pipe, each of which makes sense on its own."""
    width = max((len(_format_address(broker)) for broker in snapshot.brokers), default=0)
    for broker in snapshot.brokers:
        leaders, replicas, in_sync = _broker_counts(broker, snapshot)
        numbers = (
            f"leaders {leaders:>6}  replicas {replicas:>6}  in sync {in_sync:>6}"
            if snapshot.knows_topics
            else "partitions unknown"
        )
        version = f"  {broker.release}" if broker.release else ""
        rack = f"  rack {safe(broker.rack)}" if broker.rack else ""
        address = _format_address(broker)
        state = _broker_state_text(broker, snapshot, problems)
        yield f"  {broker.id:>5}  {address:<{width}}  {state:<14} {numbers}{version}{rack}"


def _broker_state_cell(broker: Broker, snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> str:
    """Return the broker's state in the console's words."""
    health = broker_health(snapshot, broker, problems)
    if health.condition is NodeCondition.UP and is_broker_cordoned(snapshot, broker.id):
        return CORDONED_LABEL
    return broker_label(replace(broker, is_refusing=broker.id in refusing_brokers(snapshot)), health).text


def _broker_state_text(broker: Broker, snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> str:
    """Return the broker's state for a pipe."""
    condition = broker_health(snapshot, broker, problems).condition
    if condition is NodeCondition.UP and is_broker_cordoned(snapshot, broker.id):
        return CORDONED_LABEL
    # Scripts split piped lines into fields, so the other states keep their hyphens.
    return "not responding" if condition is NodeCondition.NOT_RESPONDING else str(condition)


def _partition_count_lines(snapshot: ClusterSnapshot) -> Iterator[str]:
    """Yield the total number of partitions and the count for each health class."""
    if not snapshot.knows_topics:
        yield "Partitions  unknown"
        return
    topics = snapshot.topics
    noun = "topic" if len(topics) == 1 else "topics"
    yield f"Partitions  {topics.partition_count} in {len(topics)} {noun}"
    counts = partition_counts(snapshot)
    yield (
        "  offline {offline}  under min ISR {under_min_isr}  at min ISR {at_min_isr}"
        "  under-replicated {under_replicated}  non-preferred leader {not_preferred_leader}"
        "  reassigning {moving}" + ("  stalled {stalled}" if counts["stalled"] else "")
    ).format_map({name: _format_count(count) for name, count in counts.items()})
    if (unjudged := unjudged_partitions(snapshot)).partitions:
        relation = "writes may be stalled by" if snapshot.is_metadata_frozen else "led by"
        yield f"  unjudged {unjudged.partitions}: {relation} {name_brokers(unjudged.brokers)}, which ktui cannot reach"


def _unhealthy_partition_lines(snapshot: ClusterSnapshot, limit: int | None) -> Iterator[str]:
    """Yield a section with the `limit` worst unhealthy partitions, or nothing if there are none."""
    total = count_unhealthy_partitions(snapshot)
    if not total:
        return
    shown = list(islice(unhealthy_partitions(snapshot), limit))
    yield ""
    heading = f"Problems    {counted(total, 'partition')}"
    yield heading + (f", showing the worst {len(shown):,}" if len(shown) < total else "")
    stalls = lasting_stalls(snapshot)
    if output_width() is None:
        yield from (_format_partition(problem, stalls) for problem in shown)
    else:
        yield from partition_table(shown, stalls, is_coloured=supports_colour())


def _format_partition(problem: ClassifiedPartition, stalls: Stalls | None) -> str:
    """Format an unhealthy partition with its leader, replicas, ISR and min ISR."""
    topic, partition, partition_class = problem
    leader = partition.leader if partition.leader >= 0 else "none"
    minimum = "?" if topic.settings.min_isr is None else topic.settings.min_isr
    return (
        f"  {partition_class:<16}  {safe(topic.name)}-{partition.index}  leader {leader}"
        f"  replicas {_format_ids(partition.replicas)}  ISR {_format_ids(partition.isr) or 'empty'}  min ISR {minimum}"
        f"{'  writes stalled' if partition_state(topic, partition, stalls) is State.STALLED else ''}"
    )


def _format_ids(brokers: tuple[int, ...]) -> str:
    return ",".join(map(str, brokers))


def _format_address(broker: Broker) -> str:
    return f"{safe(broker.host)}:{broker.port}" if broker.host else "?"


def _format_count(value: int | None) -> str:
    """Return the number as text, or "?" if it is unknown."""
    return "?" if value is None else str(value)
