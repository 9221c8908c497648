"""Starts a group command's first reads on a distant cluster while the metadata is still being confirmed.

The unconfirmed metadata only decides what is requested early. The confirmed metadata decides which responses are used.
"""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Hashable, Iterable, Sequence
from contextlib import ExitStack
from functools import partial

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.listed_groups import ListedGroups
lazy from ktui.adapters.groups.requests.group_offsets import fetch_offsets


class GroupPrefetch(ExitStack):
    """The reads that were started early. Use it as a context manager, which cancels those that are still running."""

    def __init__(self, pool: LinkPool, *, timeout_s: float) -> None:
        super().__init__()
        self.topics: set[str] = set()
        """The topics on which the named groups have offsets, as far as their presumed coordinators have responded."""
        self._pool = pool
        self._client = KafkaClient(pool, timeout_s=timeout_s, retry=RetryPolicy(timeout_s))
        self._early: dict[Hashable, asyncio.Future[ListedGroups]] = {}

    def start(self, snapshot: ClusterSnapshot, names: Sequence[str]) -> None:
        """Start to find the named groups and their topics, or without names, to list all groups."""
        for coordinator, groups in _by_coordinator(snapshot, names).items():
            self.enter_context(in_background(self._find_topics(coordinator, groups)))
        listing = self.enter_context(in_background(self._list(snapshot, names)))
        self._early[self._inputs(snapshot, names)] = listing

    def listing(self, snapshot: ClusterSnapshot, names: Sequence[str]) -> Awaitable[ListedGroups]:
        """Find the named groups, or list all. An early result is used once, and only if its inputs were right."""
        return self._early.pop(self._inputs(snapshot, names), None) or self._list(snapshot, names)

    def _inputs(self, snapshot: ClusterSnapshot, names: Sequence[str]) -> Hashable:
        addresses = frozenset((broker, self._pool.address_of(broker)) for broker in _live_brokers(snapshot))
        return addresses, Availability(snapshot).coverage, frozenset(names)

    async def _list(self, snapshot: ClusterSnapshot, names: Sequence[str]) -> ListedGroups:
        directory = directory_of(self._client, snapshot)
        return await (directory.find(names) if names else directory.read())

    async def _find_topics(self, coordinator: int, groups: Sequence[str]) -> None:
        found = await self._client.on_broker(
            ApiKey.OFFSET_FETCH, coordinator, partial(fetch_offsets, groups=groups)
        )
        for offsets in found.values():
            if not isinstance(offsets, Exception):
                self.topics.update(topic for topic, _ in offsets)


def directory_of(client: KafkaClient, snapshot: ClusterSnapshot) -> GroupDirectory:
    """Return a directory that takes the brokers and the leaders of `__consumer_offsets` from a snapshot."""
    return GroupDirectory(client, _live_brokers(snapshot), Availability(snapshot).coverage)


def _live_brokers(snapshot: ClusterSnapshot) -> list[int]:
    return [broker.id for broker in snapshot.brokers if broker.state is not BrokerState.MISSING]


def _by_coordinator(snapshot: ClusterSnapshot, names: Iterable[str]) -> dict[int, list[str]]:
    """Group the names by the leader of their `__consumer_offsets` partition. FindCoordinator may create the topic."""
    coverage = Availability(snapshot).coverage
    found: defaultdict[int, list[str]] = defaultdict(list)
    for name in names:
        if (leader := coverage.leader_of(name)) is not None and leader != NO_LEADER:
            found[leader].append(name)
    return found
