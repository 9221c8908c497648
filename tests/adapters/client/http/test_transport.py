"""Limits, outcomes, tunnels, the environment's proxies and the default TLS context."""

import logging
import os
import socket
import ssl
import subprocess
import sys
import time
from urllib.parse import quote

import pytest

from ktui.adapters.client.http import connections, transport
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError, Outcome, ResponseTooLargeError
from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.web_address import WebAddress
from tests.adapters.client.http.http_stub import CERTIFICATES, server_tls, serving
from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.network.non_kafka_servers import closed_port
from tests.support.network.proxies import PASSWORD, USER, HttpConnect, Socks

pytestmark = pytest.mark.real_time
OK = b"HTTP/1.1 200 OK\r\n"


@pytest.fixture(autouse=True)
def _no_proxy_variables(monkeypatch):
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)


@pytest.fixture
def server():
    with serving() as running:
        yield running


def failure(client, path="/a", method=None):
    with pytest.raises(HttpError) as raised:
        client.request(path, method=method)
    return raised.value


def trickle(start):
    def write(stream):
        stream.write(start)
        for _ in range(200):
            stream.write(b"x")
            time.sleep(0.02)
        stream.write(b"\r\n\r\n")

    return write


class DroppingTunnel(Tunnel):
    """A tunnel whose far end has given up before the first byte is sent."""

    def _open(self, address, timeout_s):
        near, far = socket.socketpair()
        far.close()
        return near

    def disconnect_reason(self, address):
        return f"bastion cannot reach {address}"


def test_tunnel_that_closes_before_the_request_is_sent_gives_its_reason():
    error = failure(HttpClient(WebAddress("http://127.0.0.1:1"), 5, DroppingTunnel("bastion")))
    assert (str(error), error.outcome) == ("bastion cannot reach 127.0.0.1:1", Outcome.NOT_SENT)


def test_tunnel_that_closes_after_the_request_is_sent_gives_its_reason(server):
    class Direct(DroppingTunnel):
        def _open(self, address, timeout_s):
            return socket.create_connection((address.host, address.port))

    server.scripts["/a"] = lambda stream: None
    error = failure(HttpClient(server.address, 20, Direct("bastion")))
    assert (str(error), error.outcome) == (
        f"bastion cannot reach 127.0.0.1:{server.port}",
        Outcome.UNKNOWN,
    )


@pytest.mark.slow
@pytest.mark.parametrize("scheme", ["http", "https"])
@pytest.mark.parametrize(
    ("written", "status", "outcome"),
    [
        (b"HTTP/1.1 413 Large\r\nContent-Length: 0\r\n\r\n", 413, Outcome.REJECTED),
        (b"", None, Outcome.NOT_SENT),
    ],
    ids=["response", "none"],
)
def test_server_may_respond_and_close_before_it_reads_the_body(scheme, written, status, outcome):
    class Handler(QuietHandler):
        disable_nagle_algorithm = True  # The reset would discard a response that is still queued.

        def do_POST(self):
            self.wfile.write(written)

    trust = ssl.create_default_context(cafile=CERTIFICATES / "authority.pem")
    trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
    with HttpServer(Handler, server_tls() if scheme == "https" else None) as early:
        client = HttpClient(WebAddress(f"{scheme}://localhost:{early.port}"), 20, None, trust)
        with pytest.raises(HttpError) as raised:
            client.request("/a", bytes(32 << 20))
    assert (raised.value.status, raised.value.outcome) == (status, outcome)


def test_refused_connection_and_failed_handshake_send_nothing(server):
    error = failure(HttpClient(WebAddress(f"http://{closed_port()}"), 20))
    assert (str(error), error.outcome) == ("connection refused", Outcome.NOT_SENT)
    with serving(server_tls()) as untrusted:
        error = failure(HttpClient(WebAddress(f"https://localhost:{untrusted.port}"), 20))
    assert ("not trusted" in str(error), error.outcome) == (True, Outcome.NOT_SENT)


@pytest.mark.parametrize("method", ["PUT", "DELETE", "POST"])
@pytest.mark.parametrize(
    "written", [b"", OK + b"Content-Length: 9\r\n\r\n[", OK + b"Transfer-Encoding: chunked\r\n\r\n1\r\n["]
)
def test_change_is_not_resent_if_a_reused_connection_breaks(server, method, written):
    client = HttpClient(server.address, 20)
    client.request("/a")
    server.scripts["/b"] = lambda stream: stream.write(written)
    assert failure(client, "/b", method).outcome is Outcome.UNKNOWN
    assert server.requests == ["GET /a", f"{method} /b"]


def test_idle_connection_is_not_reused(server, monkeypatch):
    monkeypatch.setattr(connections, "_MAX_IDLE_S", 0)
    client = HttpClient(server.address, 20)
    assert client.request("/a") == client.request("/a")
    assert len(server.connected_at) == 2


def test_response_above_the_size_limit_fails_and_does_not_spoil_the_next(server):
    server.responses["/large"] = b"x" * 200_000
    client = HttpClient(server.address, 20, max_bytes=3)
    assert isinstance(failure(client, "/large"), ResponseTooLargeError)
    assert client.request("/a") == b"[1]"


@pytest.mark.slow
@pytest.mark.parametrize("start", [OK + b"Header: ", OK + b"\r\n"], ids=["headers", "body"])
def test_response_that_trickles_in_times_out(server, start):
    server.scripts["/a"] = trickle(start)
    error = failure(HttpClient(server.address, 0.5))
    assert (str(error), error.outcome) == ("timed out", Outcome.UNKNOWN)


def test_status_counts_even_if_the_body_does_not_arrive(server):
    server.scripts["/a"] = lambda stream: stream.write(b"HTTP/1.1 403 No\r\nContent-Length: 9\r\n\r\n[")
    server.scripts["/b"] = lambda stream: stream.write(OK + b"Content-Length: 9\r\n\r\n[")
    client = HttpClient(server.address, 20, max_bytes=None)
    assert failure(client).status == 403
    assert client.request("/b") == b""


def test_path_is_sent_unchanged_and_is_not_logged(server, caplog):
    with caplog.at_level(logging.DEBUG):
        failure(HttpClient(server.address, 20), "/a/../b%2Fc?token=hunter2")
    assert server.requests == ["GET /a/../b%2Fc?token=hunter2"]
    assert "hunter2" not in caplog.text


@pytest.mark.parametrize("prefix", ["http://", ""])
def test_http_proxy_variable_applies_with_its_credentials(server, monkeypatch, prefix):
    monkeypatch.setenv("HTTP_PROXY", f"{prefix}ann:a%20b@127.0.0.1:{server.port}")
    url = f"http://{closed_port()}"
    server.responses[f"{url}/a"] = b"proxied"
    assert HttpClient(WebAddress(url), 20).request("/a") == b"proxied"
    assert (server.headers[0]["Proxy-Authorization"], server.headers[0]["Host"]) == (
        "Basic YW5uOmEgYg==",
        url[7:],
    )


@pytest.mark.slow
def test_https_proxy_variable_applies_and_the_server_does_not_get_its_credentials(monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(CERTIFICATES / "authority.pem"))
    with serving(server_tls()) as server, HttpConnect(wants_login=True) as proxy:
        address = WebAddress(f"https://localhost:{server.port}")
        monkeypatch.setenv("HTTPS_PROXY", f"http://{proxy.address}")
        error = failure(HttpClient(address, 20))
        assert ("407" in str(error), error.outcome) == (True, Outcome.NOT_SENT)
        monkeypatch.setenv("HTTPS_PROXY", f"http://{USER}:{quote(PASSWORD)}@{proxy.address}")
        monkeypatch.setattr(connections, "_MAX_IDLE_S", 0)
        client = HttpClient(address, 20)
        assert [client.request("/a"), client.request("/a")] == [b"[1]"] * 2
        assert proxy.received == [("localhost", server.port)] * 2
        assert "Proxy-Authorization" not in server.headers[0]


def test_no_proxy_variable_and_a_tunnel_override_the_proxy(server, monkeypatch):
    monkeypatch.setenv("HTTP_PROXY", f"http://ann:hunter2@{closed_port()}")
    assert str(failure(HttpClient(server.address, 20))).startswith(
        "connection refused (through the proxy 127.0.0.1:"
    )
    with Socks() as tunnel:
        assert HttpClient(server.address, 20, parse_via(f"socks5://{tunnel.address}")).request("/a") == b"[1]"
    monkeypatch.setenv("NO_PROXY", "example.invalid,127.0.0.1")
    assert HttpClient(server.address, 20).request("/a") == b"[1]"


def test_default_context_verifies_hostnames_but_is_not_strict():
    context = transport._default_tls()
    assert (context.check_hostname, context.verify_mode) == (True, ssl.CERT_REQUIRED)
    assert not context.verify_flags & ssl.VERIFY_X509_STRICT


@pytest.mark.slow
def test_library_is_not_imported_before_the_first_request():
    program = """
import sys
import ktui.adapters.watch.alerts.receivers, ktui.adapters.connectors.worker, ktui.adapters.live.connect
from ktui.adapters.records.decoding.registry_client import RegistryClient
RegistryClient("http://127.0.0.1", 1)
sys.exit("urllib3" in sys.modules)
"""
    subprocess.run([sys.executable, "-c", program], check=True, timeout=120)
