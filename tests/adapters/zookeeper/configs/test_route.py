"""How a route to ZooKeeper enters and leaves each state, over several runs."""

import asyncio
import socket
import time
from unittest.mock import Mock

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking.persistence import has_persistent_state
from ktui.adapters.client.connections.blocking.policy import (
    Purpose,
    Reach,
    Role,
    sending_as,
)
from ktui.adapters.client.connections.blocking.slots import ClusterSlots, UnansweredRequest
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.zookeeper.configs import access, reader, route
from ktui.adapters.zookeeper.configs.stored import StoredDocument
from ktui.adapters.zookeeper.connection import srvr as srvr_module
from ktui.adapters.zookeeper.source import ZooKeeperSource
from ktui.tui.cli.doctor.ensemble import discovered_ensemble_lines
from tests.adapters.client.connections.blocking.guard_helpers import CLUSTER_ID
from tests.adapters.zookeeper.configs.lab import (
    FROM_BROKER,
    FROM_ZNODES,
    WITHHELD,
    inject,
    min_isr,
)
from tests.adapters.zookeeper.server import FakeServer
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.team import age_files


class Relay(Tunnel):
    def _open(self, address, timeout_s):
        return socket.create_connection((address.host, address.port), 0.2)


@pytest.fixture
def status(lab, tmp_path):
    """Return a function that runs a scheduled `status` some hours later."""
    has_persistent_state()
    age_files(tmp_path, hours=24)

    async def run(hours=0.0, **options):
        age_files(tmp_path, hours=hours)
        return await lab.run(Role.STATUS, **options)

    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("history", "fault"),
    [("readable", "refused"), ("readable", "firewall"), ("0.5.0", "firewall")],
)
async def test_retry_ends_the_wait_but_time_does_not(lab, status, history, fault, monkeypatch):
    if history == "readable":
        await status()
    elif history == "0.5.0":
        StoredDocument(CLUSTER_ID, "reach").save(readable=True)
    inject(fault, lab, monkeypatch)

    assert [await status(hours) for hours in (48, 13, 10_000)] == [WITHHELD] * 3
    assert lab.blocking_requests == 0
    assert "no longer assumes" in await lab.doctor(retry=True)
    assert [await status(), await status()] == [FROM_BROKER] * 2


@pytest.mark.slow
async def test_port_that_has_always_refused_is_tried_after_twelve_hours(lab, status, monkeypatch):
    inject("refused", lab, monkeypatch)
    assert [await status(hours) for hours in (0, 11, 2, 0)] == [WITHHELD, WITHHELD, FROM_BROKER, FROM_BROKER]


@pytest.mark.slow
async def test_retry_ends_the_wait_for_a_port_that_has_always_refused(lab, status, monkeypatch):
    inject("refused", lab, monkeypatch)
    assert await status() == WITHHELD
    assert "no longer assumes" in await lab.doctor(retry=True)
    assert await status() == FROM_BROKER


@pytest.mark.slow
async def test_trial_that_proves_nothing_restarts_the_wait(lab, status, monkeypatch):
    inject("refused", lab, monkeypatch)
    lab.topic_configs = {}
    assert [await status(hours) for hours in (0, 13, 11, 2)] == [WITHHELD, "denied", WITHHELD, "denied"]


@pytest.mark.slow
async def test_no_broker_is_tried_while_another_has_an_unanswered_request(lab, status, monkeypatch):
    inject("refused", lab, monkeypatch)
    await status()
    slot = ClusterSlots(CLUSTER_ID).for_broker(2)
    assert slot.lock.try_acquire()
    slot.write(UnansweredRequest(time.time(), time.time()))
    slot.lock.release()
    assert [await status(13), await status(13)] == [WITHHELD] * 2
    assert lab.blocking_requests == 0


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["hung", "no quorum"])
async def test_evident_outage_never_expires(lab, status, fault, monkeypatch):
    inject(fault, lab, monkeypatch)
    assert [await status(), await status(24)] == [WITHHELD] * 2
    inject("refused", lab, monkeypatch)
    assert await status() == WITHHELD


@pytest.mark.slow
async def test_advice_for_a_hang_ends_the_wait(lab, status, monkeypatch):
    inject("hung", lab, monkeypatch)
    assert (await lab.doctor()).endswith("doctor --retry-zookeeper")
    await lab.doctor(retry=True)
    assert await status() == FROM_BROKER


async def test_lack_of_access_saved_by_0_5_0_still_applies(lab, status, monkeypatch):
    StoredDocument(CLUSTER_ID, "reach").save(readable=False)
    inject("refused", lab, monkeypatch)
    assert await status() == FROM_BROKER


@pytest.mark.slow
async def test_readable_route_says_nothing_about_another(lab, status, monkeypatch):
    assert await status(via=Relay("jump")) == FROM_ZNODES
    inject("firewall", lab, monkeypatch)
    assert [await status(), await status(via=Relay("jump"))] == [FROM_BROKER, WITHHELD]


@pytest.mark.slow
async def test_silent_tunnel_that_never_worked_means_no_access(lab, status, monkeypatch):
    inject("hung", lab, monkeypatch)
    assert [await status(), await status(via=Relay("jump"))] == [WITHHELD, FROM_BROKER]


@pytest.mark.slow
async def test_config_get_ends_the_wait_for_an_ensemble_that_was_never_reached(lab, status, monkeypatch):
    inject("refused", lab, monkeypatch)
    assert await status() == WITHHELD
    async with lab.process(Role.COMMAND) as lookup:
        await KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S).topic_configs("orders")
    assert await status() == FROM_BROKER


async def test_error_from_a_broker_does_not_end_the_wait(lab, status, monkeypatch):
    inject("refused", lab, monkeypatch)
    lab.topic_configs = {}
    assert [await lab.run(Role.COMMAND), await status()] == ["denied", WITHHELD]


@pytest.mark.slow
async def test_sasl_is_tried_once_in_ten_minutes_on_all_routes(lab, status, monkeypatch):
    async def diagnose(**options):
        async with lab.process(Role.COMMAND, **options) as lookup:
            assert "requires SASL" in (await discovered_ensemble_lines(lookup.pool, lookup.target))[0]

    inject("sasl", lab, monkeypatch)
    await asyncio.gather(diagnose(), diagnose(), diagnose(via=Relay("jump")))
    assert await status(0.15) == FROM_BROKER
    await diagnose()
    assert lab.zookeeper.rejections == 1
    await status(0.02)
    await diagnose()
    assert lab.zookeeper.rejections == 2


@pytest.mark.slow
@pytest.mark.real_time
async def test_given_ensemble_that_requires_sasl_is_not_retried_as_an_outage(lab, monkeypatch):
    inject("sasl", lab, monkeypatch)
    monkeypatch.setattr("ktui.adapters.zookeeper.source.RETRY_INTERVAL_S", 0)
    source = ZooKeeperSource(lab.zookeeper.ensemble)
    running = asyncio.create_task(source.run(lambda events: None))
    async with asyncio.timeout(PROCESS_PATIENCE_S):
        while "requires SASL" not in (source.last_error() or ""):  # noqa: ASYNC110
            await asyncio.sleep(0.01)
    await asyncio.wait([running], timeout=0.5)
    running.cancel()
    await asyncio.wait([running])
    assert lab.zookeeper.rejections == 1


@pytest.mark.slow
async def test_rejected_session_ends_the_wait(lab, status, monkeypatch):
    await status()
    with monkeypatch.context() as outage:
        inject("refused", lab, outage)
        assert await status() == WITHHELD
    inject("sasl", lab, monkeypatch)
    assert await status() == FROM_BROKER


@pytest.mark.slow
@pytest.mark.real_time
async def test_route_without_access_is_not_waited_for_and_can_become_readable(lab, status, monkeypatch):
    with monkeypatch.context() as firewall:
        inject("firewall", lab, firewall)
        await status()
        firewall.setattr(access, "find_server", lambda *_: asyncio.Event().wait())
        assert await asyncio.wait_for(status(), PROCESS_PATIENCE_S) == FROM_BROKER
    async with asyncio.timeout(PROCESS_PATIENCE_S):
        while (result := await status()) != FROM_ZNODES:
            assert result == FROM_BROKER


@pytest.mark.slow
@pytest.mark.parametrize("rejection", ["sasl", "tls only"])
async def test_refusal_after_a_rejection_is_an_outage_until_the_next_connection(
    lab, status, rejection, monkeypatch
):
    inject(rejection, lab, monkeypatch)
    assert await status() == FROM_BROKER
    with monkeypatch.context() as outage:
        inject("refused", lab, outage)
        for role in (Role.STATUS, Role.COMMAND, Role.WATCH):
            assert await lab.run(role) == WITHHELD
        assert await lab.request() == WITHHELD
        async with lab.process(Role.COMMAND) as lookup:
            assert "now seems down" in (await discovered_ensemble_lines(lookup.pool, lookup.target))[0]
    assert lab.blocking_requests == 1
    assert await status() == FROM_BROKER


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["hung", "no quorum"])
async def test_ensemble_that_requires_sasl_is_checked_before_a_broker_is_asked(
    lab, status, fault, monkeypatch
):
    inject("sasl", lab, monkeypatch)
    await status()
    inject(fault, lab, monkeypatch)
    assert await status() == WITHHELD


@pytest.mark.slow
@pytest.mark.parametrize("has_old_flag", [False, True])
@pytest.mark.parametrize("fault", ["refused", "firewall"])
async def test_tls_port_that_was_never_reached_is_no_outage(lab, status, fault, has_old_flag, monkeypatch):
    if has_old_flag:
        StoredDocument(CLUSTER_ID, "reach").save(readable=True)
    inject("tls only", lab, monkeypatch)
    inject(fault, lab, monkeypatch)
    assert [await status(), await status()] == [FROM_BROKER] * 2


@pytest.mark.slow
async def test_healthy_tls_ensemble_gets_one_port_check_per_run(lab, status, monkeypatch):
    inject("tls only", lab, monkeypatch)
    lab.configs["zookeeper.connect"] += f",localhost:{lab.zookeeper.ensemble.addresses[0].port}"
    monkeypatch.setattr(lab.zookeeper, "_srvr", srvr := Mock(return_value=b""))
    monkeypatch.setattr(srvr_module, "check_port", check_port := Mock(wraps=srvr_module.check_port))
    for runs in (1, 2):
        async with lab.process(Role.STATUS) as lookup:
            assert [await min_isr(lookup) for _ in range(3)] == [FROM_BROKER] * 3
        assert check_port.call_count == runs
    assert (srvr.call_count, lab.zookeeper.opcodes) == (0, [])


@pytest.mark.parametrize("role", [Role.WATCH, Role.STATUS, Role.COMMAND, Role.CONSOLE])
async def test_running_process_checks_a_tls_ensemble_before_each_read(lab, status, role, monkeypatch):
    inject("tls only", lab, monkeypatch)
    monkeypatch.setattr(access, "_FRESH_S", 0)
    with sending_as(Purpose.REQUESTED):
        async with lab.process(role) as lookup:
            assert await min_isr(lookup) == FROM_BROKER
            inject("refused", lab, monkeypatch)
            assert await min_isr(lookup) == WITHHELD
    assert lab.blocking_requests == 1


async def lose_ensemble(lab, lookup, monkeypatch):
    """End the session of a running process, and make the lab's own server refuse connections."""
    dial = srvr_module.dial
    old_port = lab.zookeeper.ensemble.addresses[0].port

    def refuse_old_port(sockaddr, *args, **options):
        if sockaddr[1] == old_port:
            raise ConnectionRefusedError
        return dial(sockaddr, *args, **options)

    assert await min_isr(lookup) == FROM_ZNODES
    monkeypatch.setattr(srvr_module, "dial", refuse_old_port)
    discovered = lookup.pool.config_reader().discovered
    await discovered.discard(discovered._session)
    assert await min_isr(lookup) == WITHHELD


@pytest.mark.slow
@pytest.mark.parametrize(("change", "expected"), [("address", FROM_ZNODES), ("tls", FROM_BROKER)])
async def test_running_watch_follows_an_ensemble_that_has_moved(lab, change, expected, monkeypatch):
    async with FakeServer(lab.zookeeper.tree) as new, lab.process(Role.WATCH) as watch:
        await lose_ensemble(lab, watch, monkeypatch)
        if change == "tls":
            inject("tls only", lab, monkeypatch)
        else:
            lab.configs["zookeeper.connect"] = str(new.ensemble)
        monkeypatch.setattr(reader, "_REDISCOVERY_S", 0)
        assert await min_isr(watch) == expected
        assert not watch.pool.config_reader().suspects_outage
    assert lab.blocking_requests == (expected == FROM_BROKER)


@pytest.mark.slow
@pytest.mark.parametrize("address", ["localhost:{port}", ""], ids=["alias", "invalid"])
async def test_address_that_does_not_respond_does_not_end_an_outage(lab, address, monkeypatch):
    async with FakeServer(lab.zookeeper.tree) as new, lab.process(Role.WATCH) as watch:
        await lose_ensemble(lab, watch, monkeypatch)
        lab.configs["zookeeper.connect"] = address.format(port=lab.zookeeper.ensemble.addresses[0].port)
        monkeypatch.setattr(reader, "_REDISCOVERY_S", 0)
        assert await min_isr(watch) == WITHHELD
        assert watch.pool.config_reader().suspects_outage
        lab.configs["zookeeper.connect"] = str(new.ensemble)
        assert await min_isr(watch) == FROM_ZNODES
    assert lab.blocking_requests == 0


async def test_open_tls_port_does_not_end_a_lost_quorum(lab, monkeypatch):
    inject("no quorum", lab, monkeypatch)
    async with lab.process(Role.WATCH) as watch:
        assert await min_isr(watch) == WITHHELD
        inject("tls only", lab, monkeypatch)
        monkeypatch.setattr(reader, "_REDISCOVERY_S", 0)
        assert await min_isr(watch) == WITHHELD
    assert lab.blocking_requests == 0


async def test_same_servers_in_another_order_do_not_end_an_outage(lab, monkeypatch):
    servers = [str(lab.zookeeper.ensemble), f"localhost:{lab.zookeeper.ensemble.addresses[0].port}"]
    lab.configs["zookeeper.connect"] = ",".join(servers)
    async with lab.process(Role.WATCH) as watch:
        await lose_ensemble(lab, watch, monkeypatch)
        lab.configs["zookeeper.connect"] = ",".join(reversed(servers))
        monkeypatch.setattr(reader, "_REDISCOVERY_S", 0)
        assert await min_isr(watch) == WITHHELD
    assert lab.blocking_requests == 0


@pytest.mark.slow
async def test_sasl_is_tried_once_in_ten_minutes_without_a_state_directory(lab, tmp_path, monkeypatch):
    (tmp_path / "file").touch()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "file"))
    inject("sasl", lab, monkeypatch)
    monkeypatch.setattr(access, "_FRESH_S", 0)
    async with lab.process(Role.WATCH) as watch:
        assert [await min_isr(watch) for _ in range(2)] == [FROM_BROKER] * 2
        assert lab.zookeeper.rejections == 1
        monkeypatch.setattr(route, "NO_ACCESS_RETRY_S", 0)
        await min_isr(watch)
        assert lab.zookeeper.rejections > 1


async def test_first_read_after_the_quorum_has_returned_is_sent(lab, monkeypatch):
    async with lab.process(Role.COMMAND) as lookup:
        with monkeypatch.context() as outage:
            inject("no quorum", lab, outage)
            assert await min_isr(lookup) == WITHHELD
        monkeypatch.setitem(access._RETRY_S, Reach.DOWN, 0)
        await KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S).topic_configs("orders")
    assert lab.blocking_requests == 1
