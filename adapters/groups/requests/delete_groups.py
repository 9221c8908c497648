"""DeleteGroups (42) and OffsetDelete (47): a group without members forgotten, or some of its offsets."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.types import TopicPartition


async def delete_group(link: Link, group: str) -> ChangeResult:
    """Asked of its coordinator."""
    answer = await exchange(link, ApiKey.DELETE_GROUPS, {"groups_names": [group]})
    return ChangeResult.by(answer.results[0])


async def delete_offsets(
    link: Link, group: str, parts: Collection[TopicPartition]
) -> dict[TopicPartition, ChangeResult]:
    """What the coordinator says to each partition; a code for the whole group stands for all of them."""
    by_topic: dict[str, list[Mapping[str, object]]] = {}
    for topic, index in parts:
        by_topic.setdefault(topic, []).append({"partition_index": index})
    request = {
        "group_id": group,
        "topics": [{"name": topic, "partitions": rows} for topic, rows in by_topic.items()],
    }
    answer = await exchange(link, ApiKey.OFFSET_DELETE, request)
    if answer.error_code:
        return dict.fromkeys(parts, ChangeResult.by(answer))
    return {
        (str(topic.name), part.partition_index): ChangeResult.by(part)
        for topic in answer.topics
        for part in topic.partitions
    }
