"""Pasted addresses, commands and config files fill the connection form."""

from pathlib import Path

import pytest

from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.tui.connect.pasted import parse_connection_text

ONE = "b1:9092"
TWO = "b1:9092,b2:9092"


@pytest.mark.parametrize(
    ("text", "address"),
    [
        ("b1:9092", ONE),
        ("  b1:9092  ", ONE),
        ('"b1:9092"', ONE),
        ("'b1:9092',", ONE),
        ("`b1:9092`", ONE),
        ("“b1:9092”", ONE),
        ("https://b1:9092/", ONE),
        ("http://b1:9092/topics?x=1", ONE),
        ("b1:9092, b2:9092", TWO),
        ("b1:9092;b2:9092", TWO),
        ("b1:9092\nb2:9092\n", TWO),
        ('["b1:9092", "b2:9092"]', TWO),
        ("bootstrap.servers=b1:9092,b2:9092", TWO),
        ("bootstrap.servers = b1\\:9092,b2\\:9092", TWO),
        ("spring.kafka.bootstrap-servers=b1:9092", ONE),
        ("export KAFKA_BOOTSTRAP_SERVERS=b1:9092,b2:9092", TWO),
        ('"bootstrap.servers":"b1:9092",', ONE),
        ("bootstrap-servers: b1:9092", ONE),
        ("bootstrap-servers: b1:9092  # production", ONE),
        ("bootstrap-servers: # ours\n  - b1:9092 # first\n  - b2:9092", TWO),
        (f"bootstrap.servers={TWO}\nproducer.bootstrap.servers={TWO}", TWO),
        ("spring:\n  kafka:\n    bootstrap-servers:\n      - b1:9092\n      - b2:9092\n    other: 1", TWO),
        ("kafka-topics.sh --bootstrap-server b1:9092 --list", ONE),
        ("kcat -b b1:9092 -L", ONE),
        ("zk1:2181/kafka", "zk1:2181/kafka"),
        ("[::1]:9092", "[::1]:9092"),
        ("[::1]:2181/kafka", "[::1]:2181/kafka"),
        ('["[::1]:9092", "b2:9092"]', "[::1]:9092,b2:9092"),
        ("ops:hunter2@b1:9092", ONE),
        ("kafka://ops:hunter2@b1:9092", ONE),
        ("ops:hun,ter 2;@b1:9092", ONE),
        ("'ops:hunter2@b1:9092, ops:hun,ter2@b2:9092'", TWO),
        ("ops:hunter2@b1:9092,b2:9092", TWO),
        ("https://ops:hunter2@b1:9092/topics", ONE),
    ],
)
def test_the_address_is_extracted_from_many_pasted_formats(text: str, address: str) -> None:
    assert parse_connection_text(text) == {"address": address}


@pytest.mark.parametrize(
    "text", ["PLAINTEXT://b1:9092,PLAINTEXT://b2:9092", "INTERNAL://b1:9092,EXTERNAL://b2:9092"]
)
def test_pasted_listener_urls_are_parsed_as_broker_addresses(text: str) -> None:
    assert list(map(str, parse_addresses(parse_connection_text(text)["address"], "address"))) == TWO.split(
        ","
    )


PROPERTIES = """# staging
bootstrap.servers=b1:9092,b2:9092
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="ops" password="a b=c";
ssl.truststore.location=/etc/ca.pem
ssl.truststore.type=PEM
"""
FILLED = {
    "address": TWO,
    "user": "ops",
    "password": "a b=c",
    "mechanism": "SCRAM-SHA-256",
    "ca": "/etc/ca.pem",
}


def test_properties_file_or_its_contents_fill_the_whole_connect_form(tmp_path: Path) -> None:
    file = tmp_path / "client.properties"
    file.write_bytes(PROPERTIES.replace("\n", "\r\n").encode("utf-8-sig"))
    assert parse_connection_text(PROPERTIES) == FILLED
    assert (
        parse_connection_text(str(file))
        == parse_connection_text(f"'{file}'")
        == parse_connection_text(f"file://{file}")
        == FILLED
    )


def test_connect_form_accepts_pasted_librdkafka_property_names() -> None:
    text = "bootstrap.servers: b1:9092\nsasl.mechanisms: PLAIN\nsasl.username: ops\nsasl.password: 's\\e'"
    assert parse_connection_text(text) == {
        "address": ONE,
        "user": "ops",
        "password": "s\\e",
        "mechanism": "PLAIN",
    }


def test_pasted_file_path_is_rejected_if_the_file_has_no_bootstrap_servers(tmp_path: Path) -> None:
    file = tmp_path / "notes.txt"
    file.write_text("nothing here")
    with pytest.raises(ConfigError, match="has no bootstrap"):
        parse_connection_text(str(file))


def test_pasted_properties_support_line_continuations() -> None:
    module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    jaas = f'sasl.mechanism=PLAIN\nsasl.jaas.config={module} \\\n  username="ops" \\\n  password="a b=c";'
    filled = {"address": TWO, "user": "ops", "password": "a b=c", "mechanism": "PLAIN"}
    for text in (f"bootstrap.servers=b1:9092,\\\n  b2:9092\n{jaas}", f"bootstrap.servers={TWO}\n{jaas}"):
        assert parse_connection_text(text) == parse_connection_text(text.replace("\n", "\r")) == filled


@pytest.mark.parametrize(
    "text",
    [
        "username=ops\npassword=hunter2",
        "#sasl.password=hunter2\nb1:9092",
        "password=hunter2",
        "password: hunter2",
    ],
)
def test_pasted_credentials_without_bootstrap_servers_are_rejected_without_being_echoed(text: str) -> None:
    with pytest.raises(ConfigError, match="has no broker addresses") as refused:
        parse_connection_text(text)
    assert "hunter2" not in str(refused.value)


def test_an_error_in_pasted_text_has_no_line_number() -> None:
    with pytest.raises(ConfigError, match=r"^pasted text: sasl\.password: sasl\.username must also be set"):
        parse_connection_text("# ours\n\n\nsasl.password=x")


def test_pasted_text_with_the_bootstrap_servers_of_two_clusters_is_rejected() -> None:
    with pytest.raises(ConfigError, match="found two clusters, staging:9092 and prod:9092"):
        parse_connection_text("a.bootstrap.servers=staging:9092\nb.bootstrap.servers=prod:9092")
