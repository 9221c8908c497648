"""From which offset to which each partition of a topic goes, asked of its leaders."""

from __future__ import annotations

import asyncio
from functools import partial

from ktui import old_names_of
from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.client.connections.link import Lane
from ktui.adapters.client.requests.list_offsets import list_offsets
from ktui.adapters.client.types import OffsetRange, OffsetSpec, TopicDescription
from ktui.adapters.common.errors import RequestError


async def extents_of(admin: AdminClient, topic: TopicDescription) -> dict[int, OffsetRange]:
    """By partition index; those without a leader, or whose leader refuses, are missing."""
    by_leader: dict[int, list[int]] = {}
    for partition in topic.partitions:
        if partition.leader >= 0:
            by_leader.setdefault(partition.leader, []).append(partition.index)
    told = await asyncio.gather(
        *(_at_leader(admin, topic.name, leader, indexes) for leader, indexes in by_leader.items())
    )
    return {index: extent for some in told for index, extent in some.items()}


def offsets_in(topic: TopicDescription, extents: dict[int, OffsetRange]) -> int | None:
    """Offsets of all partitions together, 0 where there is no record; None: one partition is not known."""
    if any(partition.index not in extents for partition in topic.partitions):
        return None
    return sum(extent.end - extent.first for extent in extents.values())


async def _at_leader(
    admin: AdminClient, topic: str, leader: int, indexes: list[int]
) -> dict[int, OffsetRange]:
    first, end = [
        (
            await admin.at_broker(
                leader, partial(list_offsets, partitions={topic: indexes}, at=at), Lane.READ
            )
        ).get(topic, {})
        for at in (OffsetSpec.EARLIEST, OffsetSpec.LATEST)
    ]
    found: dict[int, OffsetRange] = {}
    for index in indexes:
        begins, ends = first.get(index), end.get(index)
        if (
            begins is None
            or ends is None
            or isinstance(begins, RequestError)
            or isinstance(ends, RequestError)
        ):
            continue
        found[index] = OffsetRange(begins, ends)
    return found


__getattr__ = old_names_of(__name__)
