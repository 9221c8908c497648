"""Every client request on real KRaft and ZooKeeper clusters, compared with independent clients."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from uuid import uuid4

import pytest
from confluent_kafka import Producer

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.api_versions import METADATA_VERSION, api_versions, detect_mode
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigType
from ktui.adapters.client.requests.create_topics import NewTopic, create_topics
from ktui.adapters.client.requests.delete_topics import TopicToDelete, delete_topics
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.describe_quorum import NotQuorumLeaderError, describe_quorum
from ktui.adapters.client.requests.list_offsets import list_offsets
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.metadata.decoder import (
    MetadataDecoder,
    NamedMetadata,
    WholeMetadata,
    run_steps,
)
from ktui.adapters.client.requests.metadata.layout import HIGHEST, LOWEST, metadata_layout
from ktui.adapters.client.requests.metadata.request import (
    API_KEY,
    RawMetadata,
    encode_metadata,
    fetch_metadata,
)
from ktui.adapters.client.requests.reassignments import list_reassignments
from ktui.adapters.client.requests.topic_configs import describe_topic_configs, describe_topic_configs_all
from ktui.adapters.client.requests.topic_partitions import describe_topic_partitions
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import NotSupportedError, RequestError
from ktui.adapters.polling.releases import infer_release, metadata_version_text
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import (
    Librdkafka,
    ObservedCluster,
    ObservedPartition,
    quorum_leader,
    wait_until,
)
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = pytest.mark.dedicated_controllers

TIMEOUT_S = 30.0
PAUSE_S = 0.05


@pytest.fixture
async def pool(cluster: Sandbox) -> AsyncIterator[BrokerPool]:
    """Yield a pool that knows the addresses of all brokers."""
    made = BrokerPool(parse_addresses(cluster.bootstrap_servers, "bootstrap"))
    response = await describe_cluster(made.bootstrap_link(Lane.READ, timeout_s=TIMEOUT_S))
    made.learn({broker.id: Address(broker.host, broker.port) for broker in response.brokers})
    yield made
    await made.close()


@pytest.fixture
async def topic(cluster: Sandbox, pool: BrokerPool) -> AsyncIterator[str]:
    """Create a topic with six partitions and three replicas, and wait until every broker knows it."""
    name = f"asks-{uuid4().hex[:8]}"
    client = Librdkafka(cluster.bootstrap_servers)
    client.create(name, 6, 3, settings={"min.insync.replicas": "2"})
    for broker_id in pool.known():
        await wait_for_topic(broker(pool, broker_id), name)
    yield name
    client.delete(name)


def any_broker(pool: BrokerPool, lane: Lane = Lane.READ) -> Link:
    return pool.bootstrap_link(lane, timeout_s=TIMEOUT_S)


def broker(pool: BrokerPool, broker_id: int, lane: Lane = Lane.READ) -> Link:
    return pool.link(broker_id, lane, timeout_s=TIMEOUT_S)


async def controller(pool: BrokerPool) -> Link:
    """Return a link to the controller. In KRaft mode this is any broker, which forwards the request."""
    header = (await whole(pool, MetadataDecoder())).header
    assert header.controller_id is not None
    return broker(pool, header.controller_id, Lane.ADMIN)


async def whole(pool: BrokerPool, decoder: MetadataDecoder) -> WholeMetadata:
    return await run_steps(decoder.decode_all(await fetch_metadata(any_broker(pool), None)))


async def named(link: Link, *names: str, operations: bool = False) -> NamedMetadata:
    raw = await fetch_metadata(link, names, include_operations=operations)
    return await run_steps(MetadataDecoder().decode_named(raw))


async def wait_for_topic(link: Link, name: str) -> TopicState:
    async with asyncio.timeout(SERVER_PATIENCE_S):
        while True:
            result = await named(link, name)
            if result.topics and all(row.leader >= 0 for row in partitions(result.topics[0].table)):
                return result.topics[0]
            await asyncio.sleep(PAUSE_S)


async def until_equal[T](ask: Callable[[], Awaitable[T]], witness: Callable[[], T]) -> None:
    """Retry until both results agree, because a change reaches one client slightly later than the other."""
    until = time.monotonic() + SERVER_PATIENCE_S
    while (reported := await ask()) != (seen := witness()) and time.monotonic() < until:
        pass
    assert reported == seen


async def changes_until(pool: BrokerPool, decoder: MetadataDecoder, name: str) -> set[str]:
    """Collect the topics that full responses report as changed or removed, until `name` is among them."""
    reported: set[str] = set()
    async with asyncio.timeout(SERVER_PATIENCE_S):
        while name not in reported:
            answer = await whole(pool, decoder)
            reported |= {state.name for state in answer.changed} | set(answer.removed)
            await asyncio.sleep(PAUSE_S)
    return reported


def seen_partitions(answer: WholeMetadata) -> dict[tuple[str, int], ObservedPartition]:
    return {
        (state.name, row.index): ObservedPartition(row.leader, row.replicas, frozenset(row.isr))
        for state in answer.changed
        for row in partitions(state.table)
    }


@pytest.mark.both_kinds
async def test_metadata_matches_what_librdkafka_reports_for_every_metadata_api_version(
    cluster: Sandbox, pool: BrokerPool, topic: str
) -> None:
    link = any_broker(pool)
    offered = (await link.versions())[API_KEY]
    versions = range(max(LOWEST, offered.lowest), min(HIGHEST, offered.highest) + 1)
    assert len(versions) >= 12
    for version in versions:
        body = encode_metadata(version, None)
        is_flexible = metadata_layout(version).is_flexible

        async def read_metadata(
            version: int = version, body: bytes = body, is_flexible: bool = is_flexible
        ) -> ObservedCluster:
            data = await link.request(API_KEY, version, body, is_flexible=is_flexible)
            answer = await run_steps(MetadataDecoder().decode_all(RawMetadata(version, data)))
            brokers = {broker.id: f"{broker.host}:{broker.port}" for broker in answer.header.brokers}
            return ObservedCluster(brokers, seen_partitions(answer))

        await until_equal(read_metadata, Librdkafka(cluster.bootstrap_servers).metadata)
        assert (topic, 5) in (await read_metadata()).partitions


async def test_metadata_decoder_reports_only_the_topics_that_changed_since_the_previous_response(
    cluster: Sandbox, pool: BrokerPool
) -> None:
    topic = f"steady-{uuid4().hex[:8]}"
    client = Librdkafka(cluster.bootstrap_servers)
    client.create(topic, 6, 1)  # On a busy machine, a follower could leave the ISR and change the topic.
    for broker_id in pool.known():
        await wait_for_topic(broker(pool, broker_id), topic)
    decoder = MetadataDecoder()
    other = f"{topic}-2"
    assert topic in {state.name for state in (await whole(pool, decoder)).changed}
    async with asyncio.timeout(SERVER_PATIENCE_S):
        while (await whole(pool, decoder)).changed:
            pass
    client.create(other, 1, 1)
    assert topic not in await changes_until(pool, decoder, other)
    client.delete(other)
    assert topic not in await changes_until(pool, decoder, other)
    assert other not in {state.name for state in (await whole(pool, decoder)).changed}
    client.delete(topic)


async def test_metadata_has_authorized_operations_for_a_known_topic_and_an_error_for_an_unknown_one(
    pool: BrokerPool, topic: str
) -> None:
    absent = f"{topic}-absent"
    result = await named(any_broker(pool), topic, absent, operations=True)
    assert [state.name for state in result.topics] == [topic]
    assert result.topic_errors == {absent: 3}
    assert {AclOperation.DELETE, AclOperation.ALTER_CONFIGS} <= result.operations[topic]
    assert (await named(any_broker(pool), absent)).topic_errors == {absent: 3}


@pytest.mark.both_kinds
async def test_client_discovers_the_brokers_and_detects_their_kafka_version_and_metadata_mode(
    cluster: Sandbox, pool: BrokerPool
) -> None:
    response = await describe_cluster(any_broker(pool), include_operations=True)
    assert {b.id: f"{b.host}:{b.port}" for b in response.brokers} == dict(
        Librdkafka(cluster.bootstrap_servers).metadata().brokers
    )
    assert AclOperation.CREATE in (response.operations or ())
    versions = await api_versions(any_broker(pool))
    if cluster.zookeeper is None:
        assert (detect_mode(versions), infer_release(versions.ranges), response.reports_fenced) == (
            Mode.KRAFT,
            "4.4",
            True,
        )
        assert metadata_version_text(versions.finalized_features[METADATA_VERSION]) == "4.4-IV2"
    else:
        expected = (Mode.ZOOKEEPER, "3.9", False)
        assert (detect_mode(versions), infer_release(versions.ranges), response.reports_fenced) == expected
        assert METADATA_VERSION not in versions.finalized_features


@pytest.mark.kraft
async def test_describe_quorum_returns_the_leader_through_a_broker_or_the_active_controller(
    cluster: Sandbox, pool: BrokerPool
) -> None:
    assert cluster.bootstrap_controllers is not None
    controllers = cluster.bootstrap_controllers

    async def leads() -> tuple[int | None, int | None]:
        quorum = (await describe_quorum(any_broker(pool, Lane.FORWARD))).quorum
        return quorum.leader_id, quorum.leader_epoch

    await until_equal(leads, lambda: ((leader := quorum_leader(controllers)).id, leader.epoch))
    response = await describe_quorum(any_broker(pool, Lane.FORWARD))
    assert {voter.id for voter in response.quorum.voters} == {101, 102, 103}
    assert {observer.id for observer in response.quorum.observers} == {1, 2, 3}
    ages = [replica.caught_up_age_s for replica in (*response.quorum.voters, *response.quorum.observers)]
    assert all(age is not None and 0 <= age < TIMEOUT_S for age in ages)
    addresses = parse_addresses(cluster.bootstrap_controllers, "controllers")
    assert {next(iter(by_name.values())) for by_name in response.listeners.values()} == set(addresses)
    own_pool = BrokerPool(addresses)
    try:
        for address in addresses:
            link = own_pool.link(address, Lane.READ, timeout_s=TIMEOUT_S)
            assert infer_release((await api_versions(link)).ranges) == "4.4"
            if address in response.listeners[response.quorum.leader_id].values():
                assert (await describe_quorum(link)).quorum.leader_id == response.quorum.leader_id
            else:
                with pytest.raises(NotQuorumLeaderError):
                    await describe_quorum(link)
    finally:
        await own_pool.close()


@pytest.mark.zookeeper
async def test_kraft_only_requests_raise_a_not_supported_error_on_a_zookeeper_cluster(
    pool: BrokerPool, topic: str
) -> None:
    with pytest.raises(NotSupportedError, match="does not support DescribeQuorum"):
        await describe_quorum(any_broker(pool))
    with pytest.raises(NotSupportedError):
        await describe_topic_partitions(any_broker(pool), topic)


@pytest.mark.kraft
async def test_describe_topic_partitions_returns_the_same_partition_states_as_librdkafka(
    cluster: Sandbox, pool: BrokerPool, topic: str
) -> None:
    response = await describe_topic_partitions(any_broker(pool), topic)
    rows = {
        row.index: ObservedPartition(row.leader, row.replicas, frozenset(row.isr))
        for row in response.partitions
    }
    assert rows == Librdkafka(cluster.bootstrap_servers).topic(topic)
    assert all(row.eligible == () for row in response.partitions)
    assert response.id == (await wait_for_topic(any_broker(pool), topic)).id
    with pytest.raises(RequestError, match="no such topic"):
        await describe_topic_partitions(any_broker(pool), f"{topic}-absent")


@pytest.mark.both_kinds
async def test_describe_configs_returns_topic_and_broker_configs(
    cluster: Sandbox, pool: BrokerPool, topic: str
) -> None:
    absent = f"{topic}-absent"
    key = "min.insync.replicas"
    results = await describe_topic_configs(any_broker(pool, Lane.BULK), [topic, absent], [key])
    assert isinstance(results[absent], RequestError)
    values = results[topic]
    assert not isinstance(values, RequestError)
    assert set(values) == {key}
    assert (values[key].value, values[key].source, values[key].type) == (
        "2",
        ConfigSource.TOPIC,
        ConfigType.INT,
    )
    everything = await describe_topic_configs_all(any_broker(pool), topic, include_documentation=True)
    own = {name: value.value for name, value in everything.items() if value.source is ConfigSource.TOPIC}
    assert own == Librdkafka(cluster.bootstrap_servers).settings(topic)
    assert everything["retention.ms"].documentation
    of_broker = await describe_broker_configs(broker(pool, 1, Lane.BULK), 1)
    assert of_broker["ssl.keystore.password"].is_sensitive
    assert of_broker["auto.create.topics.enable"].value in ("true", "false")


async def test_list_offsets_and_describe_log_dirs_reflect_produced_records(
    cluster: Sandbox, pool: BrokerPool, topic: str
) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "acks": "all"})
    for _ in range(20):
        producer.produce(topic, b"x" * 500, partition=2)
    assert producer.flush(TIMEOUT_S) == 0
    leader = Librdkafka(cluster.bootstrap_servers).topic(topic)[2].leader
    assert await list_offsets(broker(pool, leader), {topic: [2]}, OffsetSpec.LATEST) == {topic: {2: 20}}
    assert await list_offsets(broker(pool, leader), {topic: [2]}, OffsetSpec.EARLIEST) == {topic: {2: 0}}
    follower = next(number for number in (1, 2, 3) if number != leader)
    refused = (await list_offsets(broker(pool, follower), {topic: [2]}, OffsetSpec.LATEST))[topic][2]
    assert isinstance(refused, RequestError)
    response = await describe_log_dirs(broker(pool, leader, Lane.BULK))
    assert response.replica_bytes[topic][2] > 10_000
    assert set(response.replica_bytes[topic]) == set(range(6))
    (directory,) = response.directories
    assert directory.error is None
    assert directory.total_bytes is not None
    assert directory.usable_bytes is not None
    assert 0 < directory.usable_bytes <= directory.total_bytes
    without_replicas = await describe_log_dirs(broker(pool, leader, Lane.BULK), {})
    assert [each.path for each in without_replicas.directories] == [directory.path]
    assert without_replicas.replica_bytes == {}


@pytest.mark.both_kinds
async def test_create_topics_and_delete_topics_return_a_result_per_topic(
    cluster: Sandbox, pool: BrokerPool
) -> None:
    name = f"asks-{uuid4().hex[:8]}"
    client = Librdkafka(cluster.bootstrap_servers)
    new = NewTopic(name, 3, 2, {"retention.ms": "100000"})
    link = await controller(pool)
    dry = (await create_topics(link, [new], validate_only=True, timeout_s=TIMEOUT_S))[name]
    assert (dry.code, dry.topic_id, client.topic(name)) == (0, None, {})
    made = (await create_topics(link, [new], validate_only=False, timeout_s=TIMEOUT_S))[name]
    assert (made.code, made.partitions, made.replication_factor) == (0, 3, 2)
    assert (await wait_for_topic(any_broker(pool), name)).id == made.topic_id
    client.wait_for_leaders(name, 3)
    assert client.settings(name) == {"retention.ms": "100000"}
    again = await create_topics(link, [new, NewTopic("a b", 1, 1)], validate_only=False, timeout_s=TIMEOUT_S)
    assert [again[one].code_name for one in (name, "a b")] == [
        "TOPIC_ALREADY_EXISTS",
        "INVALID_TOPIC_EXCEPTION",
    ]
    wide = await create_topics(link, [NewTopic(f"{name}-2", 1, 9)], validate_only=True, timeout_s=TIMEOUT_S)
    assert wide[f"{name}-2"].code_name == "INVALID_REPLICATION_FACTOR"
    assert wide[f"{name}-2"].message
    (gone,) = (await delete_topics(link, [TopicToDelete(name, made.topic_id)], timeout_s=TIMEOUT_S)).values()
    assert gone.code == 0
    wait_until(lambda: not client.topic(name), SERVER_PATIENCE_S, f"{name} is gone")
    (twice,) = (await delete_topics(link, [TopicToDelete(name, made.topic_id)], timeout_s=TIMEOUT_S)).values()
    assert twice.code_name in ("UNKNOWN_TOPIC_ID", "UNKNOWN_TOPIC_OR_PARTITION")


async def test_list_reassignments_is_empty_on_an_idle_cluster(pool: BrokerPool) -> None:
    assert await list_reassignments(await controller(pool)) == {}
