"""At most one request that needs ZooKeeper is unanswered on a broker, and a healthy cluster is refused nothing."""

import asyncio
import errno
import os
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import pytest

from ktui.adapters.client.batches.builder import NO_PRODUCER_ID
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking import guard
from ktui.adapters.client.connections.blocking import policy as policy_module
from ktui.adapters.client.connections.blocking.guard import Registrations, allow_retry, unanswered_brokers
from ktui.adapters.client.connections.blocking.policy import (
    DeniedByPolicyError,
    Purpose,
    Reach,
    Role,
    sending_as,
)
from ktui.adapters.client.connections.blocking.slots import Slot, UnansweredRequest
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.producer import Producer
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectionLostError,
    NoResponseError,
    RequestWithheldError,
)
from tests.adapters.client.connections.blocking.guard_helpers import CLUSTER_ID, until
from tests.adapters.client.connections.blocking.zookeeper_brokers import StubCluster, stub_cluster, text
from tests.support.patience import PROCESS_PATIENCE_S

OTHER_PROCESS = """
import asyncio, sys
from ktui.adapters.common.addresses import Address
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings

async def main():
    pool = BrokerPool([Address("127.0.0.1", int(sys.argv[1]))])
    for _ in range(int(sys.argv[2])):
        await fetch_topic_settings(pool.bootstrap_link(Lane.BULK, timeout_s=60), ["orders"], [])
    await pool.close()

asyncio.run(main())
"""


@pytest.fixture(autouse=True)
def state_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(guard, "DRAIN_S", 0)
    return tmp_path / "state"


@asynccontextmanager
async def pool_for(cluster: StubCluster) -> AsyncIterator[BrokerPool]:
    pool = BrokerPool([cluster.addresses[1]])
    pool.learn(cluster.addresses)
    try:
        yield pool
    finally:
        await pool.close()


def link_to(pool: BrokerPool, broker: int = 1, lane: Lane = Lane.BULK) -> Link:
    return pool.link(broker, lane, timeout_s=PROCESS_PATIENCE_S)


async def describe(link: Link) -> None:
    await fetch_topic_settings(link, ["orders"], [])


async def give_up_on(cluster: StubCluster, link: Link) -> None:
    """Take ZooKeeper down, and cancel a request once it blocks a handler."""
    cluster.zookeeper_up.clear()
    before = cluster.blocked.total()
    request = asyncio.create_task(describe(link))
    await until(lambda: cluster.blocked.total() > before)
    request.cancel()
    await asyncio.wait([request])


async def abandon_request(cluster: StubCluster) -> None:
    """Leave an unanswered request on broker 1, as a command does that exits."""
    async with pool_for(cluster) as pool:
        await give_up_on(cluster, link_to(pool))


async def other_process(cluster: StubCluster, requests: int) -> asyncio.subprocess.Process:
    arguments = (str(cluster.addresses[1].port), str(requests))
    return await asyncio.create_subprocess_exec(sys.executable, "-c", OTHER_PROCESS, *arguments)


def zookeeper_with(*brokers: int, cluster_id: str = CLUSTER_ID) -> guard.ReadRegistrations:
    async def read() -> Registrations:
        return Registrations(cluster_id, frozenset(brokers))

    return read


@pytest.mark.slow
async def test_repeated_commands_block_at_most_one_request_handler_per_broker_in_a_zookeeper_outage() -> None:
    async with stub_cluster(2) as cluster:
        cluster.zookeeper_up.clear()
        for _ in range(4):
            async with pool_for(cluster) as pool:
                with pytest.raises(AdapterError):
                    await describe(pool.bootstrap_link(Lane.BULK, timeout_s=0.15))
        assert cluster.most_blocked == 1


@pytest.mark.slow
async def test_unanswered_request_from_a_killed_process_blocks_new_zookeeper_backed_requests() -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        cluster.zookeeper_up.clear()
        process = await other_process(cluster, 1)
        try:
            await until(lambda: cluster.blocked[1])
            with pytest.raises(RequestWithheldError, match="broker 1 is still working on an earlier request"):
                await describe(pool.link(1, Lane.BULK, timeout_s=0.5))
        finally:
            process.kill()
            await process.wait()
        with pytest.raises(
            RequestWithheldError, match=r"ZooKeeper may be down.*broker 1.*--retry-zookeeper"
        ) as raised:
            await describe(link_to(pool))
        assert raised.value.kind == "zookeeper-suspected"
        assert cluster.most_blocked == 1


@pytest.mark.slow
async def test_concurrent_ktui_processes_send_zookeeper_backed_requests_to_a_broker_one_at_a_time() -> None:
    async with stub_cluster() as cluster:
        cluster.response_delay_s = 0.005
        processes = [await other_process(cluster, 20) for _ in range(3)]
        assert [await process.wait() for process in processes] == [0, 0, 0]
        assert (cluster.count(ApiKey.DESCRIBE_CONFIGS), cluster.most_blocked) == (60, 1)
        assert unanswered_brokers(CLUSTER_ID) == []


@pytest.mark.parametrize(
    "api",
    [
        ApiKey.DESCRIBE_CLIENT_QUOTAS, ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, ApiKey.CREATE_TOPICS,
        ApiKey.DELETE_TOPICS, ApiKey.CREATE_PARTITIONS, ApiKey.INCREMENTAL_ALTER_CONFIGS, ApiKey.ALTER_CLIENT_QUOTAS,
        ApiKey.CREATE_ACLS, ApiKey.ALTER_USER_SCRAM_CREDENTIALS, ApiKey.DELETE_ACLS, ApiKey.FIND_COORDINATOR,
    ],
)  # fmt: skip
async def test_no_zookeeper_backed_request_is_sent_while_an_earlier_one_is_unanswered(api: ApiKey) -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        await abandon_request(cluster)
        with pytest.raises(RequestWithheldError, match=f"{api.title} not sent"):
            await link_to(pool, lane=Lane.ADMIN).request(api, 0, text("name"), is_flexible=False)
        assert cluster.count(api) == 0


@pytest.mark.parametrize(
    ("api", "body"),
    [
        (ApiKey.DESCRIBE_CONFIGS, b"\0\0\0\x01\x04" + text("1")),
        (ApiKey.FIND_COORDINATOR, text("group") + b"\0"),
        (ApiKey.DESCRIBE_LOG_DIRS, b""),
        (ApiKey.INIT_PRODUCER_ID, b""),
        (ApiKey.LIST_PARTITION_REASSIGNMENTS, b""),
    ],
)
async def test_requests_that_do_not_need_zookeeper_are_still_sent_during_a_suspected_outage(
    api: ApiKey, body: bytes
) -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        await abandon_request(cluster)
        cluster.zookeeper_up.set()
        cluster.has_internal_topics = True
        assert await link_to(pool).request(api, 1, body, is_flexible=False)


async def test_init_producer_id_is_not_sent_to_a_pre_3_6_broker_during_a_zookeeper_outage() -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        cluster.is_before_3_6 = cluster.has_internal_topics = True
        await abandon_request(cluster)
        with pytest.raises(RequestWithheldError, match="InitProducerId not sent"):
            await Producer(KafkaClient(pool, timeout_s=1), timeout_s=1).start()
        assert cluster.count(ApiKey.INIT_PRODUCER_ID) == 0


async def test_outage_stops_the_requests_of_a_change_and_a_pre_3_6_producer_starts_without_an_id() -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        cluster.is_before_3_6 = cluster.has_internal_topics = True
        pool.guard.policy.outage = lambda: policy_module.Outage("ZooKeeper seems down")
        with sending_as(Purpose.ESSENTIAL):
            with pytest.raises(DeniedByPolicyError):
                await describe(link_to(pool))
            assert await Producer(KafkaClient(pool, timeout_s=1), timeout_s=1).start() == NO_PRODUCER_ID
        assert cluster.count(ApiKey.INIT_PRODUCER_ID) == 0


async def test_zookeeper_outage_protection_adds_no_requests_or_state_files_on_a_kraft_cluster(
    state_directory: Path,
) -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        cluster.is_kraft = True
        await describe(link_to(pool))
        assert [api for _, api in cluster.received] == [ApiKey.API_VERSIONS, ApiKey.DESCRIBE_CONFIGS]
    assert not await asyncio.to_thread(state_directory.exists)


async def test_zookeeper_backed_requests_resume_when_the_overdue_response_arrives(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(guard, "OVERDUE_S", 0)
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        await link_to(pool).versions()
        cluster.zookeeper_up.clear()
        with pytest.raises(ConnectionLostError):
            await describe(pool.link(1, Lane.BULK, timeout_s=0.5))
        with pytest.raises(RequestWithheldError, match="ZooKeeper may be down"):
            await describe(link_to(pool, lane=Lane.WHOLE))
        assert allow_retry(CLUSTER_ID).startswith("Another ktui process is still waiting for broker 1")
        cluster.zookeeper_up.set()
        await until(lambda: not unanswered_brokers(CLUSTER_ID))
        await describe(link_to(pool))


async def test_closing_the_pool_waits_for_the_response_to_a_zookeeper_backed_request(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(guard, "DRAIN_S", PROCESS_PATIENCE_S)
    async with stub_cluster() as cluster:
        async with pool_for(cluster) as pool:
            await give_up_on(cluster, link_to(pool))
            asyncio.get_running_loop().call_later(0.05, cluster.zookeeper_up.set)
        assert unanswered_brokers(CLUSTER_ID) == []


async def test_hung_zookeeper_backed_request_fails_with_a_no_response_error_when_the_pool_closes() -> None:
    async with stub_cluster() as cluster:
        cluster.zookeeper_up.clear()
        async with pool_for(cluster) as pool:
            request = asyncio.create_task(describe(link_to(pool)))
            await until(lambda: cluster.blocked[1])
        with pytest.raises(NoResponseError):
            await request
        assert unanswered_brokers(CLUSTER_ID) == [1]


@pytest.mark.slow
async def test_manual_retry_allows_exactly_one_more_zookeeper_backed_request_during_an_outage() -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        await abandon_request(cluster)
        assert allow_retry(CLUSTER_ID) == "Requests that need ZooKeeper are allowed again on broker 1."
        await abandon_request(cluster)
        with pytest.raises(RequestWithheldError):
            await describe(link_to(pool))


@pytest.mark.parametrize(
    ("controller", "is_migrating", "is_evidence"), [(2, False, True), (-1, False, False), (2, True, False)]
)
async def test_controller_election_proves_that_zookeeper_is_back_unless_the_cluster_is_migrating(
    controller: int, is_migrating: bool, is_evidence: bool
) -> None:
    async with stub_cluster(2) as cluster, pool_for(cluster) as pool:
        await abandon_request(cluster)
        cluster.zookeeper_up.set()
        cluster.controller = controller
        cluster.is_migrating = is_migrating
        with suppress(RequestWithheldError):
            await describe(link_to(pool))
        assert cluster.count(ApiKey.DESCRIBE_CONFIGS) == 1 + is_evidence


@pytest.mark.slow
async def test_zookeeper_backed_requests_resume_if_another_broker_responds_after_the_session_timeout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with stub_cluster(2) as cluster, pool_for(cluster) as pool:
        await link_to(pool).versions()  # a connected broker is tried first
        await abandon_request(cluster)
        cluster.zookeeper_up.set()
        link = pool.bootstrap_link(Lane.BULK, timeout_s=PROCESS_PATIENCE_S)
        await describe(link)
        assert unanswered_brokers(CLUSTER_ID) == [1], "broker 1 alone may have lost ZooKeeper"
        monkeypatch.setattr(guard, "SESSION_S", 0)
        cluster.topic_error = 3
        await describe(link)
        assert unanswered_brokers(CLUSTER_ID) == [1], "an unknown topic is rejected without ZooKeeper"
        cluster.topic_error = 0
        await describe(link)
        assert unanswered_brokers(CLUSTER_ID) == []


async def test_hung_request_to_an_unidentified_broker_blocks_all_zookeeper_backed_requests() -> None:
    async with stub_cluster(2) as cluster, pool_for(cluster) as pool:
        through_alias = pool.link(cluster.alias, Lane.BULK, timeout_s=PROCESS_PATIENCE_S)
        await abandon_request(cluster)
        with pytest.raises(RequestWithheldError):
            await describe(through_alias)
        allow_retry(CLUSTER_ID)
        async with pool_for(cluster) as other:
            await give_up_on(cluster, other.link(cluster.alias, Lane.BULK, timeout_s=PROCESS_PATIENCE_S))
        with pytest.raises(RequestWithheldError, match="no response from a broker"):
            await describe(link_to(pool, 2))


async def test_controller_change_does_not_unblock_requests_if_ktui_cannot_tell_which_broker_hung() -> None:
    async with stub_cluster(2) as cluster, pool_for(cluster) as pool:
        async with pool_for(cluster) as other:
            await give_up_on(cluster, other.link(cluster.alias, Lane.BULK, timeout_s=PROCESS_PATIENCE_S))
        cluster.controller = 2  # a broker that lost ZooKeeper first disagrees with the others
        with pytest.raises(RequestWithheldError, match="no response from a broker"):
            await describe(pool.link(2, Lane.BULK, timeout_s=5))


@pytest.mark.slow
async def test_zookeeper_backed_request_does_not_bypass_busy_brokers_via_the_bootstrap_address(
    state_directory: Path,
) -> None:
    async with stub_cluster(2) as cluster, pool_for(cluster) as first, pool_for(cluster) as second:
        pool = BrokerPool([cluster.alias])
        link = pool.bootstrap_link(Lane.BULK, timeout_s=PROCESS_PATIENCE_S)
        await link.versions()
        pool.learn(cluster.addresses)
        for broker, busy in ((1, first), (2, second)):
            await give_up_on(cluster, link_to(busy, broker))
        before = cluster.count(ApiKey.METADATA)
        request = asyncio.create_task(describe(link))
        await until(
            lambda: cluster.count(ApiKey.METADATA) >= before + 4
        )  # three addresses tried, then queued
        cluster.zookeeper_up.set()
        await request
        await pool.close()
    assert not await asyncio.to_thread(lambda: list(state_directory.rglob("any.json")))


async def test_request_waiting_for_a_busy_broker_polls_only_that_brokers_state_file(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with stub_cluster(2) as cluster, pool_for(cluster) as pool:
        await describe(link_to(pool, 2))
        await give_up_on(cluster, link_to(pool))
        read = Slot.read
        brokers = list[int | None]()

        def counting_read(slot: Slot) -> UnansweredRequest | None:
            brokers.append(slot.broker)
            return read(slot)

        monkeypatch.setattr(Slot, "read", counting_read)
        request = asyncio.create_task(describe(link_to(pool)))
        await until(lambda: brokers.count(1) > 20)
        assert 2 not in brokers
        cluster.zookeeper_up.set()
        await request


async def test_zookeeper_backed_request_uses_the_bootstrap_address_if_no_broker_is_known() -> None:
    async with stub_cluster(2) as cluster:
        pool = BrokerPool([cluster.alias])
        await describe(pool.bootstrap_link(Lane.BULK, timeout_s=PROCESS_PATIENCE_S))
        await pool.close()


async def test_zookeeper_backed_request_is_not_sent_unless_the_broker_is_registered_in_zookeeper() -> None:
    async def is_down() -> Registrations:
        raise NoResponseError("connection refused")

    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        for read, reason in (
            (is_down, "ZooKeeper is not responding"),
            (zookeeper_with(2), "broker 1 is not registered in ZooKeeper"),
            (zookeeper_with(1, cluster_id="other"), "belongs to cluster other"),
        ):
            pool.guard.read_registrations = read
            with pytest.raises(RequestWithheldError, match=reason):
                await describe(link_to(pool))
        assert cluster.count(ApiKey.DESCRIBE_CONFIGS) == 0


async def test_blocked_requests_resume_if_the_broker_stays_registered_for_a_zookeeper_session_timeout(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        await abandon_request(cluster)
        cluster.zookeeper_up.set()
        pool.guard.read_registrations = zookeeper_with(1)
        with pytest.raises(RequestWithheldError):
            await describe(link_to(pool))
        monkeypatch.setattr(guard, "SESSION_S", 0)
        await describe(link_to(pool))


async def test_zookeeper_outage_protection_works_in_memory_if_the_state_directory_is_unwritable(
    state_directory: Path,
) -> None:
    await asyncio.to_thread(state_directory.touch)  # a file in its place stops root too
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        await describe(link_to(pool))
        await abandon_request(cluster)
        with pytest.raises(RequestWithheldError, match="ZooKeeper may be down"):
            await describe(link_to(pool))
        cluster.zookeeper_up.set()
        allow_retry(CLUSTER_ID)
        await describe(link_to(pool))


async def test_leftover_zookeeper_outage_state_file_is_ignored_on_a_read_only_file_system(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def refuse(*_: object) -> int:
        raise OSError(errno.EROFS, "Read-only file system")

    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        await abandon_request(cluster)
        cluster.zookeeper_up.set()
        monkeypatch.setattr(os, "open", refuse)
        await describe(link_to(pool))


async def test_zookeeper_backed_requests_stay_blocked_if_the_outage_state_file_is_corrupt(
    state_directory: Path,
) -> None:
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        await abandon_request(cluster)
        (record,) = await asyncio.to_thread(lambda: list(state_directory.rglob("1.json")))
        record.write_text('{"sent_at": ')
        with pytest.raises(RequestWithheldError):
            await describe(link_to(pool))


@pytest.mark.slow
async def test_process_stops_at_its_first_unanswered_read_until_that_broker_is_dropped():
    async with stub_cluster(3) as cluster, pool_for(cluster) as pool:
        await give_up_on(cluster, link_to(pool))
        sibling = pool.sibling()
        with pytest.raises(RequestWithheldError, match="broker 1"):
            await describe(sibling.link(2, Lane.BULK, timeout_s=0.5))
        await sibling.close()
        assert cluster.blocked.total() == 1

        del cluster.addresses[1]
        await give_up_on(cluster, link_to(pool, 2))


@pytest.mark.parametrize(
    ("role", "purpose", "is_persistent", "allowed"),
    [
        (Role.CONSOLE, Purpose.AUTOMATIC, True, set()),
        (Role.CONSOLE, Purpose.REQUESTED, False, {Reach.READABLE, Reach.OUT_OF_REACH}),
        (Role.CONSOLE, Purpose.REFRESHED, True, {Reach.READABLE}),
        (Role.CONSOLE, Purpose.ESSENTIAL, False, set(Reach)),
        (Role.STATUS, Purpose.AUTOMATIC, False, set()),
        (Role.STATUS, Purpose.AUTOMATIC, True, {Reach.OUT_OF_REACH}),
        (Role.WATCH, Purpose.AUTOMATIC, False, set(Reach) - {Reach.READABLE}),
        (Role.COMMAND, Purpose.AUTOMATIC, False, set(Reach)),
    ],
)
async def test_blocking_request_is_sent_only_where_the_policy_or_its_override_allows(
    role, purpose, is_persistent, allowed, monkeypatch
):
    monkeypatch.setattr(policy_module, "has_persistent_state", lambda: is_persistent)
    async with stub_cluster() as cluster, pool_for(cluster) as pool:
        policy = pool.guard.policy
        for reach in Reach:
            for is_overridden in (False, True):
                policy.role = role
                policy.reach = lambda r=reach: r
                policy.is_overridden = is_overridden
                cluster.received.clear()
                with sending_as(purpose), suppress(DeniedByPolicyError):
                    await describe(link_to(pool))
                assert cluster.count(ApiKey.DESCRIBE_CONFIGS) == (is_overridden or reach in allowed), reach


@pytest.mark.parametrize(("reach", "command"), [("READABLE", ":refresh"), ("OUT_OF_REACH", ":read-configs")])
def test_console_is_told_a_command_because_keys_can_be_rebound(reach: str, command: str) -> None:
    policy = policy_module.BlockingPolicy()
    policy.role = policy_module.Role.CONSOLE
    policy.reach = lambda: policy_module.Reach[reach]
    assert policy.explain().endswith(f"use {command}")
