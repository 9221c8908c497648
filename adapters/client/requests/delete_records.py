"""DeleteRecords (21): everything before an offset, asked of the leaders of the partitions."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import timedelta

from ktui import old_names_of
from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.frozen import frozen


@frozen
class DeletedRecords:
    """What a leader says of one partition; `earliest` is the first offset afterwards."""

    told: ChangeResult
    earliest: int | None


async def delete_records(
    link: Link, topic: str, before: Mapping[int, int], *, timeout_s: float
) -> dict[int, DeletedRecords]:
    """`before`: by partition index, the offset of the first record that stays."""
    rows = [{"partition_index": index, "offset": offset} for index, offset in before.items()]
    request = {
        "topics": [{"name": topic, "partitions": rows}],
        "timeout": timedelta(seconds=timeout_s),
    }
    response = await exchange(link, ApiKey.DELETE_RECORDS, request)
    return {
        part.partition_index: DeletedRecords(
            ChangeResult.by(part), part.low_watermark if part.low_watermark >= 0 else None
        )
        for one in response.topics
        for part in one.partitions
        if one.name == topic
    }


__getattr__ = old_names_of(__name__)
