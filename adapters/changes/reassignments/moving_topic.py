"""Checks whether a topic is being reassigned, which changes how Kafka grows or deletes it."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, unknown_to_none
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicDescription, TopicPartition

RUNNING: Final = "the running reassignments"
LIST_PERMISSION: Final = "Describe on Cluster"


async def read_running(
    admin: BrokerAdmin, timeout_s: float
) -> Mapping[TopicPartition, Reassignment] | Unread:
    """Return the running reassignments of the whole cluster, as the evidence of a check."""
    return await read_evidence(fetch_reassignments(admin, timeout_s), RUNNING, LIST_PERMISSION)


def looks_moving(topic: TopicDescription, up: Collection[int]) -> bool:
    """Return whether a topic has the signs of a reassignment, as opposed to only a broker that is down."""
    return len({len(row.replicas) for row in topic.partitions}) > 1 or any(
        broker in up and broker not in row.isr for row in topic.partitions for broker in row.replicas
    )


async def read_reassignments(
    admin: BrokerAdmin, topic: TopicDescription, timeout_s: float
) -> dict[int, Reassignment] | Unknown:
    """Return the topic's reassignments by partition. None lasts once all replicas are in sync."""
    if all(len(row.isr) == len(row.replicas) for row in topic.partitions):
        return {}
    running = await read_running(admin, timeout_s)
    if isinstance(running, Unread):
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
