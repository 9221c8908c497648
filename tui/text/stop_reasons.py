"""Describes the reasons that a broker or controller is not safe to stop."""

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import (
    MissingEvidence,
    Precondition,
    ReasonKind,
    StopVerdict,
    UnsafeReason,
)
from ktui.adapters.common.formats import counted
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.text.voter_steps import add_voter_step, replace_voter_steps


def describe_stop_reason(reason: UnsafeReason) -> str:
    """Describe the impact of a stop, such as `4 partitions of orders would be offline until broker 2 is back in
    sync`.
    """
    if reason.is_unavoidable:
        return _OUTAGES[reason.kind](reason)
    return _BLOCKS[reason.kind](reason)


def describe_blocker(reason: UnsafeReason) -> str:
    """Describe a reason that blocks a stop, followed by the error behind it."""
    return describe_stop_reason(reason) + ("" if reason.detail is None else f": {safe(reason.detail)}")


def unverified_list(verdict: StopVerdict) -> str | None:
    """List the unverified preconditions, if any: `not verified: topic visibility, partition availability`."""
    names = [_PRECONDITIONS[precondition] for precondition in verdict.unverified]
    return f"not verified: {', '.join(names)}" if names else None


def format_affected_partitions(reason: UnsafeReason) -> str:
    """Name the affected partitions, as in `orders-3`, `4 partitions of orders` or `20 partitions of 3 topics`."""
    if reason.total == 1:
        topic, (index,) = reason.by_topic[0]
        return f"{safe(topic)}-{index}"
    where = safe(reason.by_topic[0][0]) if len(reason.by_topic) == 1 else f"{len(reason.by_topic):,} topics"
    return f"{counted(reason.total, 'partition')} of {where}"


def format_nodes(ids: Sequence[int], kind: str = "broker") -> str:
    """Format node IDs as `broker 2` or `brokers 2, 4 and 5`."""
    if len(ids) == 1:
        return f"{kind} {ids[0]}"
    return f"{kind}s {', '.join(map(str, ids[:-1]))} and {ids[-1]}"


def _until_in_sync(reason: UnsafeReason) -> str:
    """Return a sentence ending that names the brokers to wait for, or advises against stopping the nodes together."""
    if not reason.waits_for:
        return ": do not stop these nodes at the same time"
    verb = "is" if len(reason.waits_for) == 1 else "are"
    pace = "" if reason.ready_in_s is None else f" ({age(max(1.0, reason.ready_in_s))} at the current rate)"
    state = "responding and in sync" if reason.awaits_response else "back in sync"
    return f" until {format_nodes(reason.waits_for)} {verb} {state}{pace}"


def _blocker_formatter(impact: str) -> Callable[[UnsafeReason], str]:
    """Return a formatter for messages of the form `<partitions> would <impact> until <brokers> are back in sync`."""
    return lambda reason: f"{format_affected_partitions(reason)} would {impact}{_until_in_sync(reason)}"


def _outage_formatter(impact: str, singular: str, plural: str) -> Callable[[UnsafeReason], str]:
    """Return a formatter for messages of the form `<partitions> would <impact> during the restart: <explanation>`."""
    return lambda reason: (
        f"{format_affected_partitions(reason)} would {impact} during the restart: "
        f"{singular if reason.total == 1 else plural}"
    )


def _describe_no_majority(reason: UnsafeReason) -> str:
    """Explain that there is no active controller, or that the quorum would lose its majority."""
    if reason.non_voters:
        steps = ", then ".join(map(add_voter_step, reason.non_voters))
        return f"the quorum would lose its majority; first add {format_nodes(reason.non_voters, 'controller')}: {steps}"
    lagging = [node for node in reason.waits_for if node not in dict(reason.replaced_voters)]
    replaced = "".join(
        f"; controller {node} has a new disk and no longer votes: {', then '.join(replace_voter_steps(node, old))}"
        for node, old in reason.replaced_voters
    )
    if reason.is_so_now:
        missing = f": start {format_nodes(lagging, 'controller')}" if lagging else ""
        return f"there is no active controller, so no partition would get a new leader{missing}{replaced}"
    if not lagging:
        return f"the quorum would lose its majority{replaced or ': do not stop these nodes at the same time'}"
    verb = "has" if len(lagging) == 1 else "have"
    return f"the quorum would lose its majority until {format_nodes(lagging, 'controller')} {verb} caught up{replaced}"


def _describe_needed_for_recovery(reason: UnsafeReason) -> str:
    """Explain that partitions already have too few in-sync replicas and this broker may be the first to catch up."""
    verb = "has" if reason.total == 1 else "have"
    return (
        f"{format_affected_partitions(reason)} {verb} too few in-sync replicas already, "
        "and this broker may be the first to catch up"
    )


def _describe_reassignment(reason: UnsafeReason) -> str:
    """Explain that partitions are being reassigned to this broker."""
    verb = "is" if reason.total == 1 else "are"
    return (
        f"{format_affected_partitions(reason)} {verb} being reassigned to this broker: "
        "wait for the reassignment to finish"
    )


def _describe_unknown_min_isr(reason: UnsafeReason) -> str:
    """Explain that partitions might go under min ISR because min.insync.replicas could not be read."""
    return (
        f"{format_affected_partitions(reason)} might go under min ISR: min.insync.replicas could not be read"
    )


def _describe_missing_evidence(reason: UnsafeReason) -> str:
    """Explain which missing information prevents the stop from being verified as safe."""
    if reason.unseen is MissingEvidence.MINIMUM and not reason.waits_for:
        return _describe_unknown_min_isr(reason)
    if reason.unseen is MissingEvidence.MINIMUM:
        verb = "is" if reason.total == 1 else "are"
        return f"{format_affected_partitions(reason)} {verb} under-replicated, and min.insync.replicas is unknown"
    if reason.unseen is MissingEvidence.BROKERS or reason.is_so_now:
        verb = "is" if len(reason.waits_for) == 1 else "are"
        state = "cut off from the controller" if reason.is_so_now else "not responding"
        return f"{format_nodes(reason.waits_for)} {verb} {state}"
    if reason.unseen is MissingEvidence.CONTROLLERS:
        return "the state of the controllers is unknown"
    return _UNVERIFIED[reason.unseen or MissingEvidence.METADATA]


_UNVERIFIED: Final = {
    MissingEvidence.TOPICS: "there may be topics that you cannot describe",
    MissingEvidence.ZOOKEEPER: "ZooKeeper could not be checked",
    MissingEvidence.REPLICAS: "replicas and ISRs are unknown",
    MissingEvidence.REASSIGNMENTS: "a reassignment to this broker may be in progress",
    MissingEvidence.METADATA: "the cluster metadata is incomplete",
    MissingEvidence.CONFIRMATION: "waiting for a second check",
}
_PRECONDITIONS: Final = {
    Precondition.METADATA: "complete metadata",
    Precondition.CONTROLLER: "active controller",
    Precondition.ZOOKEEPER: "ZooKeeper availability",
    Precondition.QUORUM: "quorum majority",
    Precondition.BROKERS: "broker responses",
    Precondition.TOPICS: "topic visibility",
    Precondition.REPLICA_LISTS: "replica lists",
    Precondition.REASSIGNMENTS: "reassignments",
    Precondition.PARTITIONS: "partition availability",
}
_BLOCKS: Final[Mapping[ReasonKind, Callable[[UnsafeReason], str]]] = {
    ReasonKind.OFFLINE: _blocker_formatter("be offline"),
    ReasonKind.REFUSES_WRITES: _blocker_formatter(
        "be under min ISR (no acks=all writes, no new records for consumers)"
    ),
    ReasonKind.MAY_BE_THE_CURE: _describe_needed_for_recovery,
    ReasonKind.NO_MAJORITY: _describe_no_majority,
    ReasonKind.NO_ZOOKEEPER: lambda reason: (
        "ZooKeeper is unreachable: if it is down, no partition would get a new leader"
    ),
    ReasonKind.MOVING: _describe_reassignment,
    ReasonKind.UNKNOWN: _describe_missing_evidence,
    ReasonKind.NO_MARGIN: _blocker_formatter("have fewer spare replicas than --margin requires"),
}
_OUTAGES: Final[Mapping[ReasonKind, Callable[[UnsafeReason], str]]] = {
    ReasonKind.OFFLINE: _outage_formatter(
        "be offline", "it has no other replica", "they have no other replica"
    ),
    ReasonKind.REFUSES_WRITES: _outage_formatter(
        "be under min ISR (no acks=all writes, no new records for consumers)",
        "min.insync.replicas requires all of its replicas",
        "min.insync.replicas requires all of their replicas",
    ),
    ReasonKind.NO_MAJORITY: lambda reason: (
        "no leaders could be elected during the restart: too few controllers would remain"
    ),
    ReasonKind.UNKNOWN: _describe_unknown_min_isr,
}
