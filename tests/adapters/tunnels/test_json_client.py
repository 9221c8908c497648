"""Connection reuse and TLS in the JSON HTTP client."""

from __future__ import annotations

import http.client
import ssl
import time
from pathlib import Path
from typing import Final
from urllib.error import HTTPError

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import Address
from ktui.adapters.records.decoding.registry_client import RegistryError
from ktui.adapters.schemas.subjects import SubjectRegistry
from ktui.adapters.tunnels.json_client import JsonHttpClient
from ktui.adapters.tunnels.parse import parse_via
from tests.adapters.tunnels.http_stub import serving
from tests.support.network.proxies import Socks

CERTIFICATES: Final = Path(__file__).parents[2] / "support" / "certificates"


def test_http_client_reuses_one_connection_for_many_requests() -> None:
    with serving() as server:
        json_client = JsonHttpClient(server.address, 20, None, None)
        for _ in range(3):
            assert json_client.request("/a") == b"[1]"
            with pytest.raises(HTTPError) as caught:
                json_client.request("/unknown")
            caught.value.close()
        assert len(server.connections) == 1


def test_http_client_does_not_reuse_a_connection_that_the_server_closed() -> None:
    with serving() as server:
        json_client = JsonHttpClient(server.address, 20, None, None)
        for count in (1, 2):
            assert json_client.request("/a") == b"[1]"
            assert len(server.connections) == count
            server.shutdown_request(server.connections[-1])


def test_http_connection_through_a_proxy_is_reused() -> None:
    with serving() as server, Socks() as proxy:
        json_client = JsonHttpClient(server.address, 20, parse_via(f"socks5://{proxy.address}"), None)
        assert [json_client.request("/a") for _ in range(3)] == [b"[1]"] * 3
        assert len(proxy.received) == 1


def test_next_http_request_succeeds_after_an_incomplete_response() -> None:
    with serving() as server:

        class Half(bytes):
            def __len__(self) -> int:
                return 100

        server.responses["/half"] = Half(b"[")
        json_client = JsonHttpClient(server.address, 0.3, None, None)
        until = time.monotonic() + 20
        with pytest.raises((TimeoutError, http.client.IncompleteRead)):
            json_client.request("/half")
        assert time.monotonic() < until
        assert json_client.request("/a") == b"[1]"


def test_schema_registry_certificate_is_verified_with_the_kafka_client_truststore(tmp_path: Path) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATES / "server.pem")
    config = tmp_path / "client.properties"
    config.write_text(f"ssl.truststore.type=PEM\nssl.truststore.location={CERTIFICATES / 'authority.pem'}\n")
    target = ConnectionConfig((Address("b", 1),), command_config=str(config))
    with serving(tls) as server:
        server.responses["/subjects"] = b'["b", "a"]'
        url = f"https://localhost:{server.server_port}"
        with pytest.raises(RegistryError, match=r"not trusted .* ssl\.truststore\.location"):
            SubjectRegistry(url, 20).names()
        assert SubjectRegistry(url, 20, None, target.registry_trust(url)).names() == ("a", "b")
        assert target.registry_trust("http://localhost") is None
