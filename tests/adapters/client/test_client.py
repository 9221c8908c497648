"""The client routes requests, follows leaders, coordinators and the controller, and resends only what is safe."""

import asyncio
from collections.abc import Mapping
from typing import Any
from uuid import UUID

import pytest

from ktui.adapters.client.client import KafkaClient, all_values, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.retries import NO_RETRY, RetryPolicy
from ktui.adapters.client.types import OffsetRange, OffsetSpec, TopicDescription
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ClusterMismatchError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    ProtocolError,
    RequestError,
    RequestWithheldError,
)
from tests.adapters.client.fake_cluster import FakeCluster
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.patience import PATIENCE_S

ORDERS = [("orders", 0), ("orders", 1), ("orders", 2)]
ENDS = {("orders", 0): 100, ("orders", 1): 101, ("orders", 2): 102}
REFUSED = ConnectError("host2:9092", ConnectStep.CONNECT, "refused", FailureKind.REFUSED)
NOT_CONTROLLER = ChangeResult(ErrorCode.NOT_CONTROLLER)


@pytest.fixture
def cluster() -> FakeCluster:
    return FakeCluster()


@pytest.fixture
def client(cluster: FakeCluster) -> KafkaClient:
    return KafkaClient(cluster, retry=RetryPolicy(PATIENCE_S))


async def leaders_of(client: KafkaClient) -> LeaderMap:
    topic = await client.describe_topic("orders")
    assert topic is not None
    return LeaderMap([topic])


class Script:
    """A `send` that returns or raises these outcomes in turn, and keeps the last one."""

    def __init__(self, *outcomes: object) -> None:
        self.outcomes = list(outcomes)
        self.sent: list[tuple[int, Lane]] = []

    async def __call__(self, link: Any) -> object:
        self.sent.append((link.broker, link.lane))
        outcome = self.outcomes.pop(0) if len(self.outcomes) > 1 else self.outcomes[0]
        if isinstance(outcome, Exception):
            raise outcome
        return outcome

    @property
    def brokers(self) -> list[int]:
        return [broker for broker, _ in self.sent]


async def test_client_returns_a_description_or_an_error_for_each_topic(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    cluster.denied = {"secret"}
    found = await client.describe_topics(["orders", "missing", "secret", "not a name"])
    assert isinstance(found["orders"], TopicDescription)
    assert [partition.leader for partition in found["orders"].partitions] == [1, 2, 3]
    assert [type(found[name]) for name in found][1:] == [RequestError, AuthorizationError, RequestError]
    assert await client.describe_topic("missing") is None
    with pytest.raises(AuthorizationError, match="Describe on topic secret"):
        await client.describe_topic("secret")


async def test_client_sends_one_request_to_each_partition_leader(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    cluster.leaders = {"orders": [1, 2, 1], "users": [2]}
    found = await client.list_offsets([*ORDERS, ("users", 0)], OffsetSpec.LATEST)
    assert list(found.items()) == [*ENDS.items(), (("users", 0), 100)]
    assert cluster.receivers(ApiKey.LIST_OFFSETS) == [1, 2]
    assert sorted(cluster.receivers(ApiKey.METADATA)) == [1, 2, 3]  # One read, and two witnesses.


async def test_client_follows_and_remembers_a_moved_partition_leader(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    leaders = await leaders_of(client)
    cluster.leaders["orders"][1] = 3
    assert await client.list_offsets(ORDERS, OffsetSpec.LATEST, leaders) == ENDS
    assert sorted(cluster.receivers(ApiKey.LIST_OFFSETS)) == [1, 2, 3, 3]
    assert await client.offset_ranges([("orders", 1)], leaders) == {("orders", 1): OffsetRange(1, 101)}
    assert cluster.receivers(ApiKey.LIST_OFFSETS).count(2) == 1


async def test_offset_lookup_is_retried_if_the_leader_moved_but_not_if_the_leader_timed_out(
    cluster: FakeCluster,
) -> None:
    client = KafkaClient(cluster, timeout_s=0.05)
    leaders = await leaders_of(client)
    cluster.silent = {2}
    cluster.leaders["orders"][2] = 1
    found, errors = await client.search_offsets({"orders": [0, 1, 2, 9]}, OffsetSpec.LATEST, leaders)
    assert {index: end.offset for index, end in found["orders"].items()} == {0: 100, 2: 102}
    assert {key: type(error) for key, error in errors.items()} == {
        ("orders", 1): ConnectionLostError,
        ("orders", 9): RequestError,
    }
    assert cluster.receivers(ApiKey.LIST_OFFSETS).count(2) <= 1


async def test_end_offset_lookup_reports_an_error_if_the_broker_returns_no_offset(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    response = {"topics": [{"name": "orders", "partitions": [{"partition_index": 0, "offset": -1}]}]}
    cluster.handlers[ApiKey.LIST_OFFSETS] = lambda *_: response
    leaders = await leaders_of(client)
    assert (await client.search_offsets({"orders": [0]}, 1_000, leaders)).errors == {}
    search = await client.search_offsets({"orders": [0]}, OffsetSpec.LATEST, leaders)
    assert "no offset for orders-0" in str(search.errors["orders", 0])


async def test_client_without_retries_reports_a_moved_leader_as_an_error(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    leaders = await leaders_of(client)
    cluster.leaders["orders"][1] = 3
    found = await KafkaClient(cluster, retry=NO_RETRY).list_offsets(ORDERS, OffsetSpec.LATEST, leaders)
    with pytest.raises(RequestError, match="no longer the leader"):
        all_values(found)


@pytest.mark.slow
async def test_unresponsive_broker_does_not_delay_client_retries_to_other_brokers(
    cluster: FakeCluster,
) -> None:
    client = KafkaClient(cluster, timeout_s=10 * PATIENCE_S)
    leaders = await leaders_of(client)
    cluster.silent = {2}
    cluster.leaders["orders"][2] = 1
    listing = asyncio.create_task(client.list_offsets(ORDERS, OffsetSpec.LATEST, leaders))
    async with asyncio.timeout(PATIENCE_S):
        while cluster.receivers(ApiKey.LIST_OFFSETS).count(1) < 2:  # noqa: ASYNC110 - the fake has no event
            await asyncio.sleep(0)
    assert not listing.done()
    listing.cancel()


async def test_offset_lookup_fails_only_for_partitions_whose_leader_is_unresponsive(
    cluster: FakeCluster,
) -> None:
    cluster.silent = {2}
    found = await KafkaClient(cluster, timeout_s=0.01).list_offsets(ORDERS, OffsetSpec.LATEST)
    assert known_values(found) == {("orders", 0): 100, ("orders", 2): 102}
    assert isinstance(found["orders", 1], ConnectionLostError)
    assert cluster.receivers(ApiKey.LIST_OFFSETS).count(2) == 1


async def test_client_retries_on_the_new_leader_even_if_a_timeout_used_up_the_retry_period(
    cluster: FakeCluster,
) -> None:
    client = KafkaClient(cluster, timeout_s=0.02, retry=RetryPolicy(0.001))
    leaders = await leaders_of(client)
    cluster.silent = {2}
    cluster.leaders["orders"][1] = 3
    assert await client.list_offsets(ORDERS, OffsetSpec.LATEST, leaders) == ENDS


async def test_offset_lookup_explains_why_each_partition_is_unavailable(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    cluster.leaders["orders"][0] = -1
    found = await client.list_offsets([("orders", 0), ("orders", 9), ("missing", 0)], OffsetSpec.LATEST)
    assert [str(error) for error in found.values()] == [
        "orders-0 has no leader",
        "Topic orders has no partition 9.",
        "Topic missing does not exist, or you are not authorized to describe it.",
    ]


async def test_fetch_from_a_leaderless_partition_can_wait_until_a_leader_is_elected(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    cluster.leaders["orders"][0] = -1
    metadata = cluster.handlers[ApiKey.METADATA]

    def elect_later(broker: int, request: Any) -> Mapping[str, Any]:
        if len(cluster.receivers(ApiKey.METADATA)) == 3:
            cluster.leaders["orders"][0] = 3
        return metadata(broker, request)

    cluster.handlers[ApiKey.METADATA] = elect_later
    send = Script("ok")
    retry = RetryPolicy(PATIENCE_S, waits_for_leader=True)
    assert await client.on_leader(ApiKey.FETCH, ("orders", 0), send, retry=retry) == "ok"
    assert send.sent == [(3, Lane.FETCH)]


async def test_offset_lookup_fails_if_the_topic_was_deleted_and_recreated(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    leaders = await leaders_of(client)
    cluster.topic_id = UUID(int=2)
    cluster.leaders["orders"] = [2, 3, 1]
    for _ in range(2):
        found = await client.list_offsets(ORDERS, OffsetSpec.LATEST, leaders)
        assert all("deleted and created again" in str(error) for error in found.values())


async def test_client_retries_a_throttled_read_until_the_timeout(client: KafkaClient) -> None:
    throttled = error_for_code(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    assert await client.on_leader(ApiKey.FETCH, ("orders", 0), Script(throttled, throttled, "ok")) == "ok"
    with pytest.raises(RequestError, match="quota"):
        await client.on_leader(ApiKey.FETCH, ("orders", 0), Script(throttled), retry=RetryPolicy(0.01))


async def test_client_reports_a_partition_omitted_from_the_response_as_an_error(client: KafkaClient) -> None:
    async def send(link: Link, led: object) -> dict[tuple[str, int], int]:
        return {}

    found = await client.on_leaders(ApiKey.LIST_OFFSETS, ORDERS, send)
    assert [type(error) for error in found.values()] == [ProtocolError] * 3


@pytest.mark.parametrize(
    ("error", "receivers"),
    [
        (REFUSED, [2, 3]),
        (ConnectionLostError("gone"), [2]),
        (error_for_code(ErrorCode.NOT_LEADER_OR_FOLLOWER), [2]),
    ],
)
async def test_client_retries_a_write_on_the_new_leader_only_if_the_request_was_never_sent(
    cluster: FakeCluster, client: KafkaClient, error: AdapterError, receivers: list[int]
) -> None:
    leaders = await leaders_of(client)
    send = Script(error, "ok")
    cluster.leaders["orders"][1] = 3
    await asyncio.gather(
        client.on_leader(ApiKey.PRODUCE, ("orders", 1), send, leaders), return_exceptions=True
    )
    assert send.sent == [(broker, Lane.PRODUCE) for broker in receivers]


async def test_client_sends_controller_requests_to_any_broker_in_kraft_mode(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    send = Script(ChangeResult())
    cluster.controllers = [3]
    await client.on_controller(send, PATIENCE_S)
    assert send.sent == [(1, Lane.ADMIN)]


@pytest.mark.parametrize(
    "rejection",
    [NOT_CONTROLLER, {"a": NOT_CONTROLLER}, [NOT_CONTROLLER], error_for_code(ErrorCode.NOT_CONTROLLER)],
)
async def test_client_resends_to_the_controller_after_a_broker_returns_not_controller(
    cluster: FakeCluster, client: KafkaClient, rejection: object
) -> None:
    send = Script(rejection, "ok")
    cluster.controllers = [3]
    assert await client.on_controller(send, PATIENCE_S) == "ok"
    assert send.sent == [(1, Lane.ADMIN), (3, Lane.ADMIN)]


@pytest.mark.parametrize("code", [0, ErrorCode.REQUEST_TIMED_OUT])
async def test_client_does_not_resend_a_change_that_may_be_partly_applied(
    client: KafkaClient, code: int
) -> None:
    send = Script({"a": ChangeResult(code), "b": NOT_CONTROLLER})
    await client.on_controller(send, PATIENCE_S)
    assert len(send.sent) == 1


@pytest.mark.parametrize("first", [NOT_CONTROLLER, REFUSED])
async def test_client_follows_a_moved_controller_in_zookeeper_mode(
    cluster: FakeCluster, client: KafkaClient, first: object
) -> None:
    send = Script(first, "ok")
    cluster.is_kraft = False
    cluster.controllers = [2, -1, 3]
    assert await client.on_controller(send, PATIENCE_S) == "ok"
    assert send.brokers == [2, 3]


@pytest.mark.parametrize(
    "error",
    [
        ConnectionLostError("gone"),
        ProtocolError("garbage"),
        RequestWithheldError("ZooKeeper is down"),
        ClusterMismatchError("host1:9092", "b", "a"),
        error_for_code(ErrorCode.REQUEST_TIMED_OUT),
    ],
)
async def test_client_does_not_resend_a_change_after_an_error_unrelated_to_routing(
    client: KafkaClient, error: AdapterError
) -> None:
    send = Script(error, error, "ok")
    with pytest.raises(type(error)):
        await client.on_controller(send, PATIENCE_S)
    with pytest.raises(type(error)):
        await client.on_coordinator(ApiKey.OFFSET_COMMIT, "billing", send)
    assert len(send.sent) == 2


async def test_client_returns_the_not_controller_error_once_its_retries_time_out(client: KafkaClient) -> None:
    assert await client.on_controller(Script(NOT_CONTROLLER), 0.02) == NOT_CONTROLLER


async def test_admin_request_fails_without_being_sent_if_the_cluster_has_no_controller(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    send = Script("ok")
    cluster.is_kraft = False
    cluster.controllers = [-1]
    with pytest.raises(NoResponseError, match="Nothing was sent"):
        await client.on_controller(send, 0.02)
    assert send.sent == []


@pytest.mark.parametrize(
    ("is_absent", "cause"), [(True, ", and the cluster has no active controller"), (False, "")]
)
async def test_timeout_error_mentions_the_controller_only_if_the_cluster_is_known_to_have_none(
    cluster: FakeCluster, is_absent: bool, cause: str
) -> None:
    client = KafkaClient(cluster, has_no_controller=lambda: is_absent)
    with pytest.raises(ConnectionLostError, match=f"^no response within 1 s{cause}$"):
        await client.on_controller(Script(ConnectionLostError("no response within 1 s")), PATIENCE_S)


async def test_change_counts_as_unsent_if_the_connection_drops_while_looking_up_the_broker(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    cluster.failing = {1: ConnectionLostError("gone")}
    with pytest.raises(NoResponseError) as raised:
        await client.on_broker(ApiKey.DELETE_RECORDS, 2, Script("ok"))
    assert not isinstance(raised.value, ConnectionLostError)


async def test_client_skips_find_coordinator_if_the_coordinator_is_already_known(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    send = Script("ok")
    await client.on_coordinator(ApiKey.OFFSET_FETCH, "billing", send, coordinator=3)
    assert send.sent == [(3, Lane.GROUPS)]
    assert cluster.receivers(ApiKey.FIND_COORDINATOR) == []


async def test_offset_commit_is_retried_until_the_new_coordinator_has_finished_loading(
    client: KafkaClient,
) -> None:
    loading = {("orders", 0): ChangeResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)}
    send = Script(error_for_code(ErrorCode.NOT_COORDINATOR), loading, "ok")
    assert await client.on_coordinator(ApiKey.OFFSET_COMMIT, "billing", send, coordinator=3) == "ok"
    assert send.sent == [(3, Lane.ADMIN), (2, Lane.ADMIN), (2, Lane.ADMIN)]


@pytest.mark.parametrize(
    ("api", "lane"),
    [
        (ApiKey.DESCRIBE_CLUSTER, Lane.READ),
        (ApiKey.DESCRIBE_CONFIGS, Lane.BULK),
        (ApiKey.DESCRIBE_LOG_DIRS, Lane.LOG_DIRS),
        (ApiKey.LIST_GROUPS, Lane.GROUPS),
        (ApiKey.DESCRIBE_QUORUM, Lane.FORWARD),
        (ApiKey.INIT_PRODUCER_ID, Lane.ADMIN),
    ],
)
async def test_client_sends_each_request_type_on_its_designated_connection(
    client: KafkaClient, api: ApiKey, lane: Lane
) -> None:
    send = Script("ok")
    await client.on_any_broker(api, send)
    await client.on_broker(api, 3, send)
    assert send.sent == [(1, lane), (3, lane)]


async def test_slow_and_large_reads_do_not_use_the_metadata_connection(
    cluster: FakeCluster, client: KafkaClient
) -> None:
    await client.list_offsets([("orders", 0)], 1_700_000_000_000)
    assert cluster.requests[-1] == (ApiKey.LIST_OFFSETS, 1, Lane.BULK)
    send = Script("ok")
    await client.on_broker(ApiKey.METADATA, 2, send, is_large=True)
    assert send.sent == [(2, Lane.WHOLE)]


async def test_list_groups_is_retried_while_the_coordinator_is_loading(client: KafkaClient) -> None:
    send = Script(error_for_code(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS), "ok")
    assert await client.on_broker(ApiKey.LIST_GROUPS, 2, send) == "ok"
    with pytest.raises(ConnectError):
        await client.on_broker(ApiKey.LIST_GROUPS, 2, Script(REFUSED, "ok"))


@pytest.mark.slow
@pytest.mark.parametrize(("elected_after_s", "leaderless"), [(8, ()), (12, (0,))])
async def test_description_waits_up_to_the_timeout_for_a_leader(
    elected_after_s: float, leaderless: tuple[int, ...]
) -> None:
    logs = TwoBrokerCluster()
    log, _ = logs.create("orders", 2)
    log.leader = -1
    asyncio.get_running_loop().call_later(elected_after_s, setattr, log, "leader", 1)
    (topic,) = await KafkaClient(logs.pool, timeout_s=10).describe_with_leaders(["orders"])
    assert topic.leaderless == leaderless


async def test_description_waits_for_an_elected_leader_to_accept_connections() -> None:
    logs = TwoBrokerCluster()
    (log,) = logs.create("orders", 1)
    log.leader = -1
    logs.unreachable.add(1)
    asyncio.get_running_loop().call_later(2, setattr, log, "leader", 1)
    asyncio.get_running_loop().call_later(6, logs.unreachable.clear)
    await KafkaClient(logs.pool, timeout_s=10).describe_with_leaders(["orders"])
    assert not logs.unreachable
