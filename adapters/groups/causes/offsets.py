"""Where partitions begin and end, now and at some moments before, asked of one leader."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.list_offsets import known_offsets
from ktui.adapters.client.types import OffsetSpec, TopicPartition
from ktui.adapters.groups.causes.facts import OffsetMove
from ktui.adapters.groups.ends import Parts

BACK_S: Final = (320, 160, 80, 40, 20, 10, 5)
"""The moments, in seconds before now."""
_NONE_SINCE: Final = -1


class Bounds(NamedTuple):
    """Offsets of one partition."""

    start: int
    end: int
    stable: int


async def bounds(link: Link, parts: Parts) -> dict[TopicPartition, Bounds]:
    """Partitions with an error are absent. AdapterError.

    The end is asked for before the last stable offset: what is written between them would look like a transaction.
    """
    starts = await known_offsets(link, parts, OffsetSpec.EARLIEST)
    ends = await known_offsets(link, parts, OffsetSpec.LATEST)
    stable = await known_offsets(link, parts, OffsetSpec.LATEST, reads_committed=True)
    return {
        key: Bounds(starts[key], end, min(end, stable[key]))
        for key, end in ends.items()
        if key in starts and key in stable
    }


async def past_ends(
    link: Link, parts: Parts, now: float, known: Mapping[TopicPartition, Bounds]
) -> dict[TopicPartition, list[OffsetMove]]:
    """Where each ended at the moments, by the times of its records. AdapterError.

    Nothing is told of moments that may be older than what retention has kept.
    """
    found: dict[TopicPartition, list[OffsetMove]] = {}
    for back_s in BACK_S:
        at = now - back_s
        for key, offset in (await known_offsets(link, parts, round(at * 1000))).items():
            start, end, _ = known[key]
            if offset == _NONE_SINCE or offset > start or not start:
                found.setdefault(key, []).append(OffsetMove(at, end if offset == _NONE_SINCE else offset))
    return found
