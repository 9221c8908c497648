"""Fetches single records from both clusters, to check MirrorMaker's offsets against the copy.

Records are compared by their timestamps, which MirrorMaker keeps even if a transform rewrites keys and values.

Each partition's last offset sync must lie inside the copy, and have the same record on both clusters. The record at
which a group would resume must not be later than its next one on the source.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.unread import FirstRecords, read_first_records
from ktui.adapters.topics.diff.side import Configs, Side
from ktui.adapters.topics.diff.unchecked import Unchecked


class Samples(NamedTuple):
    """The first record at or after some offsets of each cluster. An offset whose fetch failed is absent."""

    originals: FirstRecords
    copies: FirstRecords

    def is_same(self, original: PartitionOffset, copy: PartitionOffset) -> bool | None:
        """Return whether both offsets have the same record, or None if either is gone or cannot be compared."""
        left = self.originals.get(original)
        right = self.copies.get(copy)
        if left is None or right is None or (left.offset, right.offset) != (original.offset, copy.offset):
            return None
        return None if None in (left.written_ms, right.written_ms) else left.written_ms == right.written_ms


class Sampler(NamedTuple):
    """A reader of samples. `restamped` has the copies whose timestamps say nothing about the original."""

    source: Side
    target: Side
    restamped: Collection[str]
    unchecked: Unchecked

    async def read(self, originals: Iterable[PartitionOffset], copies: Iterable[PartitionOffset]) -> Samples:
        left, right = await gather_pair(self._read(self.source, originals), self._read(self.target, copies))
        right |= {
            at: one._replace(written_ms=None) for at, one in right.items() if at.topic in self.restamped
        }
        return Samples(left, right)

    async def _read(self, side: Side, offsets: Iterable[PartitionOffset]) -> FirstRecords:
        try:
            return await read_first_records(side.client, side.topics, dict.fromkeys(offsets))
        except AdapterError as error:
            self.unchecked.add("mirrored records", side.name, error)
            return {}


def restamped_topics(configs: Mapping[str, Configs | AdapterError]) -> set[str]:
    """Return the topics whose broker replaces the timestamps."""
    return {
        name
        for name, entries in configs.items()
        if not isinstance(entries, AdapterError)
        and (entry := entries.get("message.timestamp.type")) is not None
        and entry.value == "LogAppendTime"
    }
