"""ListOffsets (2): the earliest or latest offsets of partitions, or those at a timestamp, from their leader."""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.requests.offsets.chunks import chunk_partitions
from ktui.adapters.client.requests.offsets.wire import DEBUGGING_REPLICA, EARLIEST_LOCAL, FIRST_VERSIONS
from ktui.adapters.client.types import OffsetSpec, TopicPartition
from ktui.adapters.common.errors import RequestError

_NO_REPLICA: Final = -1
"""The replica ID of consumers. A broker's ID would get a different response."""
_READ_UNCOMMITTED: Final = 0
_READ_COMMITTED: Final = 1
_REMOTE_TIMEOUT: Final = timedelta(seconds=10)
"""The timeout for offsets that must be looked up in tiered storage (version 10)."""

_PARTITIONS_PER_REQUEST: Final = 1_000
"""The maximum partitions per request, because a response is decoded without yielding to the event loop."""


async def list_offsets(
    link: Link,
    partitions: Mapping[str, Sequence[int]],
    at: OffsetSpec | int,
    *,
    reads_committed: bool = False,
    replica_id: int = _NO_REPLICA,
) -> dict[str, dict[int, int | RequestError]]:
    """Return an offset or an error by topic and partition index. Partitions that this broker does not lead fail.

    If `at` is a timestamp in ms, the result is the first offset at or after it, or -1 if the broker found none.
    With `reads_committed`, the latest offset is the last stable offset.
    """
    denials = Denials(link, ApiKey.LIST_OFFSETS, "topic", partitions)
    request = {
        "replica_id": replica_id,
        "isolation_level": _READ_COMMITTED if reads_committed else _READ_UNCOMMITTED,
        "topics": [
            {"name": name, "partitions": [{"partition_index": i, "timestamp": int(at)} for i in indexes]}
            for name, indexes in partitions.items()
            if name not in denials.remembered
        ],
        "timeout": _REMOTE_TIMEOUT,
    }
    response = await exchange(link, ApiKey.LIST_OFFSETS, request)
    found: dict[str, dict[int, int | RequestError]] = {
        topic.name: {
            part.partition_index: error_for_code(part.error_code, needs=f"Describe on topic {topic.name}")
            if part.error_code
            else part.offset
            for part in topic.partitions
        }
        for topic in response.topics
    }
    denials.record({name: next(iter(results.values()), None) for name, results in found.items()})
    for name, error in denials.remembered.items():
        found[name] = dict.fromkeys(partitions[name], error)
    return found


async def leader_epochs_at(
    link: Link, times: Mapping[TopicPartition, int]
) -> dict[TopicPartition, tuple[int, int]]:
    """Return the timestamp and leader epoch of the first record at or after each partition's time in ms.

    Partitions without such a record, or with an error, are omitted.
    """
    by_topic: dict[str, list[dict[str, int]]] = {}
    for (topic, index), at in times.items():
        by_topic.setdefault(topic, []).append({"partition_index": index, "timestamp": at})
    request = {
        "replica_id": _NO_REPLICA,
        "isolation_level": _READ_UNCOMMITTED,
        "topics": [{"name": name, "partitions": partitions} for name, partitions in by_topic.items()],
        "timeout": _REMOTE_TIMEOUT,
    }
    response = await exchange(link, ApiKey.LIST_OFFSETS, request)
    return {
        (topic.name, part.partition_index): (part.timestamp, part.leader_epoch)
        for topic in response.topics
        for part in topic.partitions
        if not part.error_code and part.offset >= 0 and getattr(part, "leader_epoch", -1) >= 0
    }


async def replica_end_offsets(
    link: Link, topic: str, indexes: Sequence[int]
) -> dict[int, int | RequestError]:
    """Return the log end offset of each of this broker's replicas, or an error. The broker need not be the leader."""
    results: dict[int, int | RequestError] = {}
    for piece in chunk_partitions({topic: indexes}, _PARTITIONS_PER_REQUEST):
        response = await list_offsets(link, dict(piece), OffsetSpec.LATEST, replica_id=DEBUGGING_REPLICA)
        results |= response.get(topic, {})
    return results


async def local_partitions(link: Link, topic: str, offsets: Mapping[int, int]) -> set[int]:
    """Return the partitions whose offset is known to be on the leader's disk, not only in tiered storage."""
    keyed = {(topic, partition): offset for partition, offset in offsets.items()}
    return {partition for _, partition in await local_topic_partitions(link, keyed)}


async def local_topic_partitions(link: Link, offsets: Mapping[tuple[str, int], int]) -> set[tuple[str, int]]:
    """Return what `local_partitions` does, for partitions of several topics."""
    supported = (await link.versions()).get(ApiKey.LIST_OFFSETS)
    if supported is not None and supported.highest < FIRST_VERSIONS[EARLIEST_LOCAL]:
        return set(offsets)
    by_topic: dict[str, list[int]] = {}
    for topic, partition in offsets:
        by_topic.setdefault(topic, []).append(partition)
    starts = await known_offsets(link, by_topic, EARLIEST_LOCAL)
    return {key for key, start in starts.items() if 0 <= start <= offsets[key]}


async def known_offsets(
    link: Link,
    partitions: Mapping[str, Sequence[int]],
    at: OffsetSpec | int,
    *,
    reads_committed: bool = False,
) -> dict[tuple[str, int], int]:
    """List the offsets of any number of partitions on one leader, omitting the partitions that return an error."""
    results: dict[tuple[str, int], int] = {}
    for piece in chunk_partitions(partitions, _PARTITIONS_PER_REQUEST):
        for topic, offsets in (
            await list_offsets(link, dict(piece), at, reads_committed=reads_committed)
        ).items():
            results |= {
                (topic, index): offset for index, offset in offsets.items() if isinstance(offset, int)
            }
    return results
