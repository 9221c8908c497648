"""AlterPartitionReassignments (45): starts or cancels partition reassignments. The controller handles it."""

from collections.abc import Mapping
from datetime import timedelta

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.client.requests.change_result import ChangeResult

type NewReplicas = Mapping[str, Mapping[int, tuple[int, ...] | None]]
"""The target replicas by topic and partition index, preferred leader first. None cancels the reassignment."""


async def alter_reassignments(
    link: Link, moves: NewReplicas, *, timeout_s: float
) -> dict[tuple[str, int], ChangeResult]:
    """Start or cancel reassignments, and return the results by topic and partition index."""
    request = {
        "timeout": timedelta(seconds=timeout_s),
        "allow_replication_factor_change": True,
        "topics": [
            {
                "name": topic,
                "partitions": [
                    {"partition_index": index, "replicas": replicas} for index, replicas in rows.items()
                ],
            }
            for topic, rows in moves.items()
        ],
    }
    response = await exchange(link, ApiKey.ALTER_PARTITION_REASSIGNMENTS, request)
    raise_for_code(response.error_code, response.error_message, needs="Alter on Cluster")
    return {
        (entry.name, part.partition_index): ChangeResult.from_entry(part)
        for entry in response.responses
        for part in entry.partitions
    }
