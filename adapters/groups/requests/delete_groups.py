"""DeleteGroups (42) and OffsetDelete (47), which delete an empty group or some of a group's offsets."""

from collections.abc import Collection, Mapping

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicPartition


async def delete_group(link: Link, group: str) -> ChangeResult:
    """Delete a group and return the result. `link` must lead to its coordinator."""
    response = await exchange(link, ApiKey.DELETE_GROUPS, {"groups_names": [group]})
    return ChangeResult.from_entry(response.results[0])


async def delete_offsets(
    link: Link, group: str, parts: Collection[TopicPartition]
) -> dict[TopicPartition, ChangeResult]:
    """Delete a group's committed offsets and return the result for each partition.

    A group-level error is returned for every partition.
    """
    by_topic: dict[str, list[Mapping[str, object]]] = {}
    for topic, index in parts:
        by_topic.setdefault(topic, []).append({"partition_index": index})
    request = {
        "group_id": group,
        "topics": [{"name": topic, "partitions": rows} for topic, rows in by_topic.items()],
    }
    response = await exchange(link, ApiKey.OFFSET_DELETE, request)
    if response.error_code:
        return dict.fromkeys(parts, ChangeResult.from_entry(response))
    return {
        (str(topic.name), part.partition_index): ChangeResult.from_entry(part)
        for topic in response.topics
        for part in topic.partitions
    }
