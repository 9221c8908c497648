"""Decides whether a listing of groups covers every partition of `__consumer_offsets`.

Only a partition's leader lists its groups, and no response reveals that a partition was left out.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, NamedTuple

from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of

if TYPE_CHECKING:
    from ktui.adapters.client.client import KafkaClient


class Coverage(NamedTuple):
    """The partitions of `__consumer_offsets` that have no live leader."""

    partition_count: int = 0
    """Zero if the topic does not exist or may not be described."""
    offline: frozenset[int] = frozenset()

    def is_offline(self, group: str) -> bool:
        """Return whether the partition that stores the group is known to have no leader."""
        return bool(self.offline) and partition_of(group, self.partition_count) in self.offline

    @property
    def reason(self) -> str | None:
        """The reason why the listing is incomplete, or None if no partition is known to be offline."""
        if not self.offline:
            return None
        share = f"{len(self.offline)} of {self.partition_count} partitions"
        return f"no leader for {share}, so the groups stored there are unknown"

    @property
    def gap(self) -> str | None:
        """The reason, preceded by the name of the topic."""
        return self.reason and f"{OFFSETS}: {self.reason}"


async def read_coverage(client: KafkaClient, live_brokers: Collection[int] | None = None) -> Coverage:
    """Describe `__consumer_offsets`. Raises AdapterError.

    Pass `live_brokers` if the listing skips dead brokers, because frozen metadata still names them as leaders.
    """
    try:
        topic = await client.describe_topic(OFFSETS)
    except AuthorizationError:
        topic = None
    if topic is None:
        return Coverage()
    skipped = (
        one.index for one in topic.partitions if live_brokers is not None and one.leader not in live_brokers
    )
    return Coverage(len(topic.partitions), frozenset((*topic.leaderless, *skipped)))
