"""What a client properties file takes from `KAFKA_OPTS`, and the notes about files that would be misread."""

import os
from pathlib import Path

import pytest

from ktui.adapters.client.authentication import client_properties
from ktui.adapters.client.authentication.client_file import ClientFile
from ktui.adapters.client.authentication.client_properties import parse_security, read_security
from ktui.adapters.client.authentication.security import KerberosLogin
from ktui.adapters.common.errors import ConfigError
from tests.support.sample_files import kafka_opts

SASL = "security.protocol=SASL_SSL\n"
JAAS = """
// KafkaClient { a.PlainLoginModule required username="old" password="it's old"; };
KafkaServer { a.PlainLoginModule required username="broker" password="b"; };
KafkaClient {
  a.Krb5LoginModule required useKeyTab=true keyTab="${user.home}/k" principal="ops@X" serviceName=kafka;
  /* two modules */ a.PlainLoginModule required username="ops" password="};//\\"";
};
"""


@pytest.fixture(autouse=True)
def jaas(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KAFKA_OPTS", kafka_opts("'my jaas'"))
    monkeypatch.setattr(client_properties, "find_spec", lambda name: object())
    Path("my jaas").write_text(JAAS)


def written(text: str) -> str:
    Path("client").write_text(text)
    return "client"


def test_credentials_are_taken_from_kafka_opts_if_the_client_config_has_none() -> None:
    path = written(SASL + "sasl.mechanism=plain")
    assert read_security(path).login.password.reveal() == '};//"'
    assert list(ClientFile(path).notes()) == ["Authenticating as ops, from my jaas (KAFKA_OPTS)."]
    assert read_security(written(SASL)).login == KerberosLogin("kafka", f"{Path.home()}/k", "ops@X")


@pytest.mark.parametrize(
    "text",
    ["", "acks=all", "security.protocol: SSL", "client.rack=a", SASL + "sasl.username=me\nsasl.password=p"],
)
def test_kafka_opts_is_ignored_if_the_client_config_needs_no_further_credentials(text: str) -> None:
    Path("my jaas").unlink()
    assert read_security(written(text)) == parse_security(text, "client")
    assert not list(ClientFile("client").notes())


def test_credentials_in_kafka_opts_are_not_used_for_a_pasted_client_config() -> None:
    with pytest.raises(ConfigError, match="required for PLAIN"):
        parse_security(SASL + "sasl.mechanism=PLAIN", "pasted text")


def test_jaas_file_without_a_kafka_client_section_is_rejected() -> None:
    Path("my jaas").write_text(JAAS.replace("KafkaClient", "Client"))
    with pytest.raises(ConfigError, match="no KafkaClient section"):
        read_security(written(SASL + "sasl.mechanism=PLAIN"))


@pytest.mark.parametrize(
    ("text", "login"),
    [
        ("sasl.kerberos.keytab=/k\nsasl.kerberos.principal=a@X", KerberosLogin("kafka", "/k", "a@X")),
        ("sasl.mechanisms=GSSAPI", KerberosLogin("kafka")),
        ("sasl.kerberos.service.name=bus", KerberosLogin("bus")),
    ],
)
def test_librdkafka_kerberos_settings_are_accepted(text: str, login: KerberosLogin) -> None:
    assert parse_security(SASL + text, "kcat.conf").login == login


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("kafka:\n  tls: true", "YAML"),
        ('{"ssl": true}', "JSON"),
        ("[kafka]\ntls = true", "TOML"),
        ("export KAFKA_TLS=1", "environment file"),
        ("-----BEGIN CERTIFICATE-----", "PEM"),
        (JAAS, "JAAS"),
    ],
)
def test_a_file_of_another_format_is_refused_even_if_the_brokers_are_given(text: str, cause: str) -> None:
    with pytest.raises(ConfigError, match=f"looks like .*{cause}"):
        read_security(written(text))


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("broker.id=1", "--server-config"),
        ("sasl.mechanism=PLAIN", "no security.protocol"),
        ("tls: true", "no Kafka client properties"),
    ],
)
def test_notice_says_that_plaintext_is_used_if_the_file_is_not_a_valid_client_config(
    text: str, cause: str
) -> None:
    (note,) = ClientFile(written(text)).notes()
    assert "PLAINTEXT" in note
    assert cause in note
    with pytest.raises(ConfigError, match=cause):
        ClientFile("client").bootstrap_servers()


def test_named_pipe_is_rejected_as_a_client_config_file_because_it_is_readable_only_once() -> None:
    os.mkfifo("pipe")
    with pytest.raises(ConfigError, match="only once"):
        ClientFile("pipe")


def test_missing_security_protocol_is_reported_even_if_the_configured_key_file_is_missing() -> None:
    file = ClientFile(written("ssl.key.location=missing"))
    assert "no security.protocol" in next(file.notes())


def test_named_pipe_under_dev_shm_is_rejected_as_a_client_config_file(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(Path, "is_fifo", lambda path: True)
    with pytest.raises(ConfigError, match="only once"):
        ClientFile("/dev/shm/ktui-no-such-pipe")


def test_kerberos_uses_the_ticket_cache_if_the_jaas_file_has_no_kafka_client_section() -> None:
    Path("my jaas").write_text(JAAS.replace("KafkaClient", "Client"))
    assert read_security(written(SASL + "sasl.mechanisms=GSSAPI")).login == KerberosLogin("kafka")
