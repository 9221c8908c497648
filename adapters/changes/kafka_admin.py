"""`BrokerAdmin`, through which operations read and change a cluster."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from functools import partial
from itertools import count
from typing import Final

from ktui.adapters.changes.admin import ClusterInfo, TopicDefaults
from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.known_groups import batch_with_group, known_group
from ktui.adapters.changes.leader_sizes import fetch_leader_sizes
from ktui.adapters.changes.optional_reads import best_effort, optional_timeout_s, unknown_to_none
from ktui.adapters.changes.shared_reads import batch_of, shared
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.changes.validate_only import EarlyKRaftError, require_validation
from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.confirmation.topics import topic_or_none
from ktui.adapters.client.connections.blocking.guard import BlockingGuard
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.api_versions import api_versions, detect_mode
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.requests.create_topics import NewTopic, create_topics
from ktui.adapters.client.requests.delete_topics import TopicToDelete, delete_topics
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.header import MetadataHeader
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.concurrency import gather_pair, in_background
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    NoResponseError,
    NotSupportedError,
    RequestError,
    WrongClusterError,
)
from ktui.adapters.common.steps import run_steps
from ktui.adapters.polling.releases import infer_release
lazy from ktui.adapters.client.producer import Producer
lazy from ktui.adapters.client.requests.produce import may_write_to
lazy from ktui.adapters.groups.directory import GroupDirectory
lazy from ktui.adapters.groups.listed_groups import ListedGroups
lazy from ktui.adapters.groups.model import GroupListing
lazy from ktui.adapters.groups.requests.describe_groups import group_operations
lazy from ktui.adapters.records.writing.buffered_writer import BufferedWriter

SERVER_TIMEOUT_FRACTION: Final = 0.6
"""The fraction of a request's timeout that the server may use, so that its response arrives before the client
gives up.
"""
_MAX_BROKERS_CHECKED: Final = 8
"""The maximum number of brokers queried for whether a change has reached them. Brokers learn of it at different
times.
"""
_BROKER_CHECK_TIMEOUT_S: Final = 1.0
_RETENTION_UNITS_MS: Final = {
    "log.retention.ms": 1,
    "log.retention.minutes": 60_000,
    "log.retention.hours": 3_600_000,
}
"""The configs that can set the default retention. The first one that has a value applies."""
_DEFAULT_KEYS: Final = (
    *_RETENTION_UNITS_MS,
    "num.partitions",
    "default.replication.factor",
    "min.insync.replicas",
    "auto.create.topics.enable",
    "delete.topic.enable",
)


class BrokerAdmin:
    """The reads and changes that several operations share. It caches no cluster state, except within `sharing_reads`.

    Operations send their own requests through `client`. Every method may raise AdapterError.
    """

    def __init__(
        self,
        pool: LinkPool,
        *,
        timeout_s: float = 10.0,
        pending_deletions: Callable[[], Awaitable[Collection[str] | None]] | None = None,
        known_size: Callable[[str], int | None] | None = None,
        guard: BlockingGuard | None = None,
        controllers: LinkPool | None = None,
        has_no_controller: Callable[[], bool] = lambda: False,
    ) -> None:
        """Create the client.

        `pending_deletions` returns the names in /admin/delete_topics, or None while ZooKeeper is unreadable.
        `known_size` returns the size of a topic's leader replicas from the feed. Without it, the leaders are
        queried. `guard` is the pool's guard, which `confirm` notifies. `controllers` is the pool for KRaft
        controllers, if they need other credentials. `has_no_controller` is passed to `KafkaClient`.
        """
        self.client = KafkaClient(pool, timeout_s=timeout_s, has_no_controller=has_no_controller)
        self.controller_client = KafkaClient(controllers or pool, timeout_s=timeout_s)
        self._timeout_s = timeout_s
        self._pending_deletions = pending_deletions
        self._known_size = known_size
        self._guard = guard

    async def identity(self) -> ClusterInfo:
        """Fetch the cluster's current ID, mode and active brokers with Metadata and ApiVersions."""
        header, versions = await gather_pair(
            self.client.metadata(), self.client.on_any_broker(ApiKey.API_VERSIONS, api_versions)
        )
        mode = detect_mode(versions)
        addresses = {broker.id: str(Address(broker.host, broker.port)) for broker in header.brokers}
        return ClusterInfo(
            header.cluster_id,
            mode,
            addresses,
            _describe_receiver(mode, header, addresses),
            infer_release(versions.ranges),
        )

    async def confirmed_identity(self) -> ClusterInfo:
        """Fetch the identity while other brokers confirm the list of brokers, and avoid those that are stale."""
        return await shared("identity", partial(self.client.avoiding_stale_brokers, self.identity))

    async def topic(self, name: str) -> TopicDescription | None:
        """Describe a topic, or return None if it does not exist."""
        if batch_of(SubjectKind.TOPIC, name):
            return topic_or_none((await self._describe([name]))[name])
        return await shared(("topic", name), partial(self.client.describe_topic, name))

    async def _describe(self, names: Sequence[str]) -> Mapping[str, TopicDescription | RequestError]:
        """Describe the topics. Those that belong to a batch are described with it."""
        alone = tuple(name for name in names if not batch_of(SubjectKind.TOPIC, name))
        described: dict[str, TopicDescription | RequestError] = {}
        for batch in dict.fromkeys(batch_of(SubjectKind.TOPIC, name) or alone for name in names):
            described |= await shared(("topics", *batch), partial(self.client.describe_topics, batch))
        return {name: described[name] for name in names}

    async def describe_topics(self, names: Sequence[str]) -> Mapping[str, TopicDescription]:
        """Describe several topics, omitting those that could not be described."""
        described = await self._describe(names)
        return {name: topic for name, topic in described.items() if isinstance(topic, TopicDescription)}

    async def existing_topics(self, names: Sequence[str]) -> Mapping[str, TopicDescription]:
        """Describe several topics, omitting only those that do not exist. Raises the error of any other."""
        described = await self._describe(names)
        for error in described.values():
            if isinstance(error, RequestError) and error.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                raise error
        return {name: topic for name, topic in described.items() if isinstance(topic, TopicDescription)}

    async def describe_on_brokers(self, name: str) -> Sequence[TopicDescription | None]:
        """Describe the topic on several brokers concurrently, and return the result from each one that responds."""
        names = batch_of(SubjectKind.TOPIC, name) or (name,)
        read = partial(self._with_live_brokers, partial(self._describe_on, names))
        return [topic_or_none(view[name]) for view in await shared(("views", *names), read, is_polled=True)]

    async def _with_live_brokers[T](self, read: Callable[[Sequence[int], int | None], Awaitable[T]]) -> T:
        """Call `read` with the live brokers and the controller, if known.

        On a small, distant cluster, it starts with the last known brokers, and starts over if Metadata lists others.
        """
        known = self.client.known_brokers()
        if self.client.pipelines_reads and 0 < len(known) <= _MAX_BROKERS_CHECKED:
            with in_background(read(known, None)) as early:
                header = await self.client.metadata()
                if {broker.id for broker in header.brokers} == set(known):
                    return await early
        else:
            header = await self.client.metadata()
        return await read([broker.id for broker in header.brokers], header.controller_id)

    async def _describe_on(
        self, names: Sequence[str], live: Sequence[int], controller: int | None
    ) -> Sequence[Mapping[str, TopicDescription | RequestError]]:
        current = (broker for broker in live if not self.client.is_stale(broker))
        # The controller propagates changes to the other brokers, so it knows of them first.
        brokers = sorted(current, key=lambda broker: broker != controller)
        describe = partial(
            self.client.describe_topics, names, timeout_s=min(_BROKER_CHECK_TIMEOUT_S, self._timeout_s)
        )
        results = await asyncio.gather(
            *(describe(broker=broker) for broker in brokers[:_MAX_BROKERS_CHECKED]), return_exceptions=True
        )
        views = [view for view in results if not isinstance(view, BaseException)]
        failed = [view for view in results if isinstance(view, BaseException)]
        unexpected = next(
            (e for e in failed if not isinstance(e, AdapterError) or isinstance(e, RequestError)), None
        )
        if unexpected is not None:
            raise unexpected
        return views or [await self.client.describe_topics(names)]

    async def overrides(self, name: str) -> Mapping[str, str] | None:
        """Return the configs set on the topic itself, or None if the principal may not read them."""
        try:
            values = await self.client.topic_configs(name)
        except AuthorizationError:
            return None
        return {
            key: value.value
            for key, value in values.items()
            if value.source is ConfigSource.TOPIC and value.value is not None
        }

    async def defaults(self) -> TopicDefaults:
        """Read the defaults for new topics from the first broker that responds. All are None without permission."""
        return await shared(
            "defaults", lambda: self._with_live_brokers(lambda live, _: self._read_defaults(live))
        )

    async def _read_defaults(self, brokers: Sequence[int]) -> TopicDefaults:
        last_error: AdapterError = NoResponseError("No brokers are available.")
        for broker in brokers:
            describe = partial(describe_broker_configs, broker_id=broker, keys=_DEFAULT_KEYS)
            try:
                return _parse_defaults(await self.client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker, describe))
            except AuthorizationError:
                return TopicDefaults()
            except AdapterError as error:
                last_error = error
        raise last_error

    async def bytes_on_disk(self, topic: TopicDescription) -> int | None:
        """Return the total size of the topic's leader replicas, or None if any size is unknown."""
        if self._known_size is not None:
            return self._known_size(topic.name)
        if topic.leaderless:
            return None
        sizes = await fetch_leader_sizes(self.client, topic.topic_partitions, LeaderMap([topic]))
        return sum(sizes.values()) if len(sizes) == len(topic.partitions) else None

    async def create(self, spec: CreateTopic, *, validate_only: bool, timeout_s: float) -> ChangeResult:
        """Send CreateTopics to the controller and return the topic's result."""
        return (await self.create_all([spec], validate_only=validate_only, timeout_s=timeout_s))[spec.name]

    async def create_all(
        self, specs: Sequence[CreateTopic], *, validate_only: bool, timeout_s: float
    ) -> Mapping[str, ChangeResult]:
        """Send one CreateTopics request to the controller and return each topic's result."""

        async def send(link: Link) -> Mapping[str, ChangeResult]:
            if validate_only:
                await require_validation(link, ApiKey.CREATE_TOPICS)
            return await create_topics(
                link,
                [*map(_to_new_topic, specs)],
                validate_only=validate_only,
                timeout_s=timeout_s * SERVER_TIMEOUT_FRACTION,
            )

        return await self.client.on_controller(send, timeout_s)

    async def delete(
        self,
        spec: DeleteTopic,
        *,
        timeout_s: float,
        before_retry: Callable[[], Awaitable[None]] | None = None,
    ) -> ChangeResult:
        """Delete a topic by ID if the spec has one, and otherwise by name.

        Waiting for a new controller can take seconds, so `before_retry` can raise AdapterError to keep the topic.
        """
        attempts = count()

        async def send(link: Link) -> ChangeResult:
            if next(attempts) and before_retry is not None:
                await before_retry()
            results = await delete_topics(
                link, [TopicToDelete(spec.name, spec.topic_id)], timeout_s=timeout_s * SERVER_TIMEOUT_FRACTION
            )
            return results[spec.name]

        return await self.client.on_controller(send, timeout_s)

    async def writer(self, topic: TopicDescription, segment_bytes: int | None) -> BufferedWriter:
        """Create a buffered writer for the topic that respects its `max.message.bytes`, if that can be read."""
        largest = topic.max_message_bytes
        if largest is None:
            largest = unknown_to_none(await best_effort(self._max_message_bytes(topic.name)))
        producer = Producer(self.client, timeout_s=self._timeout_s)
        return BufferedWriter(producer, topic, largest_batch=largest, segment_bytes=segment_bytes)

    async def _max_message_bytes(self, name: str) -> int | None:
        """Return the topic's effective `max.message.bytes`, usually inherited from the brokers, or None if not
        reported.
        """
        config = (await self.client.topic_configs(name)).get("max.message.bytes")
        text = "" if config is None else config.value or ""
        return int(text) if text.isdecimal() else None

    def confirm(self, api: ApiKey) -> None:
        """Notify the pool's guard that a request of this API has taken effect and no longer blocks the broker."""
        if self._guard is not None:
            self._guard.confirm(api)

    async def is_marked_for_deletion(self, name: str) -> bool | None:
        """Return whether the topic has a pending deletion in ZooKeeper, or None if that cannot be determined."""
        if self._pending_deletions is not None and (pending := await self._pending_deletions()) is not None:
            return name in pending
        # A dry run is refused while the name is marked: `AdminZkClient.validateTopicCreate` reads ZooKeeper itself.
        try:
            response = await self.create(
                CreateTopic(name, 1, 1), validate_only=True, timeout_s=self._timeout_s
            )
        except EarlyKRaftError:
            return False
        if response.code == ErrorCode.TOPIC_ALREADY_EXISTS:
            return True
        return False if response.code in (0, ErrorCode.POLICY_VIOLATION) else None

    async def authorized_operations(self, kind: SubjectKind, name: str) -> frozenset[AclOperation] | None:
        """Return the principal's authorized operations on a resource, or None if they are unknown.

        On a transactional ID, only Write is checked.
        """
        if kind is SubjectKind.CLUSTER:
            # Without Describe on the cluster, the broker reports no operations, whatever the ACLs allow.
            describe = partial(describe_cluster, include_operations=True)
            read = partial(self.client.on_any_broker, ApiKey.DESCRIBE_CLUSTER, describe)
            return (await shared("cluster operations", read)).operations or None
        if kind is SubjectKind.GROUP:
            return await self._group_operations(name)
        if kind is SubjectKind.TRANSACTIONAL_ID:
            probe = partial(may_write_to, transactional_id=name)
            may_write = await self.client.on_any_broker(ApiKey.END_TXN, probe)
            return frozenset({AclOperation.WRITE} if may_write else ())
        if kind is not SubjectKind.TOPIC or topic_name_error(name) is not None:
            return None
        names = batch_of(SubjectKind.TOPIC, name) or (name,)
        return (await shared(("topic operations", *names), partial(self.topic_operations, names))).get(name)

    async def topic_operations(self, names: Sequence[str]) -> Mapping[str, frozenset[AclOperation] | None]:
        """Return the authorized operations of topics from one request, omitting the topics that have an error."""
        raw = await self.client.on_any_broker(
            ApiKey.METADATA, partial(fetch_metadata, topics=names, include_operations=True)
        )
        response = await run_steps(MetadataDecoder().decode_named(raw))
        return {
            name: found for name, found in response.operations.items() if not response.topic_errors.get(name)
        }

    async def listed_group(self, name: str) -> GroupListing | None:
        """Return the group's listing, which names its coordinator. None does not prove that the group is absent."""
        if (known := known_group(name)) is not None:
            return known
        return _unless_refused(await (await self._group_directory()).list_unverified()).groups.get(name)

    async def find_groups(self, names: Collection[str]) -> ListedGroups:
        """List the groups, and confirm the absence of the named ones that are not listed."""
        return _unless_refused(await (await self._group_directory()).find(names))

    async def _group_directory(self) -> GroupDirectory:
        identity = await self.confirmed_identity()
        return GroupDirectory(self.client, identity.brokers, broker_timeout_s=optional_timeout_s())

    async def _group_operations(self, name: str) -> frozenset[AclOperation] | None:
        """Return the principal's authorized operations on a group, or None if they are unknown."""
        # Overlooking a group only leaves its permissions unknown, which is not worth a wait.
        listed = await self.listed_group(name)
        if listed is None or (kind := listed.type) is None:
            return None
        names = [one.name for one in batch_with_group(listed)] or [name]
        send = partial(group_operations, kind=kind, names=names)
        read = partial(
            self.client.on_coordinator, ApiKey.DESCRIBE_GROUPS, name, send, coordinator=listed.coordinator
        )
        return (await shared(("group operations", *names), read)).get(name)


def _unless_refused(listed: ListedGroups) -> ListedGroups:
    """Raise a broker's refusal to list groups at all, which "there is no such group" would hide."""
    for error in listed.errors.values():
        if isinstance(error, WrongClusterError | NotSupportedError):
            raise error
    return listed


def _describe_receiver(mode: Mode, header: MetadataHeader, addresses: Mapping[int, str]) -> str:
    """Return a phrase that names the node that receives changes in this cluster mode."""
    if mode in (Mode.KRAFT, Mode.MIGRATING):
        return "any broker, which forwards the request to the active controller"
    if header.controller_id is None or header.controller_id not in addresses:
        return "the controller broker (currently unknown)"
    return f"broker {header.controller_id} ({addresses[header.controller_id]}), the controller"


def _to_new_topic(spec: CreateTopic) -> NewTopic:
    """Convert a `CreateTopic` change to an entry of a CreateTopics request."""
    assignment = None if spec.assignment is None else dict(enumerate(spec.assignment))
    return NewTopic(spec.name, spec.partitions, spec.replication_factor, dict(spec.configs), assignment)


def _parse_defaults(values: Mapping[str, ConfigValue]) -> TopicDefaults:
    """Extract the topic defaults from a broker's configs."""

    def text(key: str) -> str | None:
        config = values.get(key)
        return None if config is None else config.value

    def number(key: str) -> int | None:
        digits = text(key)
        return int(digits) if digits is not None and digits.isascii() and digits.isdigit() else None

    def is_on(key: str) -> bool | None:
        return {"true": True, "false": False}.get(text(key) or "")

    def retention_ms() -> int | None:
        for key, unit_ms in _RETENTION_UNITS_MS.items():
            if (text(key) or "").startswith("-"):
                return -1
            if (count := number(key)) is not None:
                return count * unit_ms
        return None

    return TopicDefaults(
        partitions=number("num.partitions"),
        replication_factor=number("default.replication.factor"),
        min_isr=number("min.insync.replicas"),
        is_auto_create_on=is_on("auto.create.topics.enable"),
        is_deletion_on=is_on("delete.topic.enable"),
        retention_ms=retention_ms(),
    )
