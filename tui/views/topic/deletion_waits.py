"""Describes the status of a pending topic deletion."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.deletions import obstacles
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import Topic

BEING_DELETED: Final = "being deleted"


def deletion_words(topic: Topic, snapshot: ClusterSnapshot) -> str:
    """Describe a topic that is marked for deletion, as in `deletion queued: broker 3 is down`.

    If nothing blocks the deletion, return `being deleted`.
    """
    reason = waiting_words(topic, snapshot)
    return f"deletion queued: {reason}" if reason else BEING_DELETED


def waiting_words(topic: Topic, snapshot: ClusterSnapshot) -> str | None:
    """Describe what blocks the deletion of a topic, or return None if nothing does."""
    blockers = obstacles(topic, snapshot)
    reasons: list[str] = []
    if blockers.brokers:
        from ktui.adapters.changes.topics.warnings import named_brokers

        reasons.append(f"{named_brokers(blockers.brokers)} down")
    if blockers.moving:
        is_one = len(blockers.moving) == 1
        named = f"partition {blockers.moving[0]} is" if is_one else f"{len(blockers.moving):,} partitions are"
        reasons.append(f"{named} being reassigned")
    if blockers.has_no_controller:
        reasons.append("no active controller")
    return ", ".join(reasons) or None
