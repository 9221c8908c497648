"""Checks whether a topic is being reassigned, which changes how Kafka grows or deletes it."""

from __future__ import annotations

from dataclasses import replace

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort, unknown_to_none
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicDescription


async def read_reassignments(
    admin: BrokerAdmin, topic: TopicDescription, timeout_s: float
) -> dict[int, Reassignment] | Unknown:
    """Return the topic's reassignments by partition. None lasts once all replicas are in sync."""
    if all(len(row.isr) == len(row.replicas) for row in topic.partitions):
        return {}
    running = await best_effort(fetch_reassignments(admin, timeout_s))
    if running is UNKNOWN:
        return UNKNOWN
    return {index: move for (name, index), move in running.items() if name == topic.name}


def with_target_replicas(
    topic: TopicDescription, moves: dict[int, Reassignment] | Unknown
) -> TopicDescription:
    """Return the topic without the replicas that its reassignments are known to remove."""
    removing = {index: move.removing for index, move in (unknown_to_none(moves) or {}).items()}
    rows = (
        replace(row, replicas=tuple(one for one in row.replicas if one not in removing.get(row.index, ())))
        for row in topic.partitions
    )
    return replace(topic, partitions=tuple(rows)) if removing else topic
