"""AlterShareGroupOffsets (91) and DeleteShareGroupOffsets (92), which change the offsets of an empty share group."""

from collections.abc import Collection, Mapping

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ProtocolError


async def alter_share_offsets(
    link: Link, group: str, offsets: Mapping[TopicPartition, int]
) -> dict[TopicPartition, ChangeResult]:
    """Set start offsets and return the result for each partition. A group-level error is returned for all of them.

    Kafka accepts an offset beyond the end, and creates a group that does not exist, so the caller must check both.
    """
    by_topic: dict[str, list[Mapping[str, object]]] = {}
    for (topic, index), offset in offsets.items():
        by_topic.setdefault(topic, []).append({"partition_index": index, "start_offset": offset})
    topics = [{"topic_name": topic, "partitions": rows} for topic, rows in by_topic.items()]
    response = await exchange(link, ApiKey.ALTER_SHARE_GROUP_OFFSETS, {"group_id": group, "topics": topics})
    if response.error_code:
        return dict.fromkeys(offsets, ChangeResult.from_entry(response))
    results = {
        (str(topic.topic_name), part.partition_index): ChangeResult.from_entry(part)
        for topic in response.responses
        for part in topic.partitions
    }
    if missing := offsets.keys() - results.keys():
        raise ProtocolError(f"AlterShareGroupOffsets: the response does not include topic {min(missing)[0]}")
    return results


async def delete_share_offsets(
    link: Link, group: str, parts: Collection[TopicPartition]
) -> dict[TopicPartition, ChangeResult]:
    """Delete the offsets of these partitions' whole topics, and return the result for each partition."""
    names = sorted({topic for topic, _ in parts})
    request = {"group_id": group, "topics": [{"topic_name": name} for name in names]}
    response = await exchange(link, ApiKey.DELETE_SHARE_GROUP_OFFSETS, request)
    if response.error_code:
        return dict.fromkeys(parts, ChangeResult.from_entry(response))
    results = {str(topic.topic_name): ChangeResult.from_entry(topic) for topic in response.responses}
    if missing := set(names) - results.keys():
        raise ProtocolError(f"DeleteShareGroupOffsets: the response does not include topic {min(missing)}")
    return {key: results[key[0]] for key in parts}


async def list_share_partitions(link: Link, group: str) -> list[TopicPartition]:
    """Return a share group's partitions, including those without a start offset yet. Raises RequestError."""
    request = {"groups": [{"group_id": group, "topics": None}]}
    response = await exchange(link, ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, request)
    for entry in response.groups:
        if entry.error_code:
            raise error_for_code(entry.error_code, entry.error_message, needs=f"Describe on group {group}")
    return sorted(
        (str(topic.topic_name), part.partition_index)
        for entry in response.groups
        for topic in entry.topics
        for part in topic.partitions
        if not part.error_code
    )
