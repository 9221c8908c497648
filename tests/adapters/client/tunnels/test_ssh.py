"""Tunnels through a real sshd, which resolves names that this machine cannot."""

import asyncio
import os
import socket
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.connections.connection import Connection, ConnectionOpener
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError
from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AllAddressesFailedError,
    ConfigError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    FailureKind,
)
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.zookeeper.connection import port_check
from tests.adapters.client.connections.stub import METADATA, Stub, running
from tests.adapters.client.tunnels.route_helpers import REQUEST, children
from tests.support.network import sshd
from tests.support.network.non_kafka_servers import closed_port
from tests.support.network.sshd import NAMES, Sshd
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import Terminal


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Sshd]:
    if (reason := sshd.skip_reason()) is not None:
        pytest.skip(reason)
    # A failed login must be noticed because ssh exits, not because this timeout runs out.
    monkeypatch.setattr("ktui.adapters.client.tunnels.ssh._LOGIN_TIMEOUT_S", 2 * PROCESS_PATIENCE_S)
    with Sshd(tmp_path) as running:
        monkeypatch.setenv("PATH", running.path)
        yield running


def connector(server: Sshd) -> ConnectionOpener:
    return ConnectionOpener(Security(via=parse_via(server.via)))


async def refusal(connector: ConnectionOpener, address: Address) -> str:
    with pytest.raises(ConnectError) as caught:
        await connector.open(address, timeout_s=PROCESS_PATIENCE_S)
    assert caught.value.step is ConnectStep.CONNECT
    return caught.value.reason


async def reconnected(connector: ConnectionOpener, address: Address) -> Connection:
    until = time.monotonic() + PROCESS_PATIENCE_S
    while True:
        try:
            return await connector.open(address, timeout_s=20)
        except ConnectError:
            assert time.monotonic() < until
            await asyncio.sleep(0.1)


@pytest.mark.slow
async def test_all_connections_share_one_ssh_session(server: Sshd, tmp_path: Path) -> None:
    """The user's ControlMaster settings are ignored, and names resolve at the far end."""
    stub = Stub(responses={METADATA: b"\0answer" * 100_000})
    there = connector(server)
    async with running(stub):
        broker = Address(NAMES[0], stub.address.port)
        opened = await asyncio.gather(*(there.open(broker, timeout_s=PROCESS_PATIENCE_S) for _ in range(5)))
        assert await opened[4].exchange(REQUEST) == (b"\0answer" * 100_000)[1:]
        assert (tmp_path / "log").read_text().count("Accepted publickey") == 1
        assert len(children(f"{tmp_path}/ssh_config")) == 1
        for connection in opened:
            connection.abort()
    assert "m-" not in str(await asyncio.to_thread(os.listdir, tmp_path))


@pytest.mark.slow
async def test_each_ssh_destination_gets_its_own_session(server: Sshd, tmp_path: Path) -> None:
    stub = Stub(responses={METADATA: b"\0answer"})
    async with running(stub):
        for via in (server.via, server.via.replace("ssh:", "ssh://")):
            there = ConnectionOpener(Security(via=parse_via(via)))
            connection = await there.open(Address(NAMES[0], stub.address.port), timeout_s=PROCESS_PATIENCE_S)
            assert await connection.exchange(REQUEST) == b"answer"
            connection.abort()
    assert len(children(f"{tmp_path}/ssh_config")) == 2


@pytest.mark.slow
async def test_pending_request_fails_when_the_broker_closes_a_connection_tunneled_through_ssh(
    server: Sshd,
) -> None:
    """The close is detected even while a response is pending."""
    request_seen = asyncio.Event()
    stub = Stub(responses={METADATA: lambda request: request_seen.set()})
    there = connector(server)
    async with running(stub):
        connection = await there.open(Address(NAMES[0], stub.address.port), timeout_s=PROCESS_PATIENCE_S)
        waiting = asyncio.create_task(connection.exchange(REQUEST))
        await request_seen.wait()
        stub.cut()
        with pytest.raises(ConnectionLostError, match="closed before the response"):
            await waiting


@pytest.mark.slow
@pytest.mark.extended(only=["2"])
@pytest.mark.parametrize("linger_s", ["", "2"])
async def test_the_tunnel_reconnects_after_an_ssh_server_outage(
    server: Sshd, linger_s: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Tunnelled connections close before the ssh process exits, long before on a busy machine."""
    monkeypatch.setenv("LINGER_S", linger_s)
    stub = Stub(responses={METADATA: b"\0answer"})
    there = connector(server)
    async with running(stub):
        broker = Address(NAMES[0], stub.address.port)
        connection = await there.open(broker, timeout_s=PROCESS_PATIENCE_S)
        server.end()
        for _ in range(2):
            with pytest.raises(ConnectionLostError, match=r"the SSH connection to 127\.0\.0\.1 was lost"):
                await connection.exchange(REQUEST)
        assert (
            await refusal(there, broker) == "cannot open an SSH connection to 127.0.0.1: Connection refused"
        )
        server.start()
        connection = await reconnected(there, broker)
        assert await connection.exchange(REQUEST) == b"answer"
        connection.abort()


@pytest.mark.slow
async def test_connection_error_mentions_an_unreachable_ssh_host_only_once(server: Sshd) -> None:
    """The error is not repeated for each broker, even during the backoff."""
    server.end()
    pool = BrokerPool([Address(name, 9092) for name in NAMES], Security(via=parse_via(server.via)))
    for _ in range(3):
        with pytest.raises(AllAddressesFailedError) as caught:
            await pool.bootstrap_link(Lane.READ, timeout_s=PROCESS_PATIENCE_S).versions()
        message = (
            "cannot connect to any address: cannot open an SSH connection to 127.0.0.1: Connection refused"
        )
        assert str(caught.value) == message
    await pool.close()


@pytest.mark.slow
async def test_connection_error_names_the_address_that_the_ssh_host_cannot_reach(server: Sshd) -> None:
    there = connector(server)
    reason = await refusal(there, Address("nowhere.invalid", 9092))
    assert reason.startswith("127.0.0.1 cannot reach nowhere.invalid:9092: ")
    assert "not known" in reason
    assert (await refusal(there, Address(NAMES[0], 1))).endswith("Connection refused")
    message = rf"127\.0\.0\.1 cannot reach {NAMES[0]}:1: Connection refused"
    with pytest.raises(HttpError, match=message):  # a schema registry, for example
        await asyncio.to_thread(
            HttpClient(WebAddress(f"http://{NAMES[0]}:1"), PROCESS_PATIENCE_S, parse_via(server.via)).request,
            "/",
        )


@pytest.mark.slow
def test_port_check_through_ssh_notices_a_refusal(server: Sshd, monkeypatch: pytest.MonkeyPatch) -> None:
    tunnel = parse_via(server.via)
    monkeypatch.setattr(port_check, "_RELAY_WAIT_S", 0.1)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port_check.check_port(Address(*listener.getsockname()), tunnel)
    monkeypatch.setattr(port_check, "_RELAY_WAIT_S", PROCESS_PATIENCE_S)
    host, _, port = closed_port().partition(":")
    with pytest.raises(TunnelError) as caught:
        port_check.check_port(Address(host, int(port)), tunnel)
    assert caught.value.kind is FailureKind.REFUSED


@pytest.mark.slow
async def test_ssh_prompts_on_the_terminal_for_the_passphrase_of_an_encrypted_key(server: Sshd) -> None:
    server.lock_key("open sesame")
    await connect_with_terminal_prompt(server, "Enter passphrase for key", "open sesame")


@pytest.mark.slow
async def test_ssh_prompts_to_confirm_a_new_host_key(server: Sshd, tmp_path: Path) -> None:
    (tmp_path / "known_hosts").write_text("")
    await connect_with_terminal_prompt(server, "Are you sure you want to continue connecting", "yes")


async def connect_with_terminal_prompt(server: Sshd, prompt: str, reply: str) -> None:
    """Answer a single prompt, then connect through the tunnel to the SSH server itself."""
    script = f"""
from ktui.adapters.common.addresses import Address
from ktui.adapters.client.tunnels.parse import parse_via
route = parse_via({server.via!r})
route.log_in()
route.log_in()
address = Address("{server.address.partition(":")[0]}", {server.address.rpartition(":")[2]})
with route.open(address, {PROCESS_PATIENCE_S}) as sock:
    print(sock.recv(7).decode())
"""
    with Terminal([sys.executable, "-c", script], env={"SSH_AUTH_SOCK": None}) as terminal:
        await asyncio.to_thread(terminal.wait_for, prompt)
        terminal.press(reply, "enter")
        await asyncio.to_thread(terminal.wait_for, "SSH-2.0")


@pytest.mark.extended
async def test_ssh_askpass_supplies_the_passphrase_without_a_terminal(
    server: Sshd, monkeypatch: pytest.MonkeyPatch
) -> None:
    server.lock_key("open sesame")
    monkeypatch.delenv("SSH_AUTH_SOCK", raising=False)
    stub = Stub()
    there = connector(server)
    async with running(stub):
        broker = Address(NAMES[0], stub.address.port)
        assert "Permission denied" in await refusal(there, broker)
        monkeypatch.setenv("SSH_ASKPASS", server.askpass_program("open sesame"))
        there.retry_now()
        (await reconnected(there, broker)).abort()


@pytest.mark.extended
async def test_second_connection_attempt_succeeds_after_the_first_timed_out_on_a_slow_ssh_login(
    server: Sshd, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SLOW_S", "1")
    stub = Stub()
    there = connector(server)
    async with running(stub):
        broker = Address(NAMES[0], stub.address.port)
        with pytest.raises(ConnectError) as caught:
            await there.open(broker, timeout_s=0.5)
        assert str(caught.value) == f"no response through {server.via} within 0.5 s"
        (await there.open(broker, timeout_s=PROCESS_PATIENCE_S)).abort()


@pytest.mark.slow
async def test_a_dead_jump_host_is_named_in_the_error(server: Sshd, tmp_path: Path) -> None:
    dead = closed_port()
    with (tmp_path / "ssh_config").open("a") as config:
        config.write(f"Host beyond\nHostName 127.0.0.1\nProxyJump {dead}\n")
    there = ConnectionOpener(Security(via=parse_via("ssh:beyond")))
    message = (
        f"cannot open an SSH connection to beyond: connect to host 127.0.0.1 port {dead.partition(':')[2]}: "
        "Connection refused"
    )
    assert await refusal(there, Address(NAMES[0], 9092)) == message


@pytest.mark.slow
async def test_connection_error_says_permission_denied_if_the_ssh_key_is_rejected(
    server: Sshd, tmp_path: Path
) -> None:
    (tmp_path / "user.pub").write_text("")
    assert "Permission denied (publickey" in await refusal(connector(server), Address(NAMES[0], 9092))


@pytest.mark.slow
async def test_connection_error_says_verification_failed_if_the_ssh_host_key_is_unknown(
    server: Sshd, tmp_path: Path
) -> None:
    (tmp_path / "known_hosts").write_text("")
    assert "Host key verification failed" in await refusal(connector(server), Address(NAMES[0], 9092))


async def test_a_missing_ssh_executable_is_reported(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", os.fspath(tmp_path))
    there = ConnectionOpener(Security(via=parse_via("ssh:nobody")))
    assert "ssh cannot be started: No such file" in await refusal(there, Address("a", 1))


@pytest.mark.parametrize(
    "text", ["ssh:", "ssh:-oProxyCommand=id", "ssh:-l@h", "ssh:a b", "ssh:h:port", "ssh:h/x"]
)
def test_an_invalid_ssh_destination_is_rejected(text: str) -> None:
    with pytest.raises(ConfigError, match="expected ssh:HOST, ssh:USER@HOST"):
        parse_via(text)


def test_every_valid_form_of_ssh_destination_is_accepted() -> None:
    for text in (
        "ssh:bastion",
        "ssh:ops@bastion.example.org:2222",
        "ssh:a@b@h",
        "ssh:ops@[::1]:22",
        "ssh://h:1",
    ):
        assert parse_via(text).label == text
    assert parse_via("ssh:same") is parse_via("ssh:same")
