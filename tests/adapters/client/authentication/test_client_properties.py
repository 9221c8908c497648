"""Parsing of client.properties into `Security`, and the errors for invalid files."""

from pathlib import Path

import pytest

from ktui.adapters.client.authentication import client_properties
from ktui.adapters.client.authentication.client_properties import parse_security, read_security
from ktui.adapters.client.authentication.security import (
    PLAINTEXT,
    KerberosLogin,
    Mechanism,
    OAuthLogin,
    PasswordLogin,
    Security,
    SecurityProtocol,
)
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret

CERTIFICATES = Path(__file__).parents[3] / "support" / "certificates"
CA_FILE = CERTIFICATES / "authority.pem"
PREFIX = "org.apache.kafka.common.security"
PLAIN = f'{PREFIX}.plain.PlainLoginModule required username="alice" password="hunter2";'
SCRAM = f'{PREFIX}.scram.ScramLoginModule required username="alice" password="hunter2";'
OAUTH = f'{PREFIX}.oauthbearer.OAuthBearerLoginModule required clientId="me" clientSecret="hunter2";'
SASL_SSL = "security.protocol=SASL_SSL"
EMPTY_OAUTH = f"sasl.jaas.config={OAUTH.split()[0]}"
PKCS12 = CERTIFICATES / "client.p12"
TOKENS = "sasl.oauthbearer.token.endpoint.url=https://login/token"


def read(*lines: str) -> Security:
    return parse_security("\n".join(lines), "client.properties")


def error_of(*lines: str) -> str:
    with pytest.raises(ConfigError) as caught:
        read(*lines)
    message = str(caught.value)
    assert message.startswith("client.properties: ")
    assert "hunter2" not in message
    assert "\n" not in message
    return message.removeprefix("client.properties: ")


def test_properties_without_a_security_protocol_mean_plaintext() -> None:
    assert read() == PLAINTEXT
    assert (
        read("bootstrap.servers=a:1", "some.key=x", "sasl.mechanism=GSSAPI", "ssl.truststore.location=/no")
        == PLAINTEXT
    )


def test_existing_properties_file_is_loaded_and_a_missing_file_is_a_config_error(
    tmp_path: Path,
) -> None:
    file = tmp_path / "client.properties"
    file.write_text("security.protocol=SSL\n", encoding="utf-8")
    assert read_security(file).protocol is SecurityProtocol.SSL
    with pytest.raises(ConfigError, match=r"missing\.properties cannot be read"):
        read_security(str(tmp_path / "missing.properties"))


@pytest.mark.parametrize("mechanism", [Mechanism.PLAIN, Mechanism.SCRAM_SHA_256, Mechanism.SCRAM_SHA_512])
@pytest.mark.parametrize("protocol", ["SASL_PLAINTEXT", "SASL_SSL", "sasl_ssl"])
def test_plain_and_scram_credentials_are_parsed(mechanism: Mechanism, protocol: str) -> None:
    jaas = PLAIN if mechanism is Mechanism.PLAIN else SCRAM
    security = read(
        f"security.protocol={protocol}", f"sasl.mechanism={mechanism}", f"sasl.jaas.config={jaas}"
    )
    assert security.protocol == protocol.upper()
    assert security.login == PasswordLogin(mechanism, "alice", Secret("hunter2"))


def test_oauth_credentials_are_parsed_from_jaas_or_properties() -> None:
    start = [SASL_SSL, "sasl.mechanism=OAUTHBEARER", TOKENS]
    login = OAuthLogin("https://login/token", "me", Secret("hunter2"))
    assert read(*start, f"sasl.jaas.config={OAUTH}").login == login
    named = [
        "sasl.oauthbearer.client.credentials.client.id=me",
        "sasl.oauthbearer.client.credentials.client.secret=hunter2",
    ]
    assert read(*start, *named).login == login
    more = read(*start, *named, "sasl.oauthbearer.scope=s", "sasl.oauthbearer.header.urlencode=true").login
    assert isinstance(more, OAuthLogin)
    assert (more.scope, more.encodes_header) == ("s", True)


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (
            ["", "security.protocol=TLS"],
            "line 2: security.protocol: 'TLS' is not one of PLAINTEXT, SSL, SASL_",
        ),
        ([SASL_SSL], "sasl.mechanism: not set (Java clients default to GSSAPI"),
        ([SASL_SSL, "sasl.mechanism=GSSAPI"], "sasl.jaas.config: required for GSSAPI"),
        ([SASL_SSL, "sasl.mechanism=MAGIC"], "line 2: sasl.mechanism: 'MAGIC' is not one of PLAIN, "),
        ([SASL_SSL, "sasl.mechanism=PLAIN"], "sasl.jaas.config: required for PLAIN"),
        (
            [SASL_SSL, "sasl.mechanism=PLAIN", f"sasl.jaas.config={SCRAM}"],
            "line 3: sasl.jaas.config: ScramLoginModule cannot be used with sasl.mechanism PLAIN",
        ),
        (
            [SASL_SSL, "sasl.mechanism=PLAIN", f"sasl.jaas.config={PLAIN[:-1]}"],
            'line 3: sasl.jaas.config: the value must end with ";"',
        ),
        (
            [SASL_SSL, "sasl.mechanism=PLAIN", "sasl.jaas.config=PlainLoginModule required;"],
            "line 3: sasl.jaas.config: the option username is missing",
        ),
        (
            [
                SASL_SSL,
                "sasl.mechanism=SCRAM-SHA-512",
                f'sasl.jaas.config={SCRAM[:-1]} tokenauth="true";',
            ],
            "line 3: sasl.jaas.config: delegation tokens",
        ),
        (
            [SASL_SSL, "sasl.mechanism=OAUTHBEARER", f"sasl.jaas.config={OAUTH}"],
            "sasl.oauthbearer.token.endpoint.url: required",
        ),
        (
            [
                SASL_SSL,
                "sasl.mechanism=OAUTHBEARER",
                f"sasl.jaas.config={OAUTH}",
                "sasl.oauthbearer.token.endpoint.url=ftp://x",
            ],
            "line 4: sasl.oauthbearer.token.endpoint.url: must be an https, http or file URL",
        ),
        (
            [SASL_SSL, "sasl.mechanism=OAUTHBEARER", TOKENS, f"{EMPTY_OAUTH} required;"],
            "line 4: sasl.jaas.config: the options clientId and clientSecret are missing",
        ),
        (
            ["config.providers=file", SASL_SSL, "sasl.mechanism=PLAIN", "sasl.jaas.config=${file:/x:y}"],
            "line 4: sasl.jaas.config: /x cannot be read",
        ),
        (
            ["security.protocol=SSL", "ssl.endpoint.identification.algorithm=ldaps"],
            "line 2: ssl.endpoint.identification.algorithm: must be https or empty, not 'ldaps'",
        ),
        (
            ["security.protocol=SSL", "ssl.truststore.location=/no/such.pem"],
            "line 2: ssl.truststore.location: /no/such.pem cannot be read: no such file",
        ),
        (
            ["security.protocol=SSL", "ssl.truststore.certificates=hello"],
            "line 2: ssl.truststore.certificates: no PEM block",
        ),
        (
            [SASL_SSL, "sasl.mechanism=PLAIN", "sasl.jaas.config=" + PLAIN.replace('"', "”")],
            "line 3: sasl.jaas.config: ” is a typographic quote; replace it with",
        ),
        (
            ["security.protocol=SSL", "ssl.key.password=“hunter2”"],
            "line 2: ssl.key.password: “ is a typographic quote; leave both out",
        ),
        (
            ["security.protocol=SSL", "ssl.keystore.key=-----BEGIN X-----"],
            "ssl.keystore.certificate.chain: required when ssl.keystore.key is set",
        ),
        (
            ["security.protocol=SSL", f"ssl.keystore.location={PKCS12}", "ssl.keystore.password=hunter22"],
            f"line 2: ssl.keystore.location: {PKCS12} cannot be opened: ssl.keystore.password is wrong",
        ),
    ],
)
def test_invalid_properties_are_reported_with_line_and_setting(lines: list[str], expected: str) -> None:
    assert error_of(*lines).startswith(expected)


def test_jceks_truststore_is_rejected_with_a_keytool_conversion_command(tmp_path: Path) -> None:
    store = tmp_path / "trust.jks"
    store.write_bytes(b"\xce\xce\xce\xce\0\0\0\2")
    message = error_of(
        "security.protocol=SSL", f"ssl.truststore.location={store}", "ssl.truststore.password=hunter2"
    )
    assert (
        f"keytool -importkeystore -srckeystore {store} -srcstoretype JCEKS -destkeystore trust-converted.p12"
        in message
    )


def test_trailing_whitespace_in_a_password_is_trimmed_as_in_java() -> None:
    password = read("security.protocol=SSL", "ssl.key.password=hunter2\N{NO-BREAK SPACE} \t").tls.key_password
    assert password == Secret("hunter2\N{NO-BREAK SPACE}")


def test_truststore_format_is_detected_from_the_content_regardless_of_the_configured_type(
    tmp_path: Path,
) -> None:
    security = read("security.protocol=SSL", f"ssl.truststore.location={CA_FILE}", "ssl.truststore.type=JKS")
    assert security.tls.trusted == CA_FILE.read_text(encoding="ascii")
    other = tmp_path / "x.bcfks"
    other.write_bytes(b"something else")
    assert "is a BCFKS store" in error_of(
        "security.protocol=SSL", f"ssl.truststore.location={other}", "ssl.truststore.type=bcfks"
    )


def test_inline_pem_on_one_line_is_accepted() -> None:
    trusted = CA_FILE.read_text(encoding="ascii")
    client = (CERTIFICATES / "client.pem").read_text(encoding="ascii")
    chain, key = client.split("-----BEGIN PRIVATE KEY-----")
    security = read(
        "security.protocol=SSL",
        "ssl.truststore.certificates=" + trusted.replace("\n", " "),
        "ssl.keystore.certificate.chain=" + chain.replace("\n", "\\\n  "),
        "ssl.keystore.key=-----BEGIN PRIVATE KEY-----" + key.replace("\n", " "),
    )
    assert security.tls.trusted == trusted
    assert security.tls.identity is not None
    assert security.tls.identity.reveal() == "-----BEGIN PRIVATE KEY-----" + key + chain
    assert "PRIVATE" not in repr(security)


def test_hostname_is_verified_unless_ssl_endpoint_identification_algorithm_is_empty() -> None:
    key = "ssl.endpoint.identification.algorithm"
    assert read("security.protocol=SSL").tls.checks_host_name
    assert read("security.protocol=SSL", f"{key}=HTTPS").tls.checks_host_name
    assert not read("security.protocol=SSL", f"{key}=").tls.checks_host_name


KERBEROS = (
    "security.protocol=SASL_SSL",
    "sasl.mechanism=GSSAPI",
    "sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required"
    ' useKeyTab=true keyTab="/k" principal="a@R";',
)


def test_kerberos_config_is_rejected_if_the_service_name_or_the_kerberos_extra_is_missing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(client_properties, "find_spec", lambda _: True)
    login = read(*KERBEROS, "sasl.kerberos.service.name=kafka").login
    assert login == KerberosLogin("kafka", keytab="/k", principal="a@R")
    assert "sasl.kerberos.service.name: required" in error_of(*KERBEROS)
    monkeypatch.setattr(client_properties, "find_spec", lambda _: None)
    assert "'.[kerberos]'" in error_of(*KERBEROS)
