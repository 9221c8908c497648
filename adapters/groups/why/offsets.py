"""Fetches the current and past offsets of partitions from one leader."""

from collections.abc import Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.list_offsets import known_offsets
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import NoRecord
from ktui.adapters.client.types import OffsetAndTimestamp, OffsetSpec, TopicPartition
from ktui.adapters.groups.log_offsets import Parts
from ktui.adapters.groups.why.facts import OffsetMove

LOOKBACK_S: Final = (320, 160, 80, 40, 20, 10, 5)
"""The times at which past end offsets are looked up, in seconds before now."""


class PartitionBounds(NamedTuple):
    """The start, end and last stable offsets of one partition."""

    start: int
    end: int
    stable: int


async def fetch_bounds(link: Link, parts: Parts) -> dict[TopicPartition, PartitionBounds]:
    """Fetch the start, end and last stable offsets, omitting partitions with an error. Raises AdapterError.

    The end offset is fetched before the last stable offset. Otherwise, records written in between would look
    like an open transaction.
    """
    starts = await known_offsets(link, parts, OffsetSpec.EARLIEST)
    ends = await known_offsets(link, parts, OffsetSpec.LATEST)
    stable = await known_offsets(link, parts, OffsetSpec.LATEST, reads_committed=True)
    return {
        key: PartitionBounds(starts[key], end, min(end, stable[key]))
        for key, end in ends.items()
        if key in starts and key in stable
    }


async def fetch_past_ends(
    link: Link, parts: Parts, now: float, known: Mapping[TopicPartition, PartitionBounds]
) -> dict[TopicPartition, list[OffsetMove]]:
    """Fetch each partition's end offsets at the `LOOKBACK_S` times, using record timestamps. Raises AdapterError.

    Times that may precede the oldest retained record, or whose lookup is inconclusive, are omitted.
    """
    found: dict[TopicPartition, list[OffsetMove]] = {}
    lookup = TimeLookup.for_link(link)
    keys = [(topic, index) for topic, indexes in parts.items() for index in indexes]
    for back_s in LOOKBACK_S:
        at = now - back_s
        for key, result in (await lookup.find(keys, round(at * 1000))).items():
            start, end, _ = known[key]
            if isinstance(result, NoRecord):
                found.setdefault(key, []).append(OffsetMove(at, end))
            elif isinstance(result, OffsetAndTimestamp) and (result.offset > start or not start):
                found.setdefault(key, []).append(OffsetMove(at, result.offset))
    return found
