"""ListPartitionReassignments (46): the partition reassignments in progress."""

from datetime import timedelta

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.frozen import frozen


@frozen
class Reassignment:
    """The broker IDs involved in a partition's ongoing reassignment."""

    adding: tuple[int, ...]
    removing: tuple[int, ...]
    replicas: tuple[int, ...]
    """All current replicas, including those being added and removed."""


async def list_reassignments(link: Link, *, timeout_s: float = 10.0) -> dict[str, dict[int, Reassignment]]:
    """Return the ongoing reassignments by topic and partition index.

    The controller serves this request. Brokers forward it only in KRaft mode.
    """
    request = {"timeout": timedelta(seconds=timeout_s), "topics": None}
    with unless_denied(link, ApiKey.LIST_PARTITION_REASSIGNMENTS):
        response = await exchange(link, ApiKey.LIST_PARTITION_REASSIGNMENTS, request)
        raise_for_code(
            response.error_code,
            response.error_message,
            needs="Describe on Cluster",
            api_name=ApiKey.LIST_PARTITION_REASSIGNMENTS.title,
        )
    return {
        topic.name: {
            part.partition_index: Reassignment(
                tuple(part.adding_replicas), tuple(part.removing_replicas), tuple(part.replicas)
            )
            for part in topic.partitions
        }
        for topic in response.topics
    }
