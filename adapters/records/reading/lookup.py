"""Lookup of the partition leaders and offsets of a topic."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.confirmation.confirm import MetadataCheck
from ktui.adapters.client.confirmation.model import BrokerView, Confirmation
from ktui.adapters.client.confirmation.topics import describe_all, topic_or_none
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.reader import Fetcher
from ktui.adapters.client.requests.list_offsets import list_offsets, local_partitions
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.client.requests.offsets.search import search_offsets
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import TimeResult
from ktui.adapters.client.types import OffsetSearch, OffsetSpec, Timestamps, TopicDescription
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, RequestError, WrongClusterError
from ktui.adapters.common.steps import run_steps


class TopicLookup:
    """A client for the metadata and offsets of one topic. It adds the brokers in each metadata response to the pool."""

    def __init__(
        self, pool: BrokerPool, topic: str, *, timeout_s: float, expect_cluster_id: str | None = None
    ) -> None:
        self.pool = pool
        self._topic = topic
        self._timeout_s = timeout_s
        self._expected = expect_cluster_id
        self.responder: Address | None = None
        """The broker that sent the last response to `find`."""
        self.live_brokers: frozenset[int] = frozenset()
        """The brokers that this response listed."""
        self.confirmation: Confirmation | None = None
        """What the other brokers made of that response."""
        self.on_unconfirmed: Callable[[TopicDescription], None] | None = None
        self._turn: int | None = None

    async def find(self) -> TopicDescription | None:
        """Fetch the topic's metadata, or return None if the topic does not exist or is not visible to the principal.

        The first call asks two other brokers as well, and later calls one of them in turn. Raises AdapterError.
        """
        check = MetadataCheck(
            self.pool, [self._topic], timeout_s=self._timeout_s, is_urgent=True, turn=self._turn
        )
        confirmation = self.confirmation = await check.run(self._take_first_view)
        view = confirmation.view
        self._turn = (self._turn or 0) + 1
        self.responder = view.address
        self.live_brokers = frozenset(view.brokers)
        return topic_or_none(describe_all([self._topic], view.metadata, confirmation)[self._topic])

    def _take_first_view(self, view: BrokerView) -> None:
        """Verify the cluster ID, and pass the topic on before it is confirmed."""
        cluster_id = view.metadata.header.cluster_id
        if self._expected is not None and cluster_id != self._expected:
            raise WrongClusterError(
                f"the cluster ID is {cluster_id}, but --expect-cluster-id is {self._expected}"
            )
        if self.on_unconfirmed is not None:
            topic = describe_all([self._topic], view.metadata, None)[self._topic]
            if isinstance(topic, TopicDescription):
                self.on_unconfirmed(topic)

    async def knows_only_other_topics(self) -> bool:
        """Return whether the broker lists topics, but not this one. An error counts as no."""
        link = self.pool.bootstrap_link(Lane.READ, timeout_s=self._timeout_s)
        try:
            response = await run_steps(MetadataDecoder().decode_named(await fetch_metadata(link, None)))
        except AdapterError:
            return False
        names = {*(topic.name for topic in response.topics), *response.topic_errors}
        return bool(names) and self._topic not in names

    async def offsets(
        self,
        leaders: Mapping[int, int],
        at: OffsetSpec | int,
        *,
        reads_committed: bool = False,
        lane: Lane = Lane.READ,
    ) -> dict[int, int | AdapterError]:
        """Return the offset at `at`, or an error, for each partition. `leaders` maps partitions to their leaders."""
        responses = await asyncio.gather(
            *(
                self._list_leader_offsets(leader, indexes, at, reads_committed, lane)
                for leader, indexes in by_leader(leaders, leaders).items()
            )
        )
        return {partition: offset for response in responses for partition, offset in response.items()}

    async def records_at_time(
        self, leaders: Mapping[int, int], at_ms: int, topic_id: bytes | None, lane: Lane
    ) -> dict[int, TimeResult]:
        """Return the result of a lookup by time for each partition. `leaders` maps partitions to their leaders."""

        async def search(partitions: Mapping[str, Iterable[int]], at: Timestamps) -> OffsetSearch:
            result = OffsetSearch(defaultdict(dict), {})

            async def send(leader: int, indexes: list[int]) -> None:
                try:
                    await search_offsets(self._link(leader, lane), {self._topic: indexes}, at, result)
                except AdapterError as error:
                    result.errors.update({(self._topic, index): error for index in indexes})

            await asyncio.gather(*(send(*one) for one in by_leader(partitions[self._topic], leaders).items()))
            return result

        client = KafkaClient(self.pool, timeout_s=self._timeout_s)
        fetcher = Fetcher(client, [TopicDescription(self._topic, topic_id, False, ())], read_committed=False)
        fetcher.leaders = LeaderMap()  # The client looks them up in the rare case that records must be read.
        keys = [(self._topic, partition) for partition in leaders]
        results = await TimeLookup(search, fetcher, is_exact=True).find(keys, at_ms)
        return {partition: result for (_, partition), result in results.items()}

    async def local_partitions(self, leader: int, offsets: Mapping[int, int]) -> set[int]:
        """Return the partitions whose offset is known to be on this leader's disk, or an empty set after an error."""
        link = self.pool.link(leader, Lane.READ, timeout_s=self._timeout_s)
        try:
            return await local_partitions(link, self._topic, offsets)
        except AdapterError:
            return set()

    async def _list_leader_offsets(
        self, leader: int, wanted: Iterable[int], at: OffsetSpec | int, reads_committed: bool, lane: Lane
    ) -> dict[int, int | AdapterError]:
        """List offsets on one leader. If the request fails, return its error for every partition."""
        wanted = list(wanted)
        link = self._link(leader, lane)
        try:
            response = await list_offsets(link, {self._topic: wanted}, at, reads_committed=reads_committed)
        except AdapterError as error:
            return dict.fromkeys(wanted, error)
        found: Mapping[int, int | RequestError] = response.get(self._topic, {})
        return dict(found)

    def _link(self, leader: int, lane: Lane) -> Link:
        if lane is Lane.TAIL and self.pool.shares_connections:
            lane = Lane.READ  # It pipelines the requests, and then hands its connection to the tail.
        return self.pool.link(leader, lane, timeout_s=self._timeout_s)


def by_leader(wanted: Iterable[int], leaders: Mapping[int, int]) -> dict[int, list[int]]:
    shares: defaultdict[int, list[int]] = defaultdict(list)
    for partition in wanted:
        shares[leaders[partition]].append(partition)
    return shares
