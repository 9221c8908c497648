"""Starts a group command's first reads on a distant cluster while the metadata is still being confirmed.

The unconfirmed metadata only decides what is requested early. The confirmed metadata decides which responses are used.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Iterable, Sequence
from contextlib import ExitStack
from functools import partial

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import NO_LEADER, Column, column
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.requests.list_groups import list_groups


class GroupPrefetch(ExitStack):
    """The reads that were started early. Use it as a context manager, which cancels those that are still running."""

    def __init__(self, pool: LinkPool, *, timeout_s: float) -> None:
        super().__init__()
        self.topics: set[str] = set()
        """The topics on which the named groups have offsets, as far as their presumed coordinators have responded."""
        self._pool = pool
        self._client = KafkaClient(pool, timeout_s=timeout_s, retry=RetryPolicy(timeout_s))
        self._listings: dict[tuple[int, Address | None], asyncio.Future[tuple[GroupListing, ...]]] = {}

    def start(self, snapshot: ClusterSnapshot, names: Iterable[str]) -> None:
        """Start to look up the topics of the named groups, and to list the groups of every broker."""
        for coordinator, groups in _by_coordinator(snapshot, names).items():
            self.enter_context(in_background(self._find_topics(coordinator, groups)))
        for broker in snapshot.brokers:
            if broker.state is BrokerState.UP:
                listing = self.enter_context(in_background(self.listing(broker.id)))
                self._listings[broker.id, self._pool.address_of(broker.id)] = listing

    def listing(self, broker: int) -> Awaitable[tuple[GroupListing, ...]]:
        """List a broker's groups. An early request is used once, and only if it went to the current address."""
        early = self._listings.pop((broker, self._pool.address_of(broker)), None)
        return early or self._client.on_broker(
            ApiKey.LIST_GROUPS, broker, lambda link: list_groups(link, broker)
        )

    async def _find_topics(self, coordinator: int, groups: Sequence[str]) -> None:
        # Imported lazily: `group list` does not need it.
        from ktui.adapters.groups.requests.group_offsets import fetch_offsets

        found = await self._client.on_broker(
            ApiKey.OFFSET_FETCH, coordinator, partial(fetch_offsets, groups=groups)
        )
        for offsets in found.values():
            if not isinstance(offsets, Exception):
                self.topics.update(topic for topic, _ in offsets)


def _by_coordinator(snapshot: ClusterSnapshot, names: Iterable[str]) -> dict[int, list[str]]:
    """Group the names by the leader of their `__consumer_offsets` partition. FindCoordinator may create the topic."""
    topic = snapshot.topics.get(OFFSETS)
    leaders = () if topic is None else column(topic.table, Column.LEADER)
    found: defaultdict[int, list[str]] = defaultdict(list)
    for name in names if leaders else ():
        found[leaders[partition_of(name, len(leaders))]].append(name)
    found.pop(NO_LEADER, None)
    return found
