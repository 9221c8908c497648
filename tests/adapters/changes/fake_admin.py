"""An in-memory admin client for tests of the change executor."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TypeVar

from ktui.adapters.changes.admin import ClusterInfo, TopicDefaults
from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link, VersionRange
from ktui.adapters.client.leaders import unknown_topic
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.metadata.header import MetadataBroker, MetadataHeader
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, ConnectError, ConnectStep, FailureKind, RequestError
from ktui.adapters.records.writing.line_report import LineReport
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords, ProduceResult
from tests.adapters.changes.responding_link import RespondingLink
from tests.support.clusters.stubs import StubPool

T = TypeVar("T")
FIRST_ID = bytes(range(16))
SECOND_ID = bytes(range(16, 32))
BROKERS = {1: "one:9092", 2: "two:9092", 3: "three:9092"}
_API_RANGES = json.loads((Path(__file__).parents[1] / "polling" / "api_ranges.json").read_text())


@dataclass
class FakeWriter:
    """Stores all records in partition 0. From a chosen record on, it raises the configured error."""

    stored: list[NewRecord] = field(default_factory=list)
    fails_at: int | None = None
    error: AdapterError = field(default_factory=lambda: AdapterError("it failed"))
    flushes: int = 0
    is_closed: bool = False
    largest_batch: int | None = None
    on_change: Callable[[], None] | None = None

    @property
    def landed(self) -> dict[int, ProduceResult]:
        count = len(self.stored)
        return {0: ProduceResult(count, 0, count - 1)} if count else {}

    @property
    def line_report(self) -> LineReport:
        return LineReport(self.stored[-1].number + 1 if self.stored else 1)

    async def start(self) -> None:
        if self.fails_at == 0:
            raise self.error
        if self.on_change is not None:
            self.on_change()

    async def put(self, records: NewRecords, partitions: Sequence[int | None]) -> None:
        for record in replace(records, partitions=partitions):
            if record.number == self.fails_at:
                raise self.error
            self.stored.append(record)

    async def flush(self) -> None:
        self.flushes += 1

    async def close(self) -> None:
        self.is_closed = True


@dataclass
class FakeAdmin:
    """Behaves as scripted; `sent` holds the changes that reached it."""

    mode: Mode = Mode.KRAFT
    release: str | None = None
    """The Kafka release, which limits the API versions. Without one, all are supported."""
    cluster_id: str | None = "cluster-a"
    brokers: dict[int, str] = field(default_factory=lambda: dict(BROKERS))
    dead: set[int] = field(default_factory=set)
    """Brokers that refuse connections, although other brokers still list them."""
    topics: dict[str, TopicDescription] = field(default_factory=dict)
    marked: dict[str, bool | None] = field(default_factory=dict)
    configs: dict[str, Mapping[str, str] | None] = field(default_factory=dict)
    broker_defaults: TopicDefaults = field(default_factory=lambda: TopicDefaults(1, 3, 2, True, True))
    size: int | None = 4096
    answer: ChangeResult = field(default_factory=ChangeResult)
    error: AdapterError | None = None
    """Raised by a change after it has taken effect."""
    takes_effect: bool = True
    other_views: list[TopicDescription | None] = field(default_factory=list)
    """The metadata of brokers that lag behind."""
    describe_error: AdapterError | None = None
    sent: list[object] = field(default_factory=list)
    granted: dict[tuple[SubjectKind, str], frozenset[AclOperation]] = field(default_factory=dict)
    """The permissions that a broker reports. Missing entries are not reported."""
    dry_runs: list[CreateTopic] = field(default_factory=list)
    link: RespondingLink = field(default_factory=RespondingLink)
    """The link that receives the operations' requests."""
    on_change: Callable[[], None] | None = None
    writer_made: FakeWriter = field(default_factory=lambda: FakeWriter())

    confirmed_identity = BrokerAdmin.confirmed_identity
    listed_group = BrokerAdmin.listed_group
    find_groups = BrokerAdmin.find_groups
    _group_directory = BrokerAdmin._group_directory

    def __post_init__(self) -> None:
        self.link.offered = self.api_versions

    def api_versions(self) -> dict[int, VersionRange] | None:
        if (by_mode := _API_RANGES.get(self.release)) is None:
            return None
        highest = by_mode["zookeeper" if self.mode is Mode.ZOOKEEPER else "broker"]
        return {int(key): VersionRange(0, version) for key, version in highest.items()}

    def is_before(self, release: str) -> bool:
        releases = list(_API_RANGES)
        return self.release in releases[: releases.index(release)]

    @property
    def client(self) -> KafkaClient:
        return _FakeClient(self)

    @property
    def controller_client(self) -> KafkaClient:
        return self.client

    async def identity(self) -> ClusterInfo:
        return ClusterInfo(self.cluster_id, self.mode, self.brokers, "broker 1 (one:9092)", self.release)

    async def authorized_operations(self, kind: SubjectKind, name: str) -> frozenset[AclOperation] | None:
        return self.granted.get((kind, name))

    async def topic(self, name: str) -> TopicDescription | None:
        if self.describe_error is not None:
            raise self.describe_error
        return self.topics.get(name)

    async def describe_topics(self, names: Sequence[str]) -> Mapping[str, TopicDescription]:
        return {name: self.topics[name] for name in names if name in self.topics}

    async def describe_on_brokers(self, name: str) -> Sequence[TopicDescription | None]:
        return [await self.topic(name), *self.other_views]

    async def overrides(self, name: str) -> Mapping[str, str] | None:
        return self.configs.get(name)

    async def defaults(self) -> TopicDefaults:
        return self.broker_defaults

    async def bytes_on_disk(self, topic: TopicDescription) -> int | None:
        return self.size

    async def create(self, spec: CreateTopic, *, validate_only: bool, timeout_s: float) -> ChangeResult:
        if validate_only:
            self.dry_runs.append(spec)
            return self.answer
        self.sent.append(spec)
        if self.on_change is not None:
            self.on_change()
        if self.answer.code == 0 and self.takes_effect:
            rows = spec.assignment or tuple(
                (1, 2, 3)[: spec.replication_factor or 3] for _ in range(spec.partitions or 1)
            )
            self.put(spec.name, rows, topic_id=FIRST_ID)
        if self.error is not None:
            raise self.error
        return (
            self.answer
            if self.answer.code or self.is_before("2.8")
            else replace(self.answer, topic_id=FIRST_ID)
        )

    async def delete(self, spec: DeleteTopic, *, timeout_s: float, before_retry=None) -> ChangeResult:
        self.sent.append(spec)
        if self.on_change is not None:
            self.on_change()
        known = self.topics.get(spec.name)
        if known is None or (spec.topic_id is not None and known.id != spec.topic_id):
            return ChangeResult(100)
        if self.answer.code == 0 and self.takes_effect:
            del self.topics[spec.name]
        if self.error is not None:
            raise self.error
        return self.answer

    async def writer(self, topic: TopicDescription, segment_bytes: int | None) -> FakeWriter:
        self.writer_made.on_change = self.on_change
        return self.writer_made

    def confirm(self, api: ApiKey) -> None:
        pass

    async def is_marked_for_deletion(self, name: str) -> bool | None:
        return self.marked.get(name, False)

    def put(
        self,
        name: str,
        rows: tuple[tuple[int, ...], ...],
        *,
        topic_id: bytes | None = FIRST_ID,
        is_internal: bool = False,
        leaderless: tuple[int, ...] = (),
        leaders: tuple[int, ...] = (),
    ) -> None:
        self.topics[name] = TopicDescription(
            name,
            None if self.is_before("2.8") else topic_id,
            is_internal,
            tuple(
                Partition(
                    index,
                    -1 if index in leaderless else leaders[index] if leaders else row[0],
                    0,
                    row,
                    row,
                    (),
                    -1,
                )
                for index, row in enumerate(rows)
            ),
        )


@dataclass
class _FakePool(StubPool):
    """Returns the `FakeAdmin`'s only link for every broker."""

    admin: FakeAdmin

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        if node in self.admin.dead:
            raise ConnectError(
                f"broker {node}", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED
            )
        return self.admin.link

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Link:
        return self.admin.link

    def address_of(self, node: int | Address) -> Address:
        return Address(f"broker{node}", 9092)

    def learn(self, brokers: Mapping[int, Address]) -> None:
        pass


class _FakeClient(KafkaClient):
    """The real routing to leaders and coordinators, with the metadata of a `FakeAdmin`."""

    def __init__(self, admin: FakeAdmin) -> None:
        super().__init__(_FakePool(admin), retry=RetryPolicy(0.05))
        self._admin = admin

    async def metadata(self) -> MetadataHeader:
        brokers = tuple(MetadataBroker(id_, f"broker{id_}", 9092, None) for id_ in self._admin.brokers)
        return MetadataHeader(brokers, self._admin.cluster_id, 1, 0)

    async def describe_topics(
        self, names: Iterable[str], *, broker: int | None = None, timeout_s: float | None = None
    ) -> dict[str, TopicDescription | RequestError]:
        return {name: await self._admin.topic(name) or unknown_topic(name) for name in names}

    async def describe_on_all_brokers(self, name: str) -> TopicDescription | RequestError:
        return (await self.describe_topics([name]))[name]

    async def doubt_about(self, name: str) -> None:
        return None

    async def avoiding_stale_brokers(self, read: Callable[[], Awaitable[T]]) -> T:
        return await read()

    async def topic_names(self, *, only_degraded: bool = False) -> list[str]:
        return list(self._admin.topics)

    async def on_controller(self, send: Callable[[Link], Awaitable[T]], timeout_s: float) -> T:
        return await send(self._admin.link)
