"""Checks whether a topic is being reassigned, which changes how Kafka grows or deletes it."""

from __future__ import annotations

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort, unknown_to_none
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicDescription


async def read_reassignments(
    admin: AdminClient, topic: TopicDescription, timeout_s: float
) -> dict[int, Reassignment] | Unknown:
    """Return the topic's reassignments by partition. None lasts once all replicas are in sync."""
    if all(len(row.isr) == len(row.replicas) for row in topic.partitions):
        return {}
    running = await best_effort(fetch_reassignments(admin, timeout_s))
    if running is UNKNOWN:
        return UNKNOWN
    return {index: move for (name, index), move in running.items() if name == topic.name}


async def is_known_to_move(context: PlanContext, topic: TopicDescription) -> bool:
    """Return whether the controller lists a reassignment of the topic."""
    return bool(unknown_to_none(await read_reassignments(context.admin, topic, context.target.timeout_s)))
