"""AlterReplicaLogDirs (34): chooses the log directories of one broker's replicas, even before they exist."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicPartition

NOT_CREATED_YET: Final = frozenset(
    {ErrorCode.REPLICA_NOT_AVAILABLE, ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}
)
"""The codes for a replica that the broker does not have. It remembers the directory until it restarts."""


async def alter_replica_log_dirs(
    link: Link, paths: Mapping[TopicPartition, str]
) -> dict[TopicPartition, ChangeResult]:
    """Assign the broker's replicas to log directories, and return the results by partition."""
    by_path: dict[str, dict[str, list[int]]] = {}
    for (topic, index), path in paths.items():
        by_path.setdefault(path, {}).setdefault(topic, []).append(index)
    request = {
        "dirs": [
            {
                "path": path,
                "topics": [{"name": name, "partitions": tuple(rows)} for name, rows in topics.items()],
            }
            for path, topics in by_path.items()
        ]
    }
    response = await exchange(link, ApiKey.ALTER_REPLICA_LOG_DIRS, request)
    return {
        (entry.topic_name, part.partition_index): ChangeResult.from_entry(part)
        for entry in response.results
        for part in entry.partitions
    }
