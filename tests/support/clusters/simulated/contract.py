"""What the simulated cluster and real Kafka must do alike.

`tests/test_simulated_cluster.py` runs these checks on the simulation, and `tests/integration/test_simulated_cluster.py`
on real brokers. They send plain requests, so that they see the error codes that ktui's own layers would hide.
"""

import asyncio
import hashlib
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from datetime import timedelta
from typing import Any, Final
from uuid import UUID, uuid4

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.client.types import CoordinatorType, TopicDescription
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, oracle, with_checksum
from tests.support.clusters.simulated.users import NEW
from tests.support.patience import SERVER_PATIENCE_S

_TIMEOUT: Final = timedelta(seconds=SERVER_PATIENCE_S)
_TOPIC: Final = 2
_EARLIEST: Final = -2
_LATEST: Final = -1
_MAX_TIMESTAMP: Final = -3
_NAMED_TOPICS: Final = {
    ApiKey.PRODUCE: 9,
    ApiKey.FETCH: 12,
    ApiKey.OFFSET_COMMIT: 8,
    ApiKey.OFFSET_FETCH: 8,
    ApiKey.ADD_PARTITIONS_TO_TXN: 3,
    ApiKey.END_TXN: 3,
    ApiKey.INIT_PRODUCER_ID: 1,
}
"""The highest version to send, where newer ones need topic IDs or another transaction protocol."""


class Kafka:
    """A client, and a name that no topic, group, user or transactional ID has yet."""

    def __init__(self, client: KafkaClient) -> None:
        self.client = client
        self.name = f"contract-{uuid4().hex[:12]}"

    def _send(self, api: ApiKey, fields: Any) -> Callable[[Any], Awaitable[Any]]:
        return lambda link: exchange(
            link, api, {"timeout": _TIMEOUT, **fields}, highest=_NAMED_TOPICS.get(api)
        )

    async def controller(self, api: ApiKey, **fields: Any) -> Any:
        return await self.client.on_controller(self._send(api, fields), SERVER_PATIENCE_S)

    async def broker(self, broker: int, api: ApiKey, **fields: Any) -> Any:
        return await self.client.on_broker(api, broker, self._send(api, fields))

    async def coordinator(self, api: ApiKey, code: Callable[[Any], int], **fields: Any) -> Any:
        """Send a request to the coordinator until it has loaded the group or transactional ID."""
        kind = (
            CoordinatorType.TRANSACTION
            if api.title.endswith(("Txn", "ProducerId"))
            else CoordinatorType.GROUP
        )
        busy = (14, 15, ErrorCode.NOT_COORDINATOR, ErrorCode.CONCURRENT_TRANSACTIONS)

        def send() -> Awaitable[Any]:
            request = self._send(api, fields)
            return self.client.on_coordinator(
                api, self.name, request, key_type=kind, within_s=SERVER_PATIENCE_S
            )

        return await until(send, lambda response: code(response) not in busy)

    async def create(self, *, validate_only: bool = False, **fields: Any) -> Any:
        topic = {
            "name": self.name,
            "num_partitions": 1,
            "replication_factor": 2,
            "assignments": [],
            "configs": [],
        }
        response = await self.controller(
            ApiKey.CREATE_TOPICS, topics=[topic | fields], validate_only=validate_only
        )
        return response.topics[0]

    async def delete(self, topic_id: UUID | None = None) -> int:
        topics = [{"name": None if topic_id else self.name, "topic_id": topic_id}]
        return (await self.controller(ApiKey.DELETE_TOPICS, topics=topics)).responses[0].error_code

    async def described(self, holds: Callable[[TopicDescription | None], object]) -> TopicDescription:
        """Wait until every broker's description of the topic satisfies a condition."""
        for broker in (await self.client.metadata()).brokers:
            topic = await until(lambda at=broker.id: self.client.describe_topic(self.name, broker=at), holds)
        return topic

    @asynccontextmanager
    async def topic(self, **fields: Any) -> AsyncIterator[int]:
        """Provide a topic with one partition on two brokers, and yield its leader."""
        assert (await self.create(**fields)).error_code == 0
        try:
            leader = (await self.described(lambda topic: topic and not topic.leaderless)).partitions[0].leader
            await until(lambda: self.offset(leader, _LATEST), lambda found: not found.error_code)
            yield leader
        finally:
            await self.delete()

    async def offset(self, broker: int, at: int, isolation: int = 0) -> Any:
        topics = [{"name": self.name, "partitions": [{"partition_index": 0, "timestamp": at}]}]
        response = await self.broker(
            broker, ApiKey.LIST_OFFSETS, replica_id=-1, isolation_level=isolation, topics=topics
        )
        return response.topics[0].partitions[0]

    async def produce(self, broker: int, data: bytes, transactional_id: str | None = None) -> Any:
        topics = [{"name": self.name, "partition_data": [{"index": 0, "records": data}]}]
        response = await self.broker(
            broker, ApiKey.PRODUCE, transactional_id=transactional_id, acks=-1, topic_data=topics
        )
        return response.responses[0].partition_responses[0]

    async def fetch(self, broker: int, offset: int, isolation: int = 0) -> Any:
        wanted = {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 20}
        fields = {
            "max_wait": timedelta(0),
            "min_bytes": 1,
            "isolation_level": isolation,
            "forgotten_topics_data": [],
        }
        topics = [{"topic": self.name, "partitions": [wanted]}]
        response = await self.broker(broker, ApiKey.FETCH, replica_id=-1, topics=topics, **fields)
        return response.responses[0].partitions[0]


async def until(read: Callable[[], Awaitable[Any]], holds: Callable[[Any], object]) -> Any:
    """Repeat a read until its result satisfies a condition. Brokers learn of a change after it is acknowledged."""
    deadline = asyncio.get_running_loop().time() + SERVER_PATIENCE_S
    while not holds(result := await read()):
        assert asyncio.get_running_loop().time() < deadline, result
        await asyncio.sleep(0.05)
    return result


def _batch(first_ms: int, count: int, producer: Any = None, sequence: int = 0, attributes: int = 0) -> bytes:
    records = [SampleRecord(index, first_ms + index, None, b"%d" % index, []) for index in range(count)]
    data = bytearray(
        batch(records, attributes=attributes, producer_id=producer.producer_id if producer else -1)
    )
    if producer:
        data[51:57] = producer.producer_epoch.to_bytes(2) + sequence.to_bytes(4)
    return with_checksum(data)


def _now_ms() -> int:
    return int(time.time() * 1000)


async def creation_is_validated_and_refuses_a_taken_name(kafka: Kafka) -> None:
    validated = await kafka.create(validate_only=True, num_partitions=3)
    assert (validated.error_code, validated.num_partitions, validated.replication_factor) == (0, 3, 2)
    assert (await kafka.create(replication_factor=50)).error_code == ErrorCode.INVALID_REPLICATION_FACTOR
    async with kafka.topic():
        assert (await kafka.create()).error_code == ErrorCode.TOPIC_ALREADY_EXISTS
        assert (await kafka.create(validate_only=True)).error_code == ErrorCode.TOPIC_ALREADY_EXISTS


async def deletion_by_id_spares_a_topic_with_another_id(kafka: Kafka) -> None:
    assert await kafka.delete() == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    async with kafka.topic():
        assert await kafka.delete(uuid4()) == ErrorCode.UNKNOWN_TOPIC_ID
        assert await kafka.delete(UUID(bytes=(await kafka.described(bool)).id)) == 0
        await kafka.described(lambda topic: topic is None)


async def partitions_can_only_be_added(kafka: Kafka) -> None:
    async def grow(count: int, *, validate_only: bool = False) -> int:
        topics = [{"name": kafka.name, "count": count, "assignments": None}]
        response = await kafka.controller(
            ApiKey.CREATE_PARTITIONS, topics=topics, validate_only=validate_only
        )
        return response.results[0].error_code

    assert await grow(2) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    async with kafka.topic():
        assert await grow(1) == ErrorCode.INVALID_PARTITIONS
        assert (await grow(5, validate_only=True), await grow(3)) == (0, 0)
        topic = await kafka.described(lambda topic: len(topic.partitions) == 3)
        assert [len(row.replicas) for row in topic.partitions] == [2, 2, 2]


async def deleted_override_reverts_to_the_inherited_config(kafka: Kafka) -> None:
    async def alter(operation: int, value: str | None) -> int:
        configs = [{"name": "retention.bytes", "config_operation": operation, "value": value}]
        resources = [{"resource_type": _TOPIC, "resource_name": kafka.name, "configs": configs}]
        response = await kafka.controller(
            ApiKey.INCREMENTAL_ALTER_CONFIGS, resources=resources, validate_only=False
        )
        return response.responses[0].error_code

    async def retention() -> tuple[str | None, ConfigSource]:
        config = (await kafka.client.topic_configs(kafka.name))["retention.bytes"]
        return config.value, config.source

    assert await alter(0, "7") == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    async with kafka.topic(configs=[{"name": "retention.bytes", "value": "5"}]):
        await until(retention, ("5", ConfigSource.TOPIC).__eq__)
        assert await alter(0, "7") == 0
        await until(retention, ("7", ConfigSource.TOPIC).__eq__)
        assert await alter(1, None) == 0
        await until(retention, ("-1", ConfigSource.DEFAULT).__eq__)


async def only_the_leader_serves_records_and_offsets(kafka: Kafka) -> None:
    async with kafka.topic() as leader:
        (follower,) = set((await kafka.described(bool)).partitions[0].replicas) - {leader}
        now_ms = _now_ms()
        await until(
            lambda: kafka.offset(follower, _LATEST),
            lambda found: found.error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER,
        )
        assert (
            await kafka.produce(follower, _batch(now_ms, 1))
        ).error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert [(await kafka.produce(leader, _batch(now_ms + at, 3))).base_offset for at in (0, 3)] == [0, 3]
        lookups = (_EARLIEST, _LATEST, _MAX_TIMESTAMP, now_ms + 4, now_ms + 6)
        assert [(await kafka.offset(leader, at)).offset for at in lookups] == [0, 6, 5, 4, -1]
        fetched = await kafka.fetch(leader, 4)
        assert ([one.offset for one in oracle(fetched.records)], fetched.high_watermark) == ([3, 4, 5], 6)
        assert (await kafka.fetch(leader, 7)).error_code == ErrorCode.OFFSET_OUT_OF_RANGE


async def deleting_records_only_moves_the_start_forward(kafka: Kafka) -> None:
    async def delete_before(offset: int) -> Any:
        topics = [{"name": kafka.name, "partitions": [{"partition_index": 0, "offset": offset}]}]
        return (await kafka.broker(leader, ApiKey.DELETE_RECORDS, topics=topics)).topics[0].partitions[0]

    async with kafka.topic() as leader:
        await kafka.produce(leader, _batch(_now_ms(), 5))
        assert (await delete_before(6)).error_code == ErrorCode.OFFSET_OUT_OF_RANGE
        assert [(await delete_before(offset)).low_watermark for offset in (3, 1)] == [3, 3]
        assert (await kafka.offset(leader, _EARLIEST)).offset == 3
        assert (await kafka.fetch(leader, 2)).error_code == ErrorCode.OFFSET_OUT_OF_RANGE
        assert (await delete_before(_LATEST)).low_watermark == 5


async def resent_batch_is_stored_once(kafka: Kafka) -> None:
    async with kafka.topic() as leader:
        fields = {"transactional_id": None, "transaction_timeout": _TIMEOUT}
        producer = await until(
            lambda: kafka.broker(leader, ApiKey.INIT_PRODUCER_ID, **fields),
            lambda response: not response.error_code,
        )
        results = [await kafka.produce(leader, _batch(_now_ms(), 2, producer, at)) for at in (0, 0, 2, 9)]
        assert [one.base_offset for one in results[:3]] == [0, 0, 2]
        assert results[3].error_code == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


async def new_producer_aborts_the_open_transaction_and_fences_the_old_one(kafka: Kafka) -> None:
    def initialize() -> Awaitable[Any]:
        fields = {"transactional_id": kafka.name, "transaction_timeout": _TIMEOUT}
        return kafka.coordinator(ApiKey.INIT_PRODUCER_ID, lambda response: response.error_code, **fields)

    async with kafka.topic() as leader:
        old = await initialize()
        ids = {
            "transactional_id": kafka.name,
            "producer_id": old.producer_id,
            "producer_epoch": old.producer_epoch,
        }
        adding = ids | {"topics": [{"name": kafka.name, "partitions": [0]}]}
        await kafka.coordinator(
            ApiKey.ADD_PARTITIONS_TO_TXN,
            lambda response: (
                response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
            ),
            **{f"v3_and_below_{key}": value for key, value in adding.items()},
        )
        assert (
            await kafka.produce(leader, _batch(_now_ms(), 2, old, attributes=0x10), kafka.name)
        ).error_code == 0
        assert [(await kafka.offset(leader, _LATEST, isolation)).offset for isolation in (0, 1)] == [2, 0]
        new = await initialize()
        assert (new.producer_id, new.producer_epoch > old.producer_epoch) == (old.producer_id, True)
        await until(lambda: kafka.offset(leader, _LATEST, 1), lambda found: found.offset == 3)
        (aborted,) = (await kafka.fetch(leader, 0, 1)).aborted_transactions
        assert (aborted.producer_id, aborted.first_offset) == (old.producer_id, 0)
        ended = await kafka.coordinator(
            ApiKey.END_TXN, lambda response: response.error_code, committed=True, **ids
        )
        assert ended.error_code == ErrorCode.PRODUCER_FENCED


async def commit_creates_a_group_that_can_be_deleted_once(kafka: Kafka) -> None:
    async def committed() -> int:
        groups = [{"group_id": kafka.name, "topics": [{"name": kafka.name, "partition_indexes": [0]}]}]
        response = await kafka.coordinator(
            ApiKey.OFFSET_FETCH, lambda response: response.groups[0].error_code, groups=groups
        )
        return response.groups[0].topics[0].partitions[0].committed_offset

    async def delete() -> int:
        response = await kafka.coordinator(
            ApiKey.DELETE_GROUPS, lambda response: response.results[0].error_code, groups_names=[kafka.name]
        )
        return response.results[0].error_code

    async with kafka.topic():
        assert (await committed(), await delete()) == (-1, ErrorCode.GROUP_ID_NOT_FOUND)
        row = {"partition_index": 0, "committed_offset": 7, "committed_metadata": ""}
        await kafka.coordinator(
            ApiKey.OFFSET_COMMIT,
            lambda response: response.topics[0].partitions[0].error_code,
            group_id=kafka.name,
            member_id="",
            topics=[{"name": kafka.name, "partitions": [row]}],
        )
        fields = {"groups": [kafka.name], "include_authorized_operations": False}
        described = await kafka.coordinator(
            ApiKey.DESCRIBE_GROUPS, lambda one: one.groups[0].error_code, **fields
        )
        assert (await committed(), described.groups[0].group_state) == (7, "Empty")
        assert (await delete(), await committed()) == (0, -1)


async def reordered_replicas_keep_their_leader_until_an_election(kafka: Kafka) -> None:
    async def reassign(replicas: Any) -> int:
        topics = [{"name": kafka.name, "partitions": [{"partition_index": 0, "replicas": replicas}]}]
        response = await kafka.controller(ApiKey.ALTER_PARTITION_REASSIGNMENTS, topics=topics)
        return response.responses[0].partitions[0].error_code

    async def elect(kind: int) -> int:
        topics = [{"topic": kafka.name, "partitions": [0]}]
        response = await kafka.controller(ApiKey.ELECT_LEADERS, election_type=kind, topic_partitions=topics)
        return response.replica_election_results[0].partition_result[0].error_code

    async with kafka.topic() as leader:
        replicas = (await kafka.described(bool)).partitions[0].replicas[::-1]
        assert await reassign(None) == ErrorCode.NO_REASSIGNMENT_IN_PROGRESS
        assert (await elect(0), await elect(1)) == (ErrorCode.ELECTION_NOT_NEEDED,) * 2
        assert await reassign(replicas) == 0
        topic = await kafka.described(lambda topic: topic.partitions[0].replicas == replicas)
        assert (topic.partitions[0].leader, await elect(0)) == (leader, 0)
        await kafka.described(lambda topic: topic.partitions[0].leader == replicas[0])


async def entity_disappears_with_its_last_quota(kafka: Kafka) -> None:
    async def alter(*, remove: bool) -> int:
        entity = [{"entity_type": "user", "entity_name": kafka.name}]
        entries = [{"entity": entity, "ops": [{"key": "producer_byte_rate", "value": 5e6, "remove": remove}]}]
        response = await kafka.controller(ApiKey.ALTER_CLIENT_QUOTAS, entries=entries, validate_only=False)
        return response.entries[0].error_code

    async def values() -> list[list[float]]:
        response = await kafka.controller(ApiKey.DESCRIBE_CLIENT_QUOTAS, components=[], strict=False)
        entries = (one for one in response.entries if one.entity[0].entity_name == kafka.name)
        return [[each.value for each in one.values] for one in entries]

    assert await alter(remove=False) == 0
    await until(values, [[5e6]].__eq__)
    assert await alter(remove=True) == 0
    await until(values, [].__eq__)


async def user_disappears_with_the_last_credential(kafka: Kafka) -> None:
    async def alter(**change: Any) -> int:
        fields = {"deletions": [], "upsertions": [], **change}
        return (await kafka.controller(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, **fields)).results[0].error_code

    async def describe() -> Any:
        users = [{"name": kafka.name}]
        return (await kafka.controller(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, users=users)).results[0]

    credential = {"name": kafka.name, "mechanism": 1}
    salted = hashlib.pbkdf2_hmac("sha256", NEW.encode(), b"salt", 4096)
    assert await alter(deletions=[credential]) == ErrorCode.RESOURCE_NOT_FOUND
    assert (
        await alter(
            upsertions=[credential | {"iterations": 4096, "salt": b"salt", "salted_password": salted}]
        )
        == 0
    )
    await until(describe, lambda user: [one.iterations for one in user.credential_infos] == [4096])
    assert await alter(deletions=[credential]) == 0
    await until(describe, lambda user: user.error_code == ErrorCode.RESOURCE_NOT_FOUND)


async def acls_need_an_authorizer(kafka: Kafka) -> None:
    anything = dict.fromkeys(
        ("resource_type_filter", "pattern_type_filter", "operation", "permission_type"), 1
    )
    names = dict.fromkeys(("resource_name_filter", "principal_filter", "host_filter"))
    response = await kafka.controller(ApiKey.DESCRIBE_ACLS, **anything, **names)
    assert response.error_code == ErrorCode.SECURITY_DISABLED


CHECKS: Final = (
    creation_is_validated_and_refuses_a_taken_name,
    deletion_by_id_spares_a_topic_with_another_id,
    partitions_can_only_be_added,
    deleted_override_reverts_to_the_inherited_config,
    only_the_leader_serves_records_and_offsets,
    deleting_records_only_moves_the_start_forward,
    resent_batch_is_stored_once,
    new_producer_aborts_the_open_transaction_and_fences_the_old_one,
    commit_creates_a_group_that_can_be_deleted_once,
    reordered_replicas_keep_their_leader_until_an_election,
    entity_disappears_with_its_last_quota,
    user_disappears_with_the_last_credential,
    acls_need_an_authorizer,
)
