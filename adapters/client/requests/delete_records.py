"""DeleteRecords (21): deletes the records before an offset. The partition leaders handle it."""

from collections.abc import Mapping
from datetime import timedelta

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.frozen import frozen


@frozen
class DeletedRecords:
    """The result of deleting records from one partition.

    `status` is the leader's result, and `earliest` is the new log start offset.
    """

    status: ChangeResult
    earliest: int | None


async def delete_records(
    link: Link, topic: str, before: Mapping[int, int], *, timeout_s: float
) -> dict[int, DeletedRecords]:
    """Delete records, and return the results by partition index.

    `before` maps each partition index to the offset of the first record to keep.
    """
    rows = [{"partition_index": index, "offset": offset} for index, offset in before.items()]
    request = {
        "topics": [{"name": topic, "partitions": rows}],
        "timeout": timedelta(seconds=timeout_s),
    }
    response = await exchange(link, ApiKey.DELETE_RECORDS, request)
    return {
        part.partition_index: DeletedRecords(
            ChangeResult.from_entry(part), part.low_watermark if part.low_watermark >= 0 else None
        )
        for entry in response.topics
        for part in entry.partitions
        if entry.name == topic
    }
