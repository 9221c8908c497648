"""ListOffsets (2) with the timestamp -3: the newest record of partitions, by its timestamp (3.0, version 7)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import check

_MAX_TIMESTAMP: Final = -3
_FIRST: Final = 7


async def last_write_ms(link: Link, topic: str, indexes: Sequence[int]) -> int | None:
    """The newest timestamp in milliseconds on the disks of this broker, which leads these partitions.

    None: no record there has one; tiered storage may hold records all the same.
    """
    newest: list[int] = []
    for part in (await _ask(link, {topic: indexes})).get(topic, ()):
        check(part.error_code, needs=f"Describe on topic {topic}")
        newest += _written(part)
    return max(newest, default=None)


async def last_writes_ms(link: Link, led: Mapping[str, Sequence[int]]) -> dict[str, int | None]:
    """The same of many topics in one question; one of which a partition is refused is missing."""
    return {
        topic: max((at for part in parts for at in _written(part)), default=None)
        for topic, parts in (await _ask(link, led)).items()
        if not any(part.error_code for part in parts)
    }


async def _ask(link: Link, led: Mapping[str, Sequence[int]]) -> dict[str, Sequence[Any]]:
    request = {
        "replica_id": -1,
        "isolation_level": 0,
        "topics": [
            {
                "name": topic,
                "partitions": [{"partition_index": index, "timestamp": _MAX_TIMESTAMP} for index in indexes],
            }
            for topic, indexes in led.items()
        ],
        "timeout": timedelta(seconds=5),
    }
    answer = await exchange(link, ApiKey.LIST_OFFSETS, request, lowest=_FIRST)
    return {one.name: one.partitions for one in answer.topics}


def _written(part: Any) -> Iterator[int]:
    if part.offset >= 0 and part.timestamp >= 0:
        yield part.timestamp
