"""Connection reuse, TLS and redirects in the HTTP client."""

import ssl
import time
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError
from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.web_address import WebAddress, parse_web_address
from ktui.adapters.connectors.worker import ConnectRestClient
from ktui.adapters.live.advice import with_advice
from ktui.adapters.rates.sampling.broker_counters import MetricsEndpoint
from ktui.adapters.records.decoding.registry_client import RegistryError
from ktui.adapters.schemas.subjects import SubjectRegistry
from tests.adapters.client.http.http_stub import CERTIFICATES, server_tls, serving
from tests.support.network.proxies import Socks


@pytest.mark.slow
def test_http_client_reuses_one_connection_for_many_requests() -> None:
    with serving() as server:
        client = HttpClient(server.address, 20, None, None)
        for _ in range(3):
            assert client.request("/a") == b"[1]"
            with pytest.raises(HttpError, match="404"):
                client.request("/unknown")
        assert len(server.connected_at) == 1


def test_http_client_does_not_reuse_a_connection_that_the_server_closed() -> None:
    with serving() as server:
        client = HttpClient(server.address, 20, None, None)
        for count in (1, 2):
            assert client.request("/a") == b"[1]"
            assert len(server.connected_at) == count
            server.disconnect_clients()


def test_http_connection_through_a_proxy_is_reused() -> None:
    with serving() as server, Socks() as proxy:
        client = HttpClient(server.address, 20, parse_via(f"socks5://{proxy.address}"), None)
        assert [client.request("/a") for _ in range(3)] == [b"[1]"] * 3
        assert len(proxy.received) == 1


@pytest.mark.slow
def test_next_http_request_succeeds_after_an_incomplete_response() -> None:
    with serving() as server:

        class Half(bytes):
            def __len__(self) -> int:
                return 100

        server.responses["/half"] = Half(b"[")
        client = HttpClient(server.address, 4, None, None)
        until = time.monotonic() + 20
        with pytest.raises(HttpError, match="timed out"):
            client.request("/half")
        assert time.monotonic() < until
        assert client.request("/a") == b"[1]"


@pytest.mark.slow
def test_schema_registry_certificate_is_verified_with_the_kafka_client_truststore(tmp_path: Path) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATES / "server.pem")
    config = tmp_path / "client.properties"
    config.write_text(f"ssl.truststore.type=PEM\nssl.truststore.location={CERTIFICATES / 'authority.pem'}\n")
    target = ConnectionConfig((Address("b", 1),), command_config=str(config))
    with serving(tls) as server:
        server.responses["/subjects"] = b'["b", "a"]'
        url = f"https://localhost:{server.port}"
        with pytest.raises(RegistryError, match=r"not trusted .* ssl\.truststore\.location"):
            SubjectRegistry(url, 20).names()
        assert SubjectRegistry(url, 20, None, target.registry_trust(url)).names() == ("a", "b")
        assert target.registry_trust("http://localhost") is None


def client_with_login(server):
    return HttpClient(parse_web_address(f"http://ann:secret@127.0.0.1:{server.port}", ""), 20)


@pytest.mark.slow
async def test_metrics_certificate_is_verified_with_the_kafka_client_truststore(tmp_path):
    config = tmp_path / "client.properties"
    config.write_text(f"ssl.truststore.location={CERTIFICATES / 'authority.pem'}")
    with serving(server_tls()) as server:
        server.responses["/metrics/?a=b"] = b"text"
        url = f"https://localhost:{server.port}/metrics/?a=b"
        endpoint = MetricsEndpoint(url, None, ConnectionConfig(command_config=str(config)).metrics_trust)
        assert await endpoint.fetch_parsed(b"", str) == "text"


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
def test_read_follows_a_redirect_on_its_server_but_a_change_does_not(status):
    with serving() as server:
        server.errors["/old"] = (status, {"Location": "/a"}, b"")
        assert client_with_login(server).request("/old") == b"[1]"
        assert server.headers[-1]["Authorization"]
        with pytest.raises(HttpError, match="redirects of a DELETE"):
            client_with_login(server).request("/old", method="DELETE")
        assert server.requests == ["GET /old", "GET /a", "DELETE /old"]


@pytest.mark.parametrize(
    "location", ["http://localhost:{own}", "http://127.0.0.1:{other}", "ftp://127.0.0.1", "//["]
)
def test_nothing_follows_a_redirect_to_another_server(location):
    with serving() as server, serving() as other:
        location = location.format(own=server.port, other=other.port)
        server.errors["/old"] = (307, {"Location": f"{location}/a"}, b"")
        with pytest.raises(HttpError, match=r"another server|invalid URL"):
            client_with_login(server).request("/old")
        assert (server.requests, other.requests) == (["GET /old"], [])


@pytest.mark.slow
def test_redirect_may_lead_to_https_on_the_same_host_but_not_back(monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(CERTIFICATES / "authority.pem"))
    with serving() as plain, serving(server_tls()) as secure:
        plain_url = f"http://localhost:{plain.port}"
        secure_url = f"https://localhost:{secure.port}"
        plain.errors["/up"] = (301, {"Location": f"{secure_url}/a"}, b"")
        secure.errors["/down"] = (301, {"Location": f"{plain_url}/a"}, b"")
        assert HttpClient(WebAddress(plain_url), 20).request("/up") == b"[1]"
        with pytest.raises(HttpError, match="another server"):
            HttpClient(WebAddress(secure_url), 20).request("/down")


@pytest.mark.slow
def test_redirect_loop_ends():
    with serving() as server:
        server.errors["/a"] = (302, {"Location": "/a"}, b"")
        with pytest.raises(HttpError, match="too many redirects"):
            HttpClient(server.address, 20).request("/a")


def test_change_that_is_redirected_to_https_suggests_that_url():
    with serving() as server:
        server.errors["/old"] = (308, {"Location": f"https://127.0.0.1:{server.port}/old"}, b"")
        with pytest.raises(HttpError, match="use the server's https:// URL"):
            client_with_login(server).request("/old", method="DELETE")


@pytest.mark.slow
def test_wrong_hostname_is_explained_once_with_the_property_of_the_service(tmp_path):
    config = tmp_path / "client.properties"
    config.write_text(f"ssl.truststore.location={CERTIFICATES / 'authority.pem'}")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATES / "elsewhere.pem")
    with serving(tls) as server:
        url = f"https://127.0.0.1:{server.port}"
        trust = ConnectionConfig(command_config=str(config)).registry_trust(url)
        with pytest.raises(RegistryError, match=r"another host.* schema\.registry\.ssl\.endpoint"):
            SubjectRegistry(url, 20, None, trust).names()
        with pytest.raises(NoResponseError, match=r"another host.* kafka\.connect\.ssl\.endpoint") as raised:
            ConnectRestClient(parse_web_address(url, ""), 20, None, trust).request("GET", "/")
        assert with_advice(raised.value) == str(raised.value)
