"""Each client property is applied, irrelevant, or named once by the commands that it would affect."""

from pathlib import Path

import click
import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.connection_notes import connection_notes
from ktui.tui.cli.property_report import property_lines
from ktui.tui.profiles.client_settings import parse_client_security
from ktui.tui.profiles.table import ConfigTable

APPLICATION = {
    "security.protocol": "SASL_SSL", "sasl.mechanisms": "PLAIN", "sasl.username": "ops", "sasl.password": "hunter2",
    "ssl.enabled.protocols": "TLSv1.2,TLSv1.1", "group.id": "billing", "acks": "all", "linger.ms": "5",
    "enable.auto.commit": "false", "session.timeout.ms": "45000", "client.dns.lookup": "use_all_dns_ips",
    "key.deserializer": "org.apache.kafka.common.serialization.StringDeserializer", "isolation.level": "read_committed",
}  # fmt: skip


def file_target(directory: Path, properties: dict[str, str]) -> ConnectionConfig:
    path = directory / "client.properties"
    path.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
    return ConnectionConfig(command_config=str(path))


def notes(command: str, target: ConnectionConfig) -> tuple[str, ...]:
    with click.Context(click.Command(command), click.Context(click.Group())):
        return connection_notes(target)


@pytest.mark.parametrize(
    ("name", "value", "commands"),
    [
        ("retries", "3", ""),
        ("isolation.level", "read_uncommitted", "tail"),
        ("partitioner", "consistent_random", "produce"),
        ("schema.registry.url", "http://ops:hunter2@127.0.0.1", "tail produce"),
        ("basic.auth.user.info", "ops:hunter2", "tail produce"),
        ("bearer.auth.token", "hunter2", "tail produce"),
        ("schema.registry.ssl.truststore.location", "ca.pem", "tail produce"),
        ("client.id", "billing", "status tail produce"),
        ("ssl.trustore.password", "hunter2", "status tail produce"),
        ("ssl.cipher.suites", "TLS_UNKNOWN", "status tail produce"),
        ("ssl.curves.list", "P-384", "status tail produce"),
    ],
)
def test_ignored_property_is_named_without_its_value(
    tmp_path: Path, name: str, value: str, commands: str
) -> None:
    properties = {**APPLICATION, name: value}
    security = parse_client_security(
        ConfigTable(properties, (), "config.toml", ""), takes_inline_secrets=True
    )
    for target in file_target(tmp_path, properties), ConnectionConfig(security=security, name="dev"):
        for command in ("status", "tail", "produce"):
            found = [(name in note, value in note) for note in notes(command, target)]
            assert found == [(True, False)] * (command in commands)
        listed = "\n".join(property_lines(target))
        assert [each for each in (*properties, "hunter2") if each not in listed] == ["hunter2"]


def test_many_unknown_properties_share_one_short_note_that_hides_stray_text(tmp_path: Path) -> None:
    unknown = {f"shop.{first}{second}": "1" for first in "abcdefgh" for second in "abcdefgh"}
    (note,) = notes("status", file_target(tmp_path, {**APPLICATION, "hunter2": "", **unknown}))
    assert (note.count("shop."), "hunter2" in note, "60 more" in note) == (4, False, True)
