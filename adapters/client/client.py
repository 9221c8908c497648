"""`KafkaClient`: sends each request to the broker that must serve it, on the right lane, and retries it safely."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from ktui.adapters.client.confirmation.confirm import MAX_TOPICS, MetadataCheck, read_confirmed
from ktui.adapters.client.confirmation.model import NO_SUCH_TOPIC as NO_SUCH_TOPIC
from ktui.adapters.client.confirmation.model import Confirmation
from ktui.adapters.client.confirmation.topics import describe_all, topic_or_none
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.gate.gate import RequestGate
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.link_pool import LinkPool as LinkPool
from ktui.adapters.client.connections.stale_brokers import stale_broker_error
from ktui.adapters.client.doubt import Doubt
from ktui.adapters.client.lanes import lane_for
from ktui.adapters.client.leaders import LeaderMap, LeaderRequest, unknown_topic
from ktui.adapters.client.requests.api_versions import read_mode
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.client.requests.find_coordinator import find_coordinator
from ktui.adapters.client.requests.last_write import max_timestamps
from ktui.adapters.client.requests.list_offsets import list_offsets, replica_end_offsets
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, NamedMetadata
from ktui.adapters.client.requests.metadata.header import MetadataHeader
from ktui.adapters.client.requests.metadata.named import read_named_metadata
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.client.requests.offsets.chunks import chunk_partitions
from ktui.adapters.client.requests.offsets.search import search_offsets
from ktui.adapters.client.requests.topic_configs import (
    TOPICS_PER_REQUEST,
    describe_topic_configs,
    describe_topic_configs_all,
)
from ktui.adapters.client.retries import (
    BRIEF_RETRY,
    CONTROLLER_MOVED,
    COORDINATOR_MOVED,
    RetryPolicy,
    may_repeat_read,
    pause_s,
    was_not_sent,
    was_rejected,
)
from ktui.adapters.client.types import (
    CoordinatorType,
    OffsetRange,
    OffsetSearch,
    OffsetSpec,
    Timestamps,
    TopicDescription,
    TopicPartition,
)
from ktui.adapters.cluster.health import unhealthy_partitions
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    ConnectionLostError,
    NoResponseError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.common.steps import run_steps
lazy from ktui.adapters.client.follower_addresses import check_follower_address
lazy from ktui.adapters.client.wrong_addresses import check_address

type Send[T] = Callable[[Link], Awaitable[T]]
"""A function that sends a request over a link and returns the decoded response, like those in `requests/`."""
type SendToLeader[T] = Callable[
    [Link, Mapping[str, Sequence[int]]], Awaitable[Mapping[TopicPartition, T | AdapterError]]
]
"""Like `Send`, but for the partitions that one broker leads, which are given as indexes by topic."""

_REFRESH_TIMEOUT_S: Final = 2.0
"""The timeout for Metadata after a failure. The broker that serves it may be the one that just failed."""
_FAILOVER_S: Final = 30.0
"""How long to wait for a dead ZooKeeper-mode controller's successor. By default, its session lasts 18 s."""
_OFFSETS_PER_REQUEST: Final = 1_000
"""A ListOffsets response is decoded without yielding to the event loop, so it must stay small."""


class KafkaClient:
    """A client that routes requests over a connection pool.

    It keeps no state and does no I/O until used, so it is cheap to create. The `on_…` methods take the API key
    of the request, which selects the lane and says whether it is a change. A read is retried when a leader or
    coordinator moves. A change is resent only if it cannot have been applied, except by `on_coordinator`.
    Methods that take partitions return a value or an error for each of them. The others raise AdapterError.
    """

    def __init__(
        self,
        pool: LinkPool,
        *,
        timeout_s: float = 10.0,
        retry: RetryPolicy = BRIEF_RETRY,
        is_urgent: bool = False,
        has_no_controller: Callable[[], bool] = lambda: False,
    ) -> None:
        """Create the client.

        `timeout_s` limits each request. `is_urgent` connects even to a broker that is in reconnect backoff.
        `has_no_controller` returns whether the cluster is known to have no active controller.
        """
        self._has_no_controller = has_no_controller
        self._pool = pool
        self._timeout_s = timeout_s
        self._retry = retry
        self._is_urgent = is_urgent
        self._failover_s = _FAILOVER_S

    def limit_failover(self, timeout_s: float) -> None:
        """Wait no longer than the user's own timeout for the successor of a dead controller."""
        self._failover_s = timeout_s

    @property
    def timeout_s(self) -> float:
        """The limit for each request."""
        return self._timeout_s

    @property
    def gate(self) -> RequestGate:
        """The gate that all clients of this pool share."""
        return self._pool.gate

    @property
    def pipelines_reads(self) -> bool:
        """Whether concurrent reads share a round trip to a distant cluster, so that it pays to send them early."""
        return self._pool.pipelines_reads

    def known_brokers(self) -> list[int]:
        """Return the brokers that the latest metadata listed."""
        return list(self._pool.known())

    async def metadata(self) -> MetadataHeader:
        """Return the live brokers, the cluster ID and the controller that Metadata names."""
        return (await self._request_metadata(self._any_link(Lane.READ), [])).header

    async def topic_names(self, *, only_degraded: bool = False) -> list[str]:
        """Download the metadata of all topics, and return their names, or only those with an unhealthy partition."""
        raw = await self.on_any_broker(ApiKey.METADATA, partial(fetch_metadata, topics=None), is_large=True)
        topics = (await run_steps(MetadataDecoder().decode_named(raw))).topics
        return [
            each.name for each in topics if not only_degraded or any(unhealthy_partitions(each.table, None))
        ]

    async def describe_topics(
        self, names: Iterable[str], *, broker: int | None = None, timeout_s: float | None = None
    ) -> dict[str, TopicDescription | RequestError]:
        """Return a description or an error for each topic, as this broker sees it, or else as several confirm it.

        A topic that does not exist has the error code UNKNOWN_TOPIC_OR_PARTITION. No topic is ever auto-created.
        """
        results: dict[str, TopicDescription | RequestError] = {name: unknown_topic(name) for name in names}
        valid = [name for name in results if topic_name_error(name) is None]
        if not valid:
            return results
        if broker is None:
            return results | describe_all(valid, *await self._confirmed_metadata(valid, timeout_s))
        response = await self._request_metadata(self._link(broker, Lane.READ, timeout_s), valid)
        return results | describe_all(valid, response, None)

    async def _confirmed_metadata(
        self, names: Sequence[str] = (), timeout_s: float | None = None, *, is_thorough: bool = False
    ) -> tuple[NamedMetadata, Confirmation | None]:
        """Return the best supported metadata of these topics, and its confirmation if other brokers were asked."""
        pool = self._pool
        timeout_s = timeout_s or self._timeout_s

        async def read() -> NamedMetadata:
            return await self._request_metadata(self._any_link(Lane.READ, timeout_s), names)

        if not is_thorough and len(names) > MAX_TOPICS:
            return await read_confirmed(pool, names, read, timeout_s=timeout_s)
        confirmation = await MetadataCheck(
            pool, names, timeout_s=timeout_s, is_urgent=self._is_urgent, is_thorough=is_thorough
        ).run()
        return confirmation.view.metadata, confirmation

    async def avoiding_stale_brokers[T](self, read: Callable[[], Awaitable[T]]) -> T:
        """Run a read while the list of brokers is confirmed, and again if that exposes a stale broker."""
        return (await read_confirmed(self._pool, (), read, timeout_s=self._timeout_s))[0]

    def is_stale(self, broker: int) -> bool:
        """Return whether a broker is known to serve stale metadata."""
        return self._pool.address_of(broker) in self._pool.choice.stale.addresses

    async def _reject_stale(self, broker: int) -> None:
        """Raise NoResponseError if a broker that is about to get a change is stale, and has not caught up since."""
        if self.is_stale(broker):
            await before_change(self._confirmed_metadata())
        if self.is_stale(broker):
            raise stale_broker_error(f"broker {broker}")

    async def describe_topic(
        self, name: str, *, broker: int | None = None, timeout_s: float | None = None
    ) -> TopicDescription | None:
        """Return one topic, or None if it does not exist. Raises AuthorizationError without Describe on it."""
        return topic_or_none((await self.describe_topics([name], broker=broker, timeout_s=timeout_s))[name])

    async def describe_with_leaders(self, names: Iterable[str]) -> list[TopicDescription]:
        """Return these topics, after waiting up to the timeout for partitions without a leader to get one.

        Raises AdapterError, also if a topic does not exist.
        """
        topics = all_values(await self.describe_topics(names))
        if offline := [(name, index) for name, topic in topics.items() for index in topic.leaderless]:
            # A restarting broker is elected before it accepts connections, so only a response ends the wait.
            retry = RetryPolicy(self.timeout_s, waits_for_leader=True)
            send = partial(_list_offsets, at=OffsetSpec.LATEST)
            await self.on_leaders(ApiKey.LIST_OFFSETS, offline, send, LeaderMap(topics.values()), retry=retry)
            with suppress(AdapterError):  # The other partitions can still be read.
                topics |= known_values(await self.describe_topics({name for name, _ in offline}))
        return list(topics.values())

    async def describe_on_all_brokers(self, name: str) -> TopicDescription | RequestError:
        """Return a topic or its error, waiting for each live replica until its request times out."""
        return describe_all([name], *await self._confirmed_metadata([name], is_thorough=True))[name]

    async def wrong_address(self, broker: int) -> str | None:
        """Return a message if a broker's address leads to another broker. Raises AdapterError without a response."""
        return await check_address(self._pool, broker, self._timeout_s)

    async def wrong_follower_address(self, broker: int, topic: TopicDescription) -> str | None:
        """Return a message if a follower's address responds as the topic's leader. Raises AdapterError."""
        return await check_follower_address(self._pool, broker, topic, self._timeout_s)

    async def doubt_about(self, name: str) -> Doubt | None:
        """Return why the brokers do not confirm that a topic is missing, or None if they do or cannot be asked."""
        if topic_name_error(name) is None:
            with suppress(AdapterError):
                return (await MetadataCheck(self._pool, [name], timeout_s=self._timeout_s).run()).doubt(name)
        return None

    async def topic_configs(
        self, name: str, *, with_documentation: bool = False
    ) -> Mapping[str, ConfigValue]:
        """Return all effective configs of one topic. Raises RequestError if the broker refuses."""
        send = partial(describe_topic_configs_all, name=name, include_documentation=with_documentation)
        return await self.on_any_broker(ApiKey.DESCRIBE_CONFIGS, send)

    async def configs_of_topics(
        self, names: Sequence[str], keys: Sequence[str] | None, *, batch: int = TOPICS_PER_REQUEST
    ) -> dict[str, Mapping[str, ConfigValue] | RequestError]:
        """Return each topic's values for these keys, or for all if None, or else the topic's error."""
        send = partial(describe_topic_configs, names=names, keys=keys, batch=batch)
        return await self.on_any_broker(ApiKey.DESCRIBE_CONFIGS, send)

    async def list_offsets(
        self,
        partitions: Iterable[TopicPartition],
        at: OffsetSpec | int,
        leaders: LeaderMap | None = None,
        *,
        read_committed: bool = False,
    ) -> dict[TopicPartition, int | AdapterError]:
        """Return each partition's earliest or latest offset. With `read_committed`, the latest is the last stable one.

        For a timestamp in ms, this returns the broker's raw response, in which -1 proves nothing. Use `TimeLookup`.
        """
        send = partial(_list_offsets, at=at, read_committed=read_committed)
        # A search by timestamp reads the disk or tiered storage, and must not hold up Metadata.
        lane = Lane.READ if at < 0 else Lane.BULK
        return await self._on_leaders(lane, partitions, send, leaders, self._retry)

    async def search_offsets(
        self, partitions: Mapping[str, Iterable[int]], at: Timestamps, leaders: LeaderMap
    ) -> OffsetSearch:
        """Return what `list_offsets` does, with each record's timestamp, at a lower cost per partition.

        Only the partitions that fail go through the retries of `on_leaders`.
        """
        lane = Lane.READ if isinstance(at, OffsetSpec) else Lane.BULK
        search = OffsetSearch(defaultdict(dict), {})

        async def send(leader: int, led: Mapping[str, Sequence[int]]) -> None:
            try:
                if leader == NO_LEADER:
                    search.errors.update({key: leaders.error(key) for key in _keys(led)})
                else:
                    await search_offsets(await self._resolved_link(leader, lane), led, at, search)
            except AdapterError as error:
                search.errors.update(dict.fromkeys(_keys(led), error))

        async def resend(
            link: Link, led: Mapping[str, Sequence[int]]
        ) -> dict[TopicPartition, AdapterError | None]:
            attempt = OffsetSearch(search.found, {})
            await search_offsets(link, led, at, attempt)
            return {key: attempt.errors.get(key) for key in _keys(led)}

        await asyncio.gather(*(send(*share) for share in leaders.split(partitions).items()))
        # A second timeout would only double the wait.
        failed = [key for key, error in search.errors.items() if not isinstance(error, NoResponseError)]
        for key, outcome in (await self._on_leaders(lane, failed, resend, leaders, self._retry)).items():
            if outcome is None:
                del search.errors[key]
            else:
                search.errors[key] = outcome
        return search

    async def offset_ranges(
        self,
        partitions: Iterable[TopicPartition],
        leaders: LeaderMap | None = None,
        *,
        read_committed: bool = False,
    ) -> dict[TopicPartition, OffsetRange | AdapterError]:
        """Return the earliest and the latest offset of each partition."""
        send = partial(_offset_ranges, read_committed=read_committed)
        return await self.on_leaders(ApiKey.LIST_OFFSETS, partitions, send, leaders)

    async def max_timestamps(
        self, partitions: Iterable[TopicPartition], leaders: LeaderMap | None = None
    ) -> dict[TopicPartition, int | AdapterError | None]:
        """Return the largest record timestamp of each partition, in ms. The error is NotSupportedError before
        Kafka 3.0.

        None means that no record on the leader's disk has a timestamp. Tiered storage may still hold records.
        """
        return await self.on_leaders(ApiKey.LIST_OFFSETS, partitions, max_timestamps, leaders)

    async def replica_end_offsets(
        self, broker: int, topic: str, indexes: Sequence[int]
    ) -> dict[int, int | RequestError]:
        """Return the log end offsets of one broker's own replicas, even if the partitions have no leader."""
        send = partial(replica_end_offsets, topic=topic, indexes=indexes)
        return await self.on_broker(ApiKey.LIST_OFFSETS, broker, send)

    async def on_leaders[T](
        self,
        api: ApiKey,
        partitions: Iterable[TopicPartition],
        send: SendToLeader[T],
        leaders: LeaderMap | None = None,
        *,
        retry: RetryPolicy | None = None,
    ) -> dict[TopicPartition, T | AdapterError]:
        """Send a request to the leaders of these partitions concurrently, and return the results in their order.

        An error that `send` raises applies to all partitions of that leader. `leaders` saves a Metadata request.
        """
        return await self._on_leaders(lane_for(api), partitions, send, leaders, retry or self._retry)

    async def _on_leaders[T](
        self,
        lane: Lane,
        partitions: Iterable[TopicPartition],
        send: SendToLeader[T],
        leaders: LeaderMap | None,
        retry: RetryPolicy,
    ) -> dict[TopicPartition, T | AdapterError]:
        """Send a request to the partitions' leaders on the given lane, looking up any unknown leaders first."""

        async def send_to(
            broker: int, led: Mapping[str, Sequence[int]]
        ) -> Mapping[TopicPartition, T | AdapterError]:
            """Send the request to one broker for the partitions that it leads."""
            if lane is Lane.ADMIN:
                await self._reject_stale(broker)
            return await send(await self._resolved_link(broker, lane), led)

        wanted = list(dict.fromkeys(partitions))
        leaders = LeaderMap() if leaders is None else leaders
        if missing := {topic for topic, _ in wanted if topic not in leaders}:
            try:
                await self._update_leaders(leaders, missing, self._timeout_s)
            except AdapterError as error:
                for topic in missing:
                    leaders.update(topic, error)
        request = LeaderRequest[T](
            leaders,
            send_to,
            partial(self.refresh_leaders, leaders),
            # A leader can lose its role after it has applied a change, so no error code proves that it has not.
            was_not_sent if lane.carries_changes else may_repeat_read,
            retry,
        )
        results = await request.run(wanted)
        return {partition: results[partition] for partition in wanted}

    async def on_leader[T](
        self,
        api: ApiKey,
        partition: TopicPartition,
        send: Send[T],
        leaders: LeaderMap | None = None,
        *,
        retry: RetryPolicy | None = None,
    ) -> T:
        """Send a request to the leader of one partition. `send` raises the partition's error, and so does this."""

        async def send_one(link: Link, _: object) -> dict[TopicPartition, T]:
            """Send the request, and key its result by the partition."""
            return {partition: await send(link)}

        results = await self.on_leaders(api, [partition], send_one, leaders, retry=retry)
        return all_values(results)[partition]

    async def on_coordinator[T](
        self,
        api: ApiKey,
        key: str,
        send: Send[T],
        *,
        key_type: CoordinatorType = CoordinatorType.GROUP,
        coordinator: int | None = None,
        within_s: float | None = None,
    ) -> T:
        """Send a request to the coordinator of a group or transactional ID, and again while it moves or loads.

        Pass the `coordinator` if ListGroups has named it. Without it, FindCoordinator is sent first, which
        creates the coordinator's internal topic on a cluster that has never had one.

        A change must be idempotent: it is also resent after the errors in `MAY_FOLLOW_APPEND`.
        """

        async def attempt(number: int) -> T:
            """Send the request once, looking up the coordinator if it is unknown or this is a retry."""
            broker = coordinator
            if broker is None or number:
                broker = await before_change(find_coordinator(self._any_link(Lane.READ), key, key_type))
            if lane_for(api) is Lane.ADMIN:
                await self._reject_stale(broker)
            return await self.on_broker(api, broker, send)

        return await _retry(
            attempt, COORDINATOR_MOVED, self._retry.within_s if within_s is None else within_s
        )

    async def on_controller[T](self, send: Send[T], timeout_s: float) -> T:
        """Send a request to the controller, and again while it moves, for up to `timeout_s`.

        KRaft brokers forward requests to the controller, so any broker will do. A server that looks like KRaft but
        does not forward responds with NOT_CONTROLLER. The controller that Metadata names is then used, as it always
        is in ZooKeeper mode. A server of neither mode may have no controller at all, and then any broker will do.
        """
        mode = await before_change(read_mode(self._any_link(Lane.READ)))

        async def attempt(number: int) -> T:
            """Send the request once: through any broker on the first KRaft attempt, and otherwise to the controller."""
            if mode in (Mode.KRAFT, Mode.MIGRATING) and not number:
                return await send(self._any_link(Lane.ADMIN, timeout_s))
            header = await before_change(self.metadata())
            controller = header.controller_id
            if controller is not None and any(broker.id == controller for broker in header.brokers):
                await self._reject_stale(controller)
                return await send(self._link(controller, Lane.ADMIN, timeout_s))
            if mode is Mode.UNKNOWN:
                return await send(self._any_link(Lane.ADMIN, timeout_s))
            raise NoResponseError("The cluster has no active controller. Nothing was sent.")

        try:
            try:
                return await _retry(attempt, CONTROLLER_MOVED, timeout_s)
            except ConnectError as error:
                if (
                    mode is not Mode.ZOOKEEPER
                    or timeout_s >= self._failover_s
                    or not self._may_be_dead(error)
                ):
                    raise
            return await _retry(attempt, CONTROLLER_MOVED, self._failover_s - timeout_s)
        except ConnectionLostError as error:
            # While the quorum has no leader, a broker holds the request, and would get the blame for the timeout.
            if self._has_no_controller():
                message = f"{error}, and the cluster has no active controller"
                raise ConnectionLostError(message).with_cause(error.cause) from error
            raise

    def _may_be_dead(self, error: ConnectError) -> bool:
        """Return whether the broker is the likelier fault, because another one's advertised address works."""
        pool = self._pool
        if not (error.is_refused or error.is_silent):
            return False
        others = (address for address in pool.known().values() if str(address) != error.address)
        return any(pool.endpoint(address).was_reached for address in others)

    async def on_any_broker[T](self, api: ApiKey, send: Send[T], *, is_large: bool = False) -> T:
        """Send a request to whichever broker responds. Set `is_large` if the response covers every topic."""
        return await send(self._any_link(lane_for(api, is_large=is_large)))

    async def alongside_reads[T](self, api: ApiKey, send: Send[T]) -> T:
        """Send a change that is harmless to repeat to any broker, without waiting for pipelined reads to finish."""
        if self.pipelines_reads:
            return await send(self._any_link(Lane.FORWARD))
        return await self.on_any_broker(api, send)

    async def on_broker[T](
        self, api: ApiKey, broker: int | Address, send: Send[T], *, is_large: bool = False
    ) -> T:
        """Send a request to one node. ListGroups is repeated while the broker is still loading its groups."""
        link = await self._resolved_link(broker, lane_for(api, is_large=is_large))
        if api is not ApiKey.LIST_GROUPS:
            return await send(link)
        return await _retry(lambda _: send(link), COORDINATOR_MOVED, self._retry.within_s, reconnects=False)

    def link(self, api: ApiKey, broker: int, *, is_large: bool = False) -> Link:
        """Return a link to a known broker, for a series of reads that must all reach that broker."""
        return self._link(broker, lane_for(api, is_large=is_large))

    async def refresh_leaders(self, leaders: LeaderMap, topics: Collection[str]) -> None:
        """Update the leaders of these topics after a failure. The map stays as it is if no broker responds soon."""
        with suppress(AdapterError):  # The caller reports the failure that led to the refresh.
            await self._update_leaders(leaders, topics, min(self._timeout_s, _REFRESH_TIMEOUT_S))

    async def _request_metadata(self, link: Link, topics: Sequence[str]) -> NamedMetadata:
        """Request metadata for these topics, and update the pool's broker addresses from the response."""
        response = await read_named_metadata(link, topics)
        self._pool.learn({broker.id: Address(broker.host, broker.port) for broker in response.header.brokers})
        return response

    async def _update_leaders(self, leaders: LeaderMap, topics: Collection[str], timeout_s: float) -> None:
        """Describe the topics and store their leaders or errors in `leaders`."""
        described = await before_change(self.describe_topics(sorted(topics), timeout_s=timeout_s))
        for name, topic in described.items():
            leaders.update(name, topic)

    async def _resolved_link(self, node: int | Address, lane: Lane) -> Link:
        """Return a link, after looking up the broker's address if it is unknown or a change depends on it.

        The produce lane skips the second case, which would add a round trip to every batch.
        """
        if lane is Lane.ADMIN or self._pool.address_of(node) is None:
            await before_change(self.metadata())
        return self._link(node, lane)

    def _link(self, node: int | Address, lane: Lane, timeout_s: float | None = None) -> Link:
        """Return a link to one node, using the client's timeout by default."""
        return self._pool.link(node, lane, timeout_s=timeout_s or self._timeout_s, is_urgent=self._is_urgent)

    def _any_link(self, lane: Lane, timeout_s: float | None = None) -> Link:
        """Return a link to any reachable broker, using the client's timeout by default."""
        return self._pool.bootstrap_link(
            lane, timeout_s=timeout_s or self._timeout_s, is_urgent=self._is_urgent
        )


def _keys(partitions: Mapping[str, Sequence[int]]) -> list[TopicPartition]:
    return [(topic, index) for topic, indexes in partitions.items() for index in indexes]


def all_values[K, T](results: Mapping[K, T | AdapterError]) -> dict[K, T]:
    """Return the value of each partition or topic, or raise the first error."""
    for result in results.values():
        if isinstance(result, AdapterError):
            raise result
    return known_values(results)


def known_values[K, T](results: Mapping[K, T | AdapterError]) -> dict[K, T]:
    """Return the values, without the partitions or topics that failed."""
    return {key: result for key, result in results.items() if not isinstance(result, AdapterError)}


async def before_change[T](read: Awaitable[T]) -> T:
    """Await a read that precedes a change. A lost response raises NoResponseError, because no change was sent."""
    try:
        return await read
    except (ConnectionLostError, ProtocolError) as error:
        raise NoResponseError(str(error)).with_cause(error.cause) from None


async def _retry[T](
    attempt: Callable[[int], Awaitable[T]], moved: frozenset[int], within_s: float, *, reconnects: bool = True
) -> T:
    """Repeat a request while it is rejected with one of the `moved` codes or, with `reconnects`, cannot be sent."""
    attempts = Attempts(within_s, pause_s)
    while True:
        try:
            response = await attempt(attempts.retries)
        except AdapterError as error:
            is_moved = isinstance(error, RequestError) and error.code in moved
            if not (is_moved or (reconnects and was_not_sent(error))) or not await attempts.pause():
                raise
        else:
            if not was_rejected(response, moved) or not await attempts.pause():
                return response


async def _list_offsets(
    link: Link, led: Mapping[str, Sequence[int]], at: OffsetSpec | int, *, read_committed: bool = False
) -> dict[TopicPartition, int | AdapterError]:
    """List the offsets of one leader's partitions, in requests of bounded size."""
    results: dict[TopicPartition, int | AdapterError] = {}
    for piece in chunk_partitions(led, _OFFSETS_PER_REQUEST):
        response = await list_offsets(link, dict(piece), at, reads_committed=read_committed)
        for topic, offsets in response.items():
            results |= {(topic, index): offset for index, offset in offsets.items()}
    return results


async def _offset_ranges(
    link: Link, led: Mapping[str, Sequence[int]], *, read_committed: bool
) -> dict[TopicPartition, OffsetRange | AdapterError]:
    """Return the earliest and latest offsets of one leader's partitions."""
    # Both offsets only grow, and a link keeps its requests in order, so the range is never negative.
    firsts, ends = await gather_pair(
        _list_offsets(link, led, OffsetSpec.EARLIEST),
        _list_offsets(link, led, OffsetSpec.LATEST, read_committed=read_committed),
    )
    return {key: _offset_range(first, ends[key]) for key, first in firsts.items() if key in ends}


def _offset_range(first: int | AdapterError, end: int | AdapterError) -> OffsetRange | AdapterError:
    """Combine two offsets into a range, or return the first error among them."""
    if isinstance(first, AdapterError):
        return first
    return end if isinstance(end, AdapterError) else OffsetRange(first, end)
