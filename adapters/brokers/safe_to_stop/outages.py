"""Decides which of the outages that every restart causes block a stop, and which the user has accepted."""

from collections.abc import Iterable
from dataclasses import replace

from ktui.adapters.brokers.safe_to_stop.model import ReasonKind, UnsafeReason
from ktui.adapters.cluster.model import MIN_ISR, ClusterSnapshot
from ktui.adapters.cluster.topic_names import METADATA_TOPIC
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.problems.limits import ProblemLimits


def outage_topics(outage: UnsafeReason) -> list[str]:
    """Return the topics to accept for an outage. For an outage of the controllers, that is the metadata log."""
    if outage.kind is ReasonKind.NO_MAJORITY:
        return [METADATA_TOPIC]
    return [topic for topic, _ in outage.by_topic]


def split_outages(
    outages: Iterable[UnsafeReason], snapshot: ClusterSnapshot, limits: ProblemLimits
) -> tuple[list[UnsafeReason], list[UnsafeReason]]:
    """Return the parts of these unavoidable outages that block the stop, and the parts that are accepted."""
    blocking: list[UnsafeReason] = []
    accepted: list[UnsafeReason] = []
    for reason in outages:
        is_permanent = reason.kind is not ReasonKind.UNKNOWN or _is_min_isr_refused(snapshot)
        outage = replace(reason, is_unavoidable=True, is_permanent=is_permanent)
        topics = set(outage_topics(outage))
        accepted_topics = set(filter(limits.accepts_outage, topics))
        if accepted_topics:
            accepted.append(_only_topics(outage, accepted_topics))
        if other_topics := topics - accepted_topics:
            blocking.append(_only_topics(outage, other_topics))
    return blocking, accepted


def _is_min_isr_refused(snapshot: ClusterSnapshot) -> bool:
    """Return whether min ISR will stay unknown. After any other failure, a later read may succeed."""
    refusals = (FailureKind.DENIED, FailureKind.UNSUPPORTED)
    return any(fault.what == MIN_ISR and fault.kind in refusals for fault in snapshot.faults)


def _only_topics(reason: UnsafeReason, topics: set[str]) -> UnsafeReason:
    by_topic = tuple(entry for entry in reason.by_topic if entry[0] in topics)
    return replace(reason, total=sum(len(indexes) for _, indexes in by_topic), by_topic=by_topic)
