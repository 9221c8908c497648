"""OffsetCommit (8) for a group without members, which sets where its next member starts to read."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicPartition

RESET_MARKER: Final = "ktui"
"""The metadata that tells a reset from a consumer's commit. It must be valid base64, which Kafka Streams decodes.

Confluent Parallel Consumer cannot start from a commit with foreign metadata, so few resets have the marker.
"""
_MIN_VERSION: Final = 5
"""Earlier versions require a retention time with each commit."""
_LAST_BY_NAME: Final = 9
"""The last version that accepts topic names. Version 10 uses topic IDs only."""
_NO_GENERATION: Final = -1
_NO_MEMBER: Final = ""


async def commit_offsets(
    link: Link, group: str, offsets: Mapping[TopicPartition, int], metadata: str
) -> dict[TopicPartition, ChangeResult]:
    """Commit offsets for an empty group and return the result for each partition. Partition errors are not raised."""
    by_topic: dict[str, list[Mapping[str, object]]] = {}
    for (topic, index), offset in offsets.items():
        row = {"partition_index": index, "committed_offset": offset, "committed_metadata": metadata}
        by_topic.setdefault(topic, []).append(row)
    request = {
        "group_id": group,
        "generation_id_or_member_epoch": _NO_GENERATION,
        "member_id": _NO_MEMBER,
        "topics": [{"name": topic, "partitions": rows} for topic, rows in by_topic.items()],
    }
    response = await exchange(link, ApiKey.OFFSET_COMMIT, request, lowest=_MIN_VERSION, highest=_LAST_BY_NAME)
    return {
        (str(topic.name), part.partition_index): ChangeResult.from_entry(part)
        for topic in response.topics
        for part in topic.partitions
    }
