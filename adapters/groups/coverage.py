"""Finds the leaders of `__consumer_offsets`, and the partitions that have none.

Only a partition's leader lists its groups, and no response reveals that a partition was left out.
"""

from collections.abc import Collection
from typing import NamedTuple

from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
lazy from ktui.adapters.client.client import KafkaClient


class Coverage(NamedTuple):
    """The leaders of the partitions of `__consumer_offsets`."""

    leaders: tuple[int, ...] = ()
    """Empty if the topic does not exist or could not be described."""
    epochs: tuple[int, ...] = ()
    """The leader epochs, which also change when the same broker leads again after a restart."""
    offline: frozenset[int] = frozenset()
    """The partitions that have no live leader."""
    is_topic_missing: bool = False
    """Whether the topic is known not to exist, as on a cluster that has never had a group."""
    failure: str | None = None
    """The reason why Metadata failed. A denial is not a failure."""

    @property
    def partition_count(self) -> int:
        return len(self.leaders)

    def leader_of(self, group: str) -> int | None:
        """Return the leader of the partition that stores the group, or None if the leaders are unknown."""
        return self.leaders[partition_of(group, self.partition_count)] if self.leaders else None

    def is_offline(self, group: str) -> bool:
        """Return whether the partition that stores the group is known to have no leader."""
        return bool(self.offline) and partition_of(group, self.partition_count) in self.offline

    @property
    def reason(self) -> str | None:
        """The reason why the listing may be incomplete, or None if no partition is known to be offline."""
        if not self.offline:
            return self.failure
        share = f"{len(self.offline)} of {self.partition_count} partitions"
        return f"no leader for {share}, so the groups stored there are unknown"


async def read_coverage(client: KafkaClient, live_brokers: Collection[int]) -> Coverage:
    """Describe `__consumer_offsets`. Raises AdapterError.

    Any leader but the `live_brokers` counts as offline, because frozen metadata still names dead brokers.
    """
    try:
        topic = await client.describe_topic(OFFSETS)
    except AuthorizationError:
        return Coverage()
    if topic is None:
        return Coverage(is_topic_missing=True)
    rows = sorted(topic.partitions, key=lambda row: row.index)
    return Coverage(
        tuple(row.leader for row in rows),
        tuple(row.leader_epoch for row in rows),
        frozenset(row.index for row in rows if row.leader not in live_brokers),
    )
