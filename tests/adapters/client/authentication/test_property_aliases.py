"""Properties files for librdkafka or Spring, and settings under unexpected names."""

from pathlib import Path

import pytest

from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.security import PLAINTEXT, Mechanism, PasswordLogin
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret

CERTIFICATES = Path(__file__).parents[3] / "support" / "certificates"


def test_librdkafka_style_sasl_credentials_from_confluent_cloud_are_accepted() -> None:
    text = 'security.protocol=SASL_SSL\nsasl.mechanisms=PLAIN\nsasl.username=KEY\nsasl.password=se"cret \n'
    assert parse_security(text, "x").login == PasswordLogin(Mechanism.PLAIN, "KEY", Secret('se"cret'))


def test_librdkafka_style_certificate_settings_from_aiven_are_accepted() -> None:
    tls = parse_security(
        f"""security.protocol=ssl
ssl.ca.location={CERTIFICATES / "authority.pem"}
ssl.certificate.location={CERTIFICATES / "client.pem"}
ssl.key.location={CERTIFICATES / "client.pem"}
ssl.endpoint.identification.algorithm=none
""",
        "x",
    ).tls
    assert tls.trusted == (CERTIFICATES / "authority.pem").read_text()
    assert tls.identity is not None
    assert "PRIVATE KEY" in tls.identity.reveal()
    assert not tls.checks_host_name


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("spring.kafka.properties.security.protocol=SASL_SSL", "spring.kafka.properties.security.protocol"),
        ("a=b\nconsumer.security.protocol=SASL_SSL", "consumer.security.protocol"),
        ("security_protocol: SASL_SSL", "security_protocol"),
        ('{"security.protocol": "SASL_SSL"}', '{"security.protocol"'),
    ],
)
def test_config_is_rejected_if_the_security_protocol_key_is_prefixed_or_misspelled(
    text: str, key: str
) -> None:
    with pytest.raises(ConfigError) as caught:
        parse_security(text, "client.properties")
    assert f"line {text.count(chr(10)) + 1}: {key}: property names must have no prefix" in str(caught.value)


def test_security_protocol_takes_precedence_over_its_producer_prefixed_variant() -> None:
    assert parse_security("producer.security.protocol=SASL_SSL\nsecurity.protocol=SSL", "x").protocol == "SSL"


def test_sasl_jaas_config_wrapped_in_quotes_is_rejected() -> None:
    text = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config='PlainLoginModule required;'"
    with pytest.raises(ConfigError, match=r"line 3: sasl\.jaas\.config: remove the quotes around the value"):
        parse_security(text, "x")


@pytest.mark.parametrize(
    "text",
    [
        "listener.security.protocol.map=INSIDE:PLAINTEXT,OUTSIDE:SASL_SSL",
        "producer.security.protocol=PLAINTEXT",
        '"security_protocol": "PLAINTEXT",',
    ],
)
def test_protocol_defaults_to_plaintext_if_a_server_config_has_no_client_security_settings(
    text: str,
) -> None:
    assert parse_security(text, "server.properties") == PLAINTEXT


def test_ca_directory_is_trusted_as_openssl_trusts_it(tmp_path: Path) -> None:
    text = f"security.protocol=ssl\nssl.ca.location={tmp_path}"
    (tmp_path / "unhashed.pem").symlink_to(CERTIFICATES / "elsewhere.pem")
    with pytest.raises(ConfigError, match=r"line 2: ssl\.ca\.location: .* `openssl rehash "):
        parse_security(text, "x")
    (tmp_path / "0123abcd.0").symlink_to(tmp_path / "removed.pem")
    (tmp_path / "0123abcd.1").symlink_to(CERTIFICATES / "authority.pem")
    assert parse_security(text, "x").tls.trusted == (CERTIFICATES / "authority.pem").read_text()


def test_probe_selects_the_systems_cas_only_under_librdkafkas_name() -> None:
    assert parse_security("security.protocol=ssl\nssl.ca.location=probe", "x").tls.trusted is None
    with pytest.raises(ConfigError, match=r"ssl\.truststore\.location"):
        parse_security("security.protocol=ssl\nssl.truststore.location=probe", "x")


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("ssl ssl.ca.location=/missing", "line 2: ssl.ca.location:"),
        ("ssl ssl.ca.pem=text", "line 2: ssl.ca.pem:"),
        ("ssl ssl.key.pem=text", "ssl.certificate.pem: required when ssl.key.pem"),
        ("sasl_ssl sasl.mechanisms=NTLM", "line 2: sasl.mechanisms:"),
        ("sasl_ssl sasl.mechanisms=PLAIN", "requires sasl.username and sasl.password"),
        ("sasl_ssl sasl.mechanisms=OAUTHBEARER sasl.oauthbearer.method=default", "librdkafka supports"),
        (
            "sasl_ssl sasl.mechanisms=OAUTHBEARER sasl.oauthbearer.client.id=a "
            "sasl.oauthbearer.token.endpoint.url=http://127.0.0.1",
            "sasl.oauthbearer.client.secret: required",
        ),
    ],
)
def test_error_names_properties_as_the_file_does(settings: str, expected: str) -> None:
    with pytest.raises(ConfigError) as caught:
        parse_security("security.protocol=" + settings.replace(" ", "\n"), "x")
    assert expected in str(caught.value)
