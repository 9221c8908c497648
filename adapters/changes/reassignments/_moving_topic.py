"""Checks whether a topic is being reassigned, which changes how Kafka grows or deletes it."""

from __future__ import annotations

from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.client.types import TopicDescription


async def is_known_to_move(context: PlanContext, topic: TopicDescription) -> bool:
    """Return whether the controller lists a reassignment of the topic. None lasts once all replicas are in sync."""
    if all(len(row.isr) == len(row.replicas) for row in topic.partitions):
        return False
    running = unknown_to_none(await best_effort(fetch_reassignments(context.admin, context.target.timeout_s)))
    return any(name == topic.name for name, _ in running or ())
