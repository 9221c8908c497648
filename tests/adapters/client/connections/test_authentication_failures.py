"""How often rejected credentials are retried, since accounts lock after a few failures. Brokers
are stubs, and time is simulated.
"""

import asyncio
import threading
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.client.authentication import login_limiter
from ktui.adapters.client.authentication.client_properties import read_security
from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.errors import AdapterError, AuthenticationError, ConnectError
from tests.adapters.client.connections.authenticating_cluster import DAY, HOUR, MINUTE, Cluster, login
from tests.adapters.client.connections.sasl_stubs import (
    AUTHENTICATE,
    HANDSHAKE,
    PLAIN,
    handshake_response,
)
from tests.adapters.client.connections.stub import ReceivedRequest, Stub, running


@pytest.mark.slow
async def test_wrong_password_is_tried_only_three_times() -> None:
    cluster = Cluster("new", brokers=6)
    async with cluster.reached_by(login("old")):
        assert not any(await cluster.want())
        assert len(cluster.refused) == 1
        await cluster.wait(30 * MINUTE, step_s=10)
        assert len(cluster.refused) == 3
        await cluster.wait(DAY, step_s=HOUR)
        assert len(cluster.refused) == 3
        assert cluster.pool.login_wait_s == float("inf")


@pytest.mark.slow
async def test_manual_retry_makes_a_single_login_attempt_with_previously_rejected_credentials() -> None:
    cluster = Cluster("new", brokers=6)
    async with cluster.reached_by(login("old")):
        await cluster.wait(30 * MINUTE, step_s=MINUTE)
        del cluster.refused[:]
        cluster.pool.retry_now()
        assert not any(await cluster.want())
        await cluster.wait(DAY, step_s=HOUR)
        assert len(cluster.refused) == 1
        cluster.password = "old"
        cluster.pool.retry_now()
        assert all(await cluster.want())
        assert cluster.pool.login_wait_s == 0


@pytest.mark.slow
async def test_old_password_is_tried_only_three_times_after_it_is_changed_on_the_brokers() -> None:
    cluster = Cluster("old", brokers=6)
    async with cluster.reached_by(login("old")):
        assert all(await cluster.want())
        cluster.password = "new"
        await cluster.cut()
        await cluster.wait(30 * MINUTE, step_s=10)
        assert len(cluster.refused) == 3
        await cluster.wait(DAY, step_s=HOUR)
        assert len(cluster.refused) == 3


@pytest.mark.slow
async def test_other_brokers_stay_reachable_if_one_broker_rejects_the_credentials() -> None:
    """The broker may have just restarted and not know the user yet."""
    cluster = Cluster("old", brokers=4)
    async with cluster.reached_by(login("old")):
        assert all(await cluster.want())
        cluster.unaware = {2}
        await cluster.cut()
        assert await cluster.want() == [True, True, False, True]
        assert await cluster.want(Lane.ADMIN) == [True, True, False, True]
        assert cluster.pool.login_wait_s == 0
        cluster.unaware = set()
        await cluster.wait(MINUTE)
        assert all(await cluster.want())
        assert cluster.refused == [2]


@pytest.mark.slow
async def test_logins_to_a_broker_stop_after_it_rejects_the_credentials_three_times() -> None:
    cluster = Cluster("old", brokers=4)
    cluster.unaware = {0}
    async with cluster.reached_by(login("old")):
        for _ in range(60):
            cluster.now += MINUTE
            connected = await cluster.want()
            await cluster.cut()
        assert connected == [False, True, True, True]
        assert cluster.refused == [0, 0, 0]


@pytest.mark.slow
async def test_password_corrected_in_its_file_is_picked_up_automatically(tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.write_text(PLAIN.replace("s3cret", "old"))
    cluster = Cluster("new", brokers=3)
    async with cluster.reached_by(read_security(file)):
        await cluster.wait(HOUR, step_s=MINUTE)
        assert len(cluster.refused) == 3
        file.write_text(PLAIN.replace("s3cret", "new"))
        await cluster.wait(10)
        assert all(await cluster.want())
        assert len(cluster.refused) == 3


async def test_corrected_password_is_picked_up_even_if_the_properties_file_was_briefly_invalid(
    tmp_path: Path,
) -> None:
    file = tmp_path / "client.properties"
    file.write_text(PLAIN.replace("s3cret", "old"))
    cluster = Cluster("new", brokers=1)
    async with cluster.reached_by(read_security(file)):
        await cluster.want()
        file.write_text("security.protocol=SASL_PLAINTEXT\n")
        await cluster.wait(10)
        file.write_text(PLAIN.replace("s3cret", "new"))
        await cluster.wait(10)
        assert all(await cluster.want())
        assert len(cluster.refused) == 1


async def test_authentication_is_attempted_only_three_times_if_the_broker_never_answers() -> None:
    """Some directory services delay the response to a wrong password."""
    requests: list[ReceivedRequest] = []
    node = Stub(
        responses={HANDSHAKE: handshake_response("PLAIN"), AUTHENTICATE: lambda each: requests.append(each)}
    )
    now = [0.0]
    async with running(node):
        opener = ConnectionOpener(login("old"), clock=lambda: now[0])
        for _ in range(60):
            now[0] += MINUTE
            with pytest.raises(AdapterError):
                await opener.open(node.address, timeout_s=0.05)
    assert len(requests) == 3


async def test_password_that_a_broker_just_rejected_is_not_also_tried_on_the_controllers() -> None:
    cluster = Cluster("new", brokers=2)
    async with cluster.reached_by(login("old")):
        assert not any(await cluster.want())
        controllers = BrokerPool((), connector=cluster.pool.opener_for(login("old")))
        with pytest.raises(AuthenticationError):
            await controllers.link(cluster.nodes[1].address, Lane.READ, timeout_s=5).versions()
        await controllers.close()
        assert len(cluster.refused) == 1


@pytest.mark.slow
async def test_brokers_stay_reachable_if_the_controllers_reject_the_credentials() -> None:
    cluster = Cluster("old", brokers=6)
    cluster.unaware = {3, 4, 5}
    async with cluster.reached_by(login("old")):
        cluster.pool.set_bootstrap([node.address for node in cluster.nodes[:3]])
        for _ in range(60):
            cluster.now += MINUTE
            assert await cluster.want() == [True] * 3 + [False] * 3
            assert cluster.pool.login_wait_s == 0
            await cluster.cut()
        assert len(cluster.refused) == 3
        cluster.unaware = set()
        cluster.pool.retry_now()
        assert all(await cluster.want())


async def test_repeated_timeouts_do_not_prevent_a_later_login_to_the_controller() -> None:
    cluster = Cluster("old", brokers=2)
    broker, controller = cluster.nodes
    handler = controller.responses[AUTHENTICATE]
    controller.responses[AUTHENTICATE] = lambda _: None
    async with cluster.reached_by(login("old")):
        cluster.pool.set_bootstrap([broker.address])
        await cluster.pool.link(broker.address, Lane.READ, timeout_s=5).versions()
        link = cluster.pool.link(controller.address, Lane.READ, timeout_s=0.05, is_urgent=True)
        for _ in range(4):
            with pytest.raises(AdapterError):
                await link.versions()
        controller.responses[AUTHENTICATE] = handler
        assert all(await cluster.want())


async def test_broker_that_hangs_in_authentication_does_not_delay_the_others(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(login_limiter, "TURN_TIMEOUT_S", 0.01)
    cluster = Cluster("old", brokers=3)
    cluster.nodes[0].responses[AUTHENTICATE] = lambda request: None
    async with cluster.reached_by(login("old")):
        first, *others = (
            asyncio.create_task(cluster.pool.link(node.address, Lane.READ, timeout_s=20).versions())
            for node in cluster.nodes
        )
        await asyncio.gather(*others)
        assert not first.done()
        first.cancel()


async def test_only_three_logins_are_attempted_across_all_brokers_if_none_responds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(login_limiter, "TURN_TIMEOUT_S", 0.01)
    cluster = Cluster("new", brokers=8)
    requests: list[ReceivedRequest] = []
    for node in cluster.nodes:
        node.responses[AUTHENTICATE] = lambda each: requests.append(each)
    async with cluster.reached_by(login("old")):
        links = [cluster.pool.link(node.address, Lane.READ, timeout_s=0.3) for node in cluster.nodes]
        results = await asyncio.gather(*(link.versions() for link in links), return_exceptions=True)
        assert all(isinstance(each, AdapterError) for each in results)
    assert len(requests) == 3


async def test_concurrent_logins_stop_after_three_rejections_even_if_one_broker_accepts_the_password() -> (
    None
):
    cluster = Cluster("old", brokers=12)
    cluster.unaware = set(range(1, 12))
    async with cluster.reached_by(login("old")):
        connected = await cluster.want()
        assert connected == [True] + [False] * 11
        assert len(cluster.refused) <= 3


@pytest.mark.slow
async def test_rejected_password_is_not_resent_while_the_new_password_is_still_being_loaded() -> None:
    """The program that supplies the secret may prompt a person."""
    reported = threading.Event()

    def read() -> Security:
        reported.wait(20)
        return login("new")

    cluster = Cluster("new", brokers=2)
    async with cluster.reached_by(replace(login("old"), reread=read, reread_starts_program=True)):
        assert not any(await cluster.want())
        cluster.pool.retry_now()
        link = cluster.pool.link(cluster.nodes[0].address, Lane.READ, timeout_s=0.3, is_urgent=True)
        with pytest.raises(ConnectError, match="still being reloaded"):
            await link.versions()
        reported.set()
        assert all(await cluster.want())
        assert len(cluster.refused) == 1


@pytest.mark.slow
@pytest.mark.parametrize("is_shared", [False, True])
async def test_password_revoked_just_after_authentication_is_tried_only_three_times(
    is_shared: bool,
) -> None:
    cluster = Cluster("old", brokers=12)
    async with cluster.reached_by(login("old")):
        cluster.pool.shares_connections = is_shared
        await cluster.pool.link(cluster.nodes[0].address, Lane.READ, timeout_s=5).versions()
        cluster.password = "new"
        await cluster.cut()
        await asyncio.gather(*map(cluster.want, (Lane.READ, Lane.BULK, Lane.GROUPS)))
        assert 1 <= len(cluster.refused) <= 2
        await cluster.wait(DAY, step_s=HOUR)
        assert len(cluster.refused) == 3
