"""Describes the status of a pending topic deletion."""

from typing import Final

from ktui.adapters.cluster.deletions import find_deletion_blockers
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import Topic
lazy from ktui.adapters.changes.topics.warnings import brokers_with_verb

BEING_DELETED: Final = "being deleted"


def describe_deletion(topic: Topic, snapshot: ClusterSnapshot) -> str:
    """Describe a topic that is marked for deletion, as in `deletion queued: broker 3 is down`.

    If nothing blocks the deletion, return `being deleted`.
    """
    reason = describe_deletion_blockers(topic, snapshot)
    return f"deletion queued: {reason}" if reason else BEING_DELETED


def describe_deletion_blockers(topic: Topic, snapshot: ClusterSnapshot) -> str | None:
    """Describe what blocks the deletion of a topic, or return None if nothing does."""
    blockers = find_deletion_blockers(topic, snapshot)
    reasons: list[str] = []
    if blockers.brokers:
        reasons.append(f"{brokers_with_verb(blockers.brokers)} down")
    if blockers.moving:
        is_one = len(blockers.moving) == 1
        named = f"partition {blockers.moving[0]} is" if is_one else f"{len(blockers.moving):,} partitions are"
        reasons.append(f"{named} being reassigned")
    if blockers.has_no_controller:
        reasons.append("no active controller")
    return ", ".join(reasons) or None
