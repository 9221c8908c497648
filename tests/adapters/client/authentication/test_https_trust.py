"""Hostname verification for Schema Registry and Kafka Connect."""

import re
import ssl
from pathlib import Path

import pytest

from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.security import CONNECT_HOST_CHECK, REGISTRY_HOST_CHECK
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NoResponseError, RequestError
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.connectors.worker import ConnectRestClient
from ktui.adapters.records.decoding.registry_client import RegistryClient, RegistryError
from tests.adapters.client.http.http_stub import serving
from tests.support.patience import PATIENCE_S

CERTIFICATES = Path(__file__).parents[3] / "support" / "certificates"
AUTHORITY = CERTIFICATES / "authority.pem"
BROKER_HOST_CHECK = "ssl.endpoint.identification.algorithm"


def services_that_accept_another_hosts_certificate(properties):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATES / "elsewhere.pem")
    with serving(tls) as server:
        url = f"https://ann:secret@127.0.0.1:{server.port}"
        address = parse_web_address(url, "")
        target = ConnectionConfig(security=parse_security(properties, "file"), connect=(address,))
        registry = RegistryClient(url, PATIENCE_S, None, target.registry_trust(url))
        worker = ConnectRestClient(address, PATIENCE_S, None, target.connect_trust())
        for send in (
            lambda: registry.request("", "/a?registry"),
            lambda: worker.request("GET", "/a?connect"),
        ):
            with pytest.raises(
                (RegistryError, NoResponseError, RequestError), match=r"404|certificate|not find"
            ):
                send()
        return [request.partition("?")[2] for request in server.requests]


@pytest.fixture(autouse=True)
def _trust_the_authority_as_a_public_ca(monkeypatch):
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setenv("SSL_CERT_FILE", str(AUTHORITY))


@pytest.mark.slow
@pytest.mark.parametrize("protocol", ["SSL", "PLAINTEXT"])
@pytest.mark.parametrize(
    ("line", "accepting"),
    [
        ("", []),
        (f"{BROKER_HOST_CHECK}=", []),
        (f"{REGISTRY_HOST_CHECK}=https", []),
        (f"{REGISTRY_HOST_CHECK}=", ["registry"]),
        (f"{CONNECT_HOST_CHECK}=", ["connect"]),
    ],
)
def test_hostname_is_verified_unless_the_service_has_its_own_setting(protocol, line, accepting):
    properties = f"security.protocol={protocol}\nssl.truststore.location={AUTHORITY}\n{line}"
    assert services_that_accept_another_hosts_certificate(properties) == accepting


def test_service_without_a_hostname_check_does_not_trust_public_cas(tmp_path):
    other = tmp_path / "other.pem"
    other.write_text(
        re.search("-+BEGIN CERT[^.]*?END CERTIFICATE-+", (CERTIFICATES / "client.pem").read_text())[0]
    )
    properties = f"ssl.truststore.location={other}\n{REGISTRY_HOST_CHECK}=\n{CONNECT_HOST_CHECK}="
    assert services_that_accept_another_hosts_certificate(properties) == []


def test_truststore_applies_if_only_a_later_registry_url_uses_https():
    target = ConnectionConfig(security=parse_security(f"ssl.truststore.location={AUTHORITY}", "file"))
    assert target.registry_trust("http://a,https://b").trusted
