"""OAuth token endpoints with the settings of Kafka 3.1 to 4.4: trust and request content."""

import re
import ssl
import urllib.parse
from pathlib import Path

import pytest

from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.oauth import TokenRejectedError
from ktui.adapters.client.authentication.security import OAuthLogin
from ktui.adapters.client.authentication.token_endpoint import fetch_oauth_token
from ktui.adapters.client.authentication.token_source import create_token_source
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from tests.adapters.client.connections.sasl_stubs import TokenEndpoint, another_endpoint

CERTIFICATES = Path(__file__).parents[3] / "support" / "certificates"
MODULE = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
KEYS = "sasl.oauthbearer"
START = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
CA_FILE = CERTIFICATES / "authority.pem"


async def token(endpoint: type[TokenEndpoint], *lines: str) -> str:
    text = "\n".join((START, f"{KEYS}.token.endpoint.url={endpoint.url}", *lines))
    source = create_token_source(parse_security(text, "client.properties"))
    assert source is not None
    return (await source.token("b1")).reveal()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "setting"),
    [(f' ssl.truststore.type="PEM" ssl.truststore.location="{CA_FILE}"', ""), ("", CA_FILE)],
)
async def test_oauth_token_endpoint_is_verified_with_the_configured_truststore(
    options: str, setting: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The CA is set in the JAAS options, as in Java, or in the truststore for brokers."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(CERTIFICATES / "server.pem")
    jaas = f'sasl.jaas.config={MODULE} clientId="me" clientSecret="s"{options};'
    with another_endpoint(tls) as endpoint:
        assert await token(endpoint, jaas, f"ssl.truststore.location={setting}") == "t1"


@pytest.mark.parametrize(
    ("more", "sent"),
    [
        (
            f"{KEYS}.client.credentials.client.id=me",
            {
                "grant_type": "client_credentials",
                "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
                "client_assertion": "signed",
                "client_id": "me",
            },
        ),
        (
            f"{KEYS}.jwt.retriever.class=org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever",
            {"grant_type": "urn:ietf:params:oauth:grant-type:jwt-bearer", "assertion": "signed"},
        ),
    ],
)
async def test_token_request_sends_the_configured_jwt_assertion_instead_of_a_client_secret(
    more: str, sent: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    (tmp_path / "a.jwt").write_text("signed\n")
    with another_endpoint() as endpoint:
        assert await token(endpoint, f"{KEYS}.assertion.file={tmp_path / 'a.jwt'}", more) == "t1"
        ((authorization, body),) = endpoint.received
    assert authorization is None
    assert dict(urllib.parse.parse_qsl(body.decode())) == sent


async def test_an_id_token_is_accepted_in_place_of_an_access_token(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with another_endpoint() as endpoint:
        endpoint.reply = (200, b'{"id_token": "t2"}')
        assert await token(endpoint, f'sasl.jaas.config={MODULE} clientId="me" clientSecret="s";') == "t2"


@pytest.mark.parametrize(
    ("lines", "reason"),
    [
        (
            f"sasl.jaas.config={MODULE};\nsasl.login.callback.handler.class=io.strimzi.JaasClientOauthLogin",
            "sasl.login.callback.handler.class: JaasClientOauthLogin is not supported.*endpoint.url.*clientId",
        ),
        (
            f"sasl.jaas.config={MODULE};\n{KEYS}.token.endpoint.url=http://t\n"
            f"{KEYS}.assertion.private.key.file=key.pem",
            "ktui cannot sign assertions",
        ),
        (
            f"sasl.jaas.config={MODULE};\n{KEYS}.jwt.retriever.class=com.acme.Tokens",
            "Tokens is not supported; use DefaultJwtRetriever or remove the property",
        ),
        (f'sasl.jaas.config={MODULE} unsecuredLoginStringClaim_sub="a";', "unsecured tokens"),
    ],
)
def test_unsupported_oauth_settings_are_reported(lines: str, reason: str) -> None:
    with pytest.raises(ConfigError, match=reason):
        parse_security(START + lines, "client.properties")


async def test_advice_for_strimzi_settings_leads_to_a_token(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    handler = (
        "sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"
    )
    jaas = f'sasl.jaas.config={MODULE} oauth.client.id="me" oauth.client.secret="hunter2" oauth.scope="kafka"'
    with pytest.raises(ConfigError, match=f"uri with the property {KEYS}.token.endpoint.url") as raised:
        parse_security(f'{START}{handler}\n{jaas} oauth.token.endpoint.uri="http://t";', "client.properties")
    assert "hunter2" not in str(raised.value)
    for old, new in re.findall(r", (\S+) with (\w+)", str(raised.value)):
        jaas = jaas.replace(old, new)
    with another_endpoint() as endpoint:
        assert await token(endpoint, handler, f"{jaas};") == "t1"
        assert endpoint.received == [("Basic bWU6aHVudGVyMg==", b"grant_type=client_credentials&scope=kafka")]


@pytest.mark.parametrize(
    ("secret", "encodes_header", "is_suggested"),
    [("a+b", False, True), ("a%41", False, True), ("a+b", True, False), ("a/b=", False, False)],
)
def test_url_encoding_is_suggested_only_if_it_may_be_why_the_secret_was_rejected(
    secret: str, encodes_header: bool, is_suggested: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with another_endpoint() as endpoint:
        endpoint.reply = (401, b'{"error": "unauthorized_client"}')
        credentials = OAuthLogin(endpoint.url, "me", Secret(secret), encodes_header=encodes_header)
        with pytest.raises(TokenRejectedError) as raised:
            fetch_oauth_token(credentials, via=None, trust=None)
    assert (f"{KEYS}.header.urlencode=true" in str(raised.value)) is is_suggested
