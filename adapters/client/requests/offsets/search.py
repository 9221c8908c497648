"""ListOffsets (2) for many partitions, with the timestamp of each record found."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.requests.offsets import wire
from ktui.adapters.client.requests.offsets.chunks import chunk_partitions
from ktui.adapters.client.requests.offsets.table import decode_with_timestamps
from ktui.adapters.client.types import OffsetAndTimestamp, OffsetSpec, TopicPartition
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.steps import run_steps

_SEARCHES_PER_REQUEST: Final = 1_000
"""A broker serves a request on one thread, and each search by timestamp may read from its disk."""


async def search_offsets(
    link: Link, partitions: Mapping[str, Sequence[int]], at: int | Mapping[str, int]
) -> dict[TopicPartition, OffsetAndTimestamp | RequestError]:
    """Return the first record at or after `at` in each of one leader's partitions, or the partition's error."""
    version = wire.version_for((await link.versions()).get(wire.API_KEY))
    is_flexible = wire.offsets_format(version).is_flexible
    limit = wire.MAX_PARTITIONS_PER_REQUEST if isinstance(at, OffsetSpec) else _SEARCHES_PER_REQUEST
    results: dict[TopicPartition, OffsetAndTimestamp | RequestError] = {}
    for chunk in chunk_partitions(partitions, limit):
        data = await link.request(
            wire.API_KEY, version, wire.encode(version, chunk, at), is_flexible=is_flexible
        )
        (rows, offsets, _), timestamps = await run_steps(decode_with_timestamps(version, data))
        names = [name for name, first, end in rows.topics for _ in range(first, end)]
        keys = list(zip(names, rows.indexes, strict=True))
        results.update(zip(keys, map(OffsetAndTimestamp, offsets, timestamps), strict=True))
        for key, code in zip(keys, rows.errors, strict=True):
            if code:
                results[key] = error_for_code(code, needs=f"Describe on topic {key[0]}")
    return results
