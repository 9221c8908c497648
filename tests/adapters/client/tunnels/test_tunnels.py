"""Each kind of tunnel to a broker: the traffic that it carries, and its error messages."""

import asyncio
import os
import signal
import subprocess
import sys
import textwrap
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import psutil
import pytest

from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.connections import socket_opener
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError
from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, ConnectError, ConnectionLostError, ConnectStep
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.rates.sampling.broker_counters import MetricsEndpoint
from tests.adapters.client.connections.stub import METADATA, Stub, running
from tests.adapters.client.connections.tls_stubs import TRUST, server
from tests.adapters.client.tunnels.route_helpers import REQUEST, children
from tests.adapters.rates.sample_metrics import STRIMZI
from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.network.non_kafka_servers import black_hole, closed_port, web_server
from tests.support.network.proxies import RELAY, HttpConnect, Socks
from tests.support.patience import PROCESS_PATIENCE_S

LOGIN = "ann:hunter%202@"


@pytest.fixture(params=["socks5", "http", "command"])
def via(request: pytest.FixtureRequest) -> Iterator[str]:
    """Yield a `--via` value for each kind of tunnel."""
    if request.param == "command":
        yield RELAY
        return
    with (Socks if request.param == "socks5" else HttpConnect)() as proxy:
        yield f"{request.param}://{proxy.address}"


def wait_until(holds: Callable[[], object]) -> None:
    until = time.monotonic() + PROCESS_PATIENCE_S
    while not holds():
        assert time.monotonic() < until
        time.sleep(0.02)


async def refusal(via: str, address: Address, timeout_s: float = 20) -> ConnectError:
    with pytest.raises(ConnectError) as caught:
        await ConnectionOpener(Security(via=parse_via(via))).open(address, timeout_s=timeout_s)
    return caught.value


@pytest.mark.slow
async def test_a_broker_name_is_resolved_at_the_far_end_of_the_tunnel(via: str) -> None:
    stub = Stub(responses={METADATA: b"\0answer" * 100_000})
    async with running(stub):
        broker = Address("kafka-1.invalid", stub.address.port)
        connection = await ConnectionOpener(Security(via=parse_via(via))).open(
            broker, timeout_s=PROCESS_PATIENCE_S
        )
        assert await connection.exchange(REQUEST) == (b"\0answer" * 100_000)[1:]
        stub.cut()
        with pytest.raises(ConnectionLostError):
            await connection.exchange(REQUEST)
        connection.abort()


@pytest.mark.slow
async def test_tls_through_a_tunnel_verifies_the_broker_hostname(via: str) -> None:
    stub = Stub(tls=server(), responses={METADATA: b"\0answer"})
    security = Security(via=parse_via(via))
    tls = parse_security(f"security.protocol=SSL\n{TRUST}", "client.properties")
    connector = ConnectionOpener(Security(tls.protocol, tls=tls.tls, via=security.via))
    async with running(stub):
        connection = await connector.open(
            Address("localhost", stub.address.port), timeout_s=PROCESS_PATIENCE_S
        )
        assert await connection.exchange(REQUEST) == b"answer"
        connection.abort()
        with pytest.raises(ConnectError, match="certificate was rejected: hostname mismatch") as caught:
            await connector.open(Address("kafka-1.invalid", stub.address.port), timeout_s=PROCESS_PATIENCE_S)
        assert caught.value.step is ConnectStep.TLS


async def test_error_names_the_proxy_and_the_broker_if_the_proxy_cannot_reach_the_broker(via: str) -> None:
    port = int(closed_port().rpartition(":")[2])
    failure = await refusal(via, Address("kafka-1.invalid", port))
    assert failure.step is ConnectStep.CONNECT
    if via == RELAY:
        assert "exited with status 1: relay: kafka-1.invalid: Connection refused" in failure.reason
    else:
        where = via.partition("://")[2]
        assert failure.reason.startswith(f"the proxy {where} cannot reach kafka-1.invalid:{port}: ")


@pytest.mark.parametrize(
    "host", ["-oProxyCommand=id", "a b", "a;id", "$(id)", "a\r\nX: y", "fe80::1%a b", "", "a" * 300]
)
async def test_tunnel_rejects_a_broker_host_name_that_could_inject_a_command(
    host: str, via: str, tmp_path: Path
) -> None:
    marker = tmp_path / "told"
    command = f"touch {marker} {{host}} {{port}}"
    for way in (command, via):
        assert "is not a valid host name" in (await refusal(way, Address(host, 9092))).reason
    assert not marker.exists()


@pytest.mark.parametrize("proxy", [Socks, HttpConnect])
async def test_proxy_credentials_are_sent_and_never_displayed(proxy: type[Socks | HttpConnect]) -> None:
    scheme = "socks5" if proxy is Socks else "http"
    stub = Stub()
    async with running(stub):
        with proxy(wants_login=True) as there:
            broker = Address("b.invalid", stub.address.port)
            route = parse_via(f"{scheme}://{LOGIN}{there.address}")
            (await ConnectionOpener(Security(via=route)).open(broker, timeout_s=PROCESS_PATIENCE_S)).abort()
            assert there.received == [("b.invalid", stub.address.port)]
            assert "hunter" not in f"{route!r} {route.label} {route.written} {Security(via=route)!r}"
            rejected = await refusal(f"{scheme}://ann:hunter3@{there.address}", broker)
            assert "rejected the username and password" in rejected.reason
            assert "hunter3" not in str(rejected)
            assert (
                "requires a username and password"
                in (await refusal(f"{scheme}://{there.address}", broker)).reason
            )


@pytest.mark.slow
@pytest.mark.parametrize("scheme", ["socks5", "http"])
async def test_error_explains_why_the_connection_to_the_proxy_failed(
    scheme: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    broker = Address("b.invalid", 9092)
    assert ": connection refused" in (await refusal(f"{scheme}://{closed_port()}", broker)).reason
    with black_hole() as silent, monkeypatch.context() as patch:
        # The proxy's share of the timeout must expire well before the whole, even on a busy machine.
        patch.setattr(socket_opener, "_TUNNEL_TIMEOUT_SHARE", 0.025)
        assert "did not respond" in (await refusal(f"{scheme}://{silent.address}", broker)).reason
    with web_server() as web:
        reason = (await refusal(f"{scheme}://{web.address}", broker)).reason
        assert "is not a SOCKS5 proxy" in reason or "HTTP 400 Bad Request" in reason


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("ssh", "expected ssh:HOST, socks5"),
        ("nc host port", "that contains {host} and {port}"),
        ("{host} {port}", "that contains {host} and {port}"),
        ("nc '{host} {port}", "no closing quotation in the command"),
        ("ftp://h:1", "ftp:// is not supported"),
        ("socks5://", "expected socks5://HOST:PORT"),
        ("socks5://ann:hunter2@h:99999", "expected socks5://HOST:PORT"),
        ("http://h:1/path", "expected http://HOST:PORT"),
    ],
)
def test_error_for_an_invalid_via_option_gives_the_reason_and_hides_the_password(
    text: str, reason: str
) -> None:
    with pytest.raises(ConfigError) as caught:
        parse_via(text)
    assert reason in str(caught.value)
    assert "hunter2" not in str(caught.value)


@pytest.mark.slow
async def test_tunnel_command_and_its_children_are_killed_when_the_connection_closes(tmp_path: Path) -> None:
    """This includes a command that ignores SIGTERM, and its child processes."""
    stays = tmp_path / "stays.py"
    stays.write_text(
        "import signal, subprocess, sys, time\n"
        "signal.signal(signal.SIGTERM, signal.SIG_IGN)\n"
        "subprocess.Popen(['sleep', '1000.25'])\n"
        "time.sleep(1000)\n"
    )
    route = parse_via(f"{sys.executable} {stays} {{host}} {{port}}")
    sock = await asyncio.to_thread(route.open, Address("a", 1), 5)
    await asyncio.to_thread(wait_until, lambda: children("sleep 1000.25"))
    sock.close()
    await asyncio.to_thread(wait_until, lambda: not children("stays.py") and not children("sleep 1000.25"))


@pytest.mark.slow
def test_no_tunnel_process_outlives_a_killed_ktui(tmp_path: Path) -> None:
    script = textwrap.dedent("""
        import sys, time
        from ktui.adapters.common.addresses import Address
        from ktui.adapters.client.tunnels.watchdog import ProcessWatchdog
        from ktui.adapters.client.tunnels.parse import parse_via
        route = parse_via("sh -c 'trap : HUP; sleep 1000.75 & echo $!; wait' {host} {port}")
        sockets = [route.open(Address("a", 1), 5) for _ in range(2)]
        print(*(sock.recv(20).decode().strip() for sock in sockets), ProcessWatchdog.instance().directory, flush=True)
        time.sleep(1000)
    """)
    with subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        *pids, directory = process.stdout.readline().split()
        assert all(psutil.pid_exists(int(pid)) for pid in pids)
        assert Path(directory).is_dir()
        assert Path(directory).stat().st_mode & 0o77 == 0
        os.kill(process.pid, signal.SIGKILL)
    wait_until(lambda: not any(map(psutil.pid_exists, map(int, pids))) and not Path(directory).exists())


class Counters(QuietHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(STRIMZI.encode())


@pytest.mark.slow
async def test_metrics_requests_go_through_the_tunnel_even_if_http_proxy_is_set(
    via: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Proxies from the environment are ignored."""
    monkeypatch.setenv("http_proxy", f"http://{closed_port()}")
    with HttpServer(Counters) as web:
        url = f"http://b1.invalid:{web.port}/metrics"
        assert (await MetricsEndpoint(url, parse_via(via)).fetch()).handler_idle == 0.97


@pytest.mark.slow
async def test_https_through_a_tunnel_verifies_the_server_hostname(
    via: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", TRUST.rpartition("=")[2].strip())

    def get(host: str) -> bytes:
        return HttpClient(
            WebAddress(f"https://{host}:{web.port}"), PROCESS_PATIENCE_S, parse_via(via)
        ).request("/")

    with HttpServer(Counters, server()) as web:
        assert await asyncio.to_thread(get, "localhost")
        with pytest.raises(HttpError, match="certificate is for another host"):
            await asyncio.to_thread(get, "b1.invalid")


async def test_address_override_for_host_and_port_wins_over_an_override_for_the_host_alone() -> None:
    """Overrides serve existing port forwards."""
    one = Stub(responses={METADATA: b"\0one"})
    other = Stub(responses={METADATA: b"\0other"})
    async with running(one, other):
        places = {
            "k.invalid": ("127.0.0.1", one.address.port),
            "k.invalid:2": ("127.0.0.1", other.address.port),
        }
        connector = ConnectionOpener(Security(places=places))
        for port, response in ((1, b"one"), (2, b"other")):
            connection = await connector.open(Address("k.invalid", port), timeout_s=PROCESS_PATIENCE_S)
            assert await connection.exchange(REQUEST) == response
            connection.abort()


def test_tunnel_error_names_the_command_if_its_executable_is_missing() -> None:
    with pytest.raises(TunnelError, match="nothing-here cannot be started: No such file"):
        parse_via("nothing-here {host} {port}").open(Address("a", 1), 1)
