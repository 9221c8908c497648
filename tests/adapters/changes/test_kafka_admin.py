from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes import kafka_admin, leader_sizes
from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client import client
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.leaders import unknown_topic
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.api_versions import ApiVersions
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.requests.create_topics import NewTopic
from ktui.adapters.client.requests.delete_topics import TopicToDelete
from ktui.adapters.client.requests.describe_cluster import ClusterDescription
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.client.requests.metadata.header import MetadataBroker, MetadataHeader
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConnectError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    RequestError,
)
from ktui.adapters.groups import directory
from ktui.adapters.groups.model import GroupListing, GroupType
from tests.support.clusters.stubs import StubPool

Where = tuple[int | str, Lane]


@dataclass
class FakePool(StubPool):
    """A pool whose links are only labels, because the request functions are patched."""

    learned: dict[int, Address] = field(default_factory=dict)

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Any:
        return (node, lane)

    def bootstrap_link(self, lane: Lane, *, timeout_s: float, is_urgent: bool = False) -> Any:
        return ("any", lane)

    def address_of(self, node: int | Address) -> Address:
        return Address("host", 9092)

    def learn(self, brokers: Mapping[int, Address]) -> None:
        self.learned = dict(brokers)


@dataclass
class FakeResponses:
    """The responses of the patched request functions, and a record of where each request went."""

    mode: Mode = Mode.KRAFT
    controllers: list[int | None] = field(default_factory=lambda: [1])
    """The controller IDs to report in turn. The last ID repeats."""
    codes: list[int] = field(default_factory=lambda: [0])
    sent: list[tuple[Where, bool | None]] = field(default_factory=list)
    pool: FakePool = field(default_factory=FakePool)

    def header(self) -> MetadataHeader:
        controller = self.controllers.pop(0) if len(self.controllers) > 1 else self.controllers[0]
        brokers = tuple(MetadataBroker(number, f"host{number}", 9092, None) for number in (1, 2, 3))
        return MetadataHeader(brokers, "cluster-a", controller, 0, None)

    def next_code(self) -> int:
        return self.codes.pop(0) if len(self.codes) > 1 else self.codes[0]


@pytest.fixture
def context(monkeypatch: pytest.MonkeyPatch) -> FakeResponses:
    made = FakeResponses()

    async def create(
        link: Any, topics: Sequence[NewTopic], *, validate_only: bool, timeout_s: float
    ) -> dict[str, ChangeResult]:
        made.sent.append((link, validate_only))
        code = made.next_code()
        return {topics[0].name: ChangeResult(code, None, 1.5, b"i" * 16, 2, 3)}

    async def delete(
        link: Any, topics: Sequence[TopicToDelete], *, timeout_s: float
    ) -> dict[str, ChangeResult]:
        made.sent.append((link, None))
        code = made.next_code()
        return {topics[0].name: ChangeResult(code)}

    async def versions(link: Any) -> ApiVersions:
        marker = ApiKey.DESCRIBE_QUORUM if made.mode is Mode.KRAFT else ApiKey.LEADER_AND_ISR
        return ApiVersions({marker: VersionRange(0, 0)})

    async def mode(link: Any) -> Mode:
        return made.mode

    async def header(self: KafkaClient) -> MetadataHeader:
        return made.header()

    monkeypatch.setattr(kafka_admin, "create_topics", create)
    monkeypatch.setattr(kafka_admin, "require_validation", AsyncMock())
    monkeypatch.setattr(kafka_admin, "delete_topics", delete)
    monkeypatch.setattr(kafka_admin, "api_versions", versions)
    monkeypatch.setattr(client, "read_mode", mode)
    monkeypatch.setattr(KafkaClient, "metadata", header)
    return made


async def test_topic_creation_and_deletion_are_sent_to_any_broker_in_kraft_mode(
    context: FakeResponses,
) -> None:
    admin = BrokerAdmin(context.pool)
    result = await admin.create(CreateTopic("a", 2, 3), validate_only=False, timeout_s=1)
    assert (result.code, result.partitions, result.replication_factor, result.throttled_s) == (0, 2, 3, 1.5)
    await admin.delete(DeleteTopic("a", b"i" * 16), timeout_s=1)
    assert [where for where, _ in context.sent] == [("any", Lane.ADMIN)] * 2
    assert (
        await admin.identity()
    ).receiver == "any broker, which forwards the request to the active controller"


async def test_topic_creation_is_resent_to_the_controller_after_a_not_controller_error(
    context: FakeResponses,
) -> None:
    context.controllers = [2]
    context.codes = [41, 0]
    result = await BrokerAdmin(context.pool).create(CreateTopic("a"), validate_only=False, timeout_s=5)
    assert result.code == 0
    assert [where for where, _ in context.sent] == [("any", Lane.ADMIN), (2, Lane.ADMIN)]


@pytest.mark.parametrize(("code", "is_marked"), [(36, True), (0, False), (44, False), (29, None), (89, None)])
async def test_validate_only_request_detects_whether_a_topic_is_marked_for_deletion(
    context: FakeResponses, code: int, is_marked: bool | None
) -> None:
    context.mode = Mode.ZOOKEEPER
    context.codes = [code]
    assert await BrokerAdmin(context.pool).is_marked_for_deletion("a") is is_marked
    assert [is_dry for _, is_dry in context.sent] == [True]


async def test_pending_topic_deletion_is_looked_up_in_zookeeper_if_zookeeper_is_reachable(
    context: FakeResponses,
) -> None:
    async def pending() -> Collection[str]:
        return {"a"}

    admin = BrokerAdmin(context.pool, pending_deletions=pending)
    assert await admin.is_marked_for_deletion("a") is True
    assert await admin.is_marked_for_deletion("b") is False
    assert context.sent == []


async def test_check_for_a_pending_deletion_falls_back_to_a_broker_if_zookeeper_is_unreadable(
    context: FakeResponses,
) -> None:
    async def pending() -> None:
        return None

    context.mode = Mode.ZOOKEEPER
    context.codes = [36]
    assert await BrokerAdmin(context.pool, pending_deletions=pending).is_marked_for_deletion("a") is True
    assert len(context.sent) == 1


@pytest.mark.parametrize("name", ["", "a b", "\udc80", "x" * 250])
async def test_looking_up_a_topic_with_an_invalid_name_returns_none(
    context: FakeResponses, name: str
) -> None:
    assert await BrokerAdmin(context.pool).topic(name) is None


async def test_per_broker_topic_lookup_skips_unresponsive_brokers(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch
) -> None:
    topic = topic_with_leaders(1)

    async def topic_at(
        self: KafkaClient, names: Sequence[str], *, broker: int, timeout_s: float
    ) -> dict[str, TopicDescription | RequestError]:
        if broker == 1:
            raise NoResponseError("hung")
        return {"a": topic if broker == 2 else unknown_topic("a")}

    monkeypatch.setattr(KafkaClient, "describe_topics", topic_at)
    assert await BrokerAdmin(context.pool).describe_on_brokers("a") == [topic, None]


async def test_per_broker_topic_lookup_queries_the_controller_first(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch
) -> None:
    queried: list[Any] = []

    async def topic_at(
        self: KafkaClient, names: Sequence[str], *, broker: int, timeout_s: float
    ) -> dict[str, TopicDescription | RequestError]:
        queried.append(broker)
        return {"a": unknown_topic("a")}

    monkeypatch.setattr(KafkaClient, "describe_topics", topic_at)
    monkeypatch.setattr(kafka_admin, "_MAX_BROKERS_CHECKED", 2)
    context.controllers = [3]
    await BrokerAdmin(context.pool).describe_on_brokers("a")
    assert queried == [3, 1]


@pytest.mark.parametrize("kind", [GroupType.CLASSIC, None])
async def test_group_permissions_are_read_from_the_coordinator(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch, kind: GroupType | None
) -> None:
    async def groups_of(link: Any, broker: int) -> tuple[GroupListing, ...]:
        return (GroupListing("billing", broker, kind, "consumer", "Empty"),) if broker == 2 else ()

    async def operations(
        link: Any, kind: GroupType, names: Sequence[str]
    ) -> dict[str, frozenset[AclOperation]]:
        assert (link, kind, names) == ((2, Lane.GROUPS), GroupType.CLASSIC, ["billing"])
        return {"billing": frozenset({AclOperation.READ})}

    async def no_topic(self: KafkaClient, name: str) -> None:
        return None

    listing = AsyncMock(side_effect=groups_of)
    monkeypatch.setattr(directory, "list_groups", listing)
    monkeypatch.setattr("ktui.adapters.changes.kafka_admin.group_operations", operations)
    monkeypatch.setattr(KafkaClient, "describe_topic", no_topic)
    monkeypatch.setattr(KafkaClient, "avoiding_stale_brokers", lambda _, read: read())
    admin = BrokerAdmin(context.pool)
    actual = await admin.authorized_operations(SubjectKind.GROUP, "billing")
    assert actual == (None if kind is None else {AclOperation.READ})
    one_round = listing.await_count
    assert await admin.authorized_operations(SubjectKind.GROUP, "other") is None
    assert listing.await_count == 2 * one_round


@pytest.mark.parametrize("reported", [frozenset({AclOperation.DESCRIBE}), frozenset[AclOperation]()])
async def test_cluster_permissions_are_unknown_if_the_broker_reports_no_authorized_operations(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch, reported: frozenset[AclOperation]
) -> None:
    """Kafka returns 0 to a principal without Describe on the cluster, even if it has
    AlterConfigs.
    """

    async def described(link: Any, *, include_operations: bool) -> ClusterDescription:
        return ClusterDescription("cluster-a", (), reports_fenced=True, operations=reported)

    monkeypatch.setattr(kafka_admin, "describe_cluster", described)
    assert await BrokerAdmin(context.pool).authorized_operations(SubjectKind.CLUSTER, "") == (
        reported or None
    )


async def test_per_broker_topic_lookup_propagates_an_authorization_error(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def topic_at(
        self: KafkaClient, names: Sequence[str], *, broker: int, timeout_s: float
    ) -> dict[str, TopicDescription | RequestError]:
        raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED")

    monkeypatch.setattr(KafkaClient, "describe_topics", topic_at)
    with pytest.raises(AuthorizationError):
        await BrokerAdmin(context.pool).describe_on_brokers("a")


def value(name: str, text: str | None, source: ConfigSource = ConfigSource.DEFAULT) -> ConfigValue:
    return ConfigValue(name, text, source, False, False, None, None)


async def test_topic_defaults_come_from_the_first_responsive_broker(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def configs(link: Any, broker_id: int, *, keys: Collection[str]) -> Mapping[str, ConfigValue]:
        if broker_id == 1:
            raise ConnectError("host1:9092", ConnectStep.CONNECT, "refused", FailureKind.REFUSED)
        texts = {
            "num.partitions": "6",
            "default.replication.factor": "3",
            "auto.create.topics.enable": "false",
        }
        return {name: value(name, text) for name, text in texts.items()}

    monkeypatch.setattr(kafka_admin, "describe_broker_configs", configs)
    assert await BrokerAdmin(context.pool).defaults() == TopicDefaults(6, 3, None, False, None)


async def test_topic_defaults_are_unknown_if_reading_the_broker_configs_is_denied(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def configs(link: Any, broker_id: int, *, keys: Collection[str]) -> Mapping[str, ConfigValue]:
        raise AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED")

    monkeypatch.setattr(kafka_admin, "describe_broker_configs", configs)
    assert await BrokerAdmin(context.pool).defaults() == TopicDefaults()


async def test_topic_overrides_exclude_configs_inherited_from_the_broker(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def configs(client: KafkaClient, name: str) -> Mapping[str, ConfigValue]:
        return {"a": value("a", "1", ConfigSource.TOPIC), "b": value("b", "2", ConfigSource.STATIC)}

    monkeypatch.setattr(KafkaClient, "topic_configs", configs)
    assert await BrokerAdmin(context.pool).overrides("orders") == {"a": "1"}


def topic_with_leaders(*leaders: int) -> TopicDescription:
    rows = tuple(Partition(index, leader, 0, (1, 2), (1, 2), (), -1) for index, leader in enumerate(leaders))
    return TopicDescription("orders", None, False, rows)


async def test_topic_size_is_the_total_size_of_the_leader_replicas(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch
) -> None:
    held = {1: {"orders": {0: 10, 1: 99}}, 2: {"orders": {1: 5}}}

    async def log_dirs(link: Any) -> LogDirs:
        return LogDirs((), held[link[0]])

    monkeypatch.setattr(leader_sizes, "describe_log_dirs", log_dirs)
    admin = BrokerAdmin(context.pool)
    assert await admin.bytes_on_disk(topic_with_leaders(1, 2)) == 15
    assert await admin.bytes_on_disk(topic_with_leaders(2, 2)) is None
    assert await admin.bytes_on_disk(topic_with_leaders(1, -1)) is None
    assert (
        await BrokerAdmin(context.pool, known_size=lambda name: 7).bytes_on_disk(topic_with_leaders(1)) == 7
    )


@pytest.mark.parametrize(
    ("settings", "retention_ms"),
    [
        ({"hours": "168"}, 604_800_000),
        ({"hours": "168", "minutes": "2"}, 120_000),
        ({"hours": "168", "minutes": "2", "ms": "5"}, 5),
        ({"hours": "-1"}, -1),
    ],
)
async def test_default_retention_comes_from_the_config_with_the_finest_unit(
    context: FakeResponses, monkeypatch: pytest.MonkeyPatch, settings: dict[str, str], retention_ms: int
) -> None:
    async def configs(link: Any, broker_id: int, *, keys: Collection[str]) -> Mapping[str, ConfigValue]:
        texts = {f"log.retention.{unit}": text for unit, text in settings.items()}
        return {name: value(name, text) for name, text in texts.items() if name in keys}

    monkeypatch.setattr(kafka_admin, "describe_broker_configs", configs)
    assert (await BrokerAdmin(context.pool).defaults()).retention_ms == retention_ms
