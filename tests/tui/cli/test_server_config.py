"""The connection settings that `--server-config` and `-c` derive from a file. Nothing here connects."""

import os
from pathlib import Path

import click
import pytest

from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.authentication import server_properties
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.zookeeper.connection.zk_config import load_target_zk_config
from ktui.tui.cli.cluster_switcher import ClusterSwitcher
from ktui.tui.cli.connection_notes import connection_notes
from ktui.tui.cli.options import add_connection_options
from ktui.tui.cli.target import target_from_options
from ktui.tui.profiles.config import config_path
from tests.support.keytool_stores import STORES
from tests.support.sample_files import write_samples

SERVER = ("--server-config", "server.properties")
BROKER = (Address("127.0.0.1", 1),)


@pytest.fixture(autouse=True)
def samples(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("socket.getfqdn", lambda: "this.invalid")
    write_samples(tmp_path, "127.0.0.1:1", "127.0.0.1:2")


def target(*arguments: str) -> ConnectionConfig:
    command = click.command("test")(add_connection_options(lambda **given: target_from_options(given)))
    return command.main(arguments, standalone_mode=False)


def server(settings: str) -> ConnectionConfig:
    Path("server.properties").write_text("\n".join(["log.dirs=/data", *settings.split()]))
    return target(*SERVER)


def test_bootstrap_servers_in_client_properties_are_used_only_if_no_other_address_is_given(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert target("-c", "kcat.conf").bootstrap_servers == BROKER
    assert not target("-c", "kcat.conf", "-z", "127.0.0.1:3").bootstrap_servers
    monkeypatch.setenv("KTUI_BOOTSTRAP_SERVER", "127.0.0.1:4")
    assert target("-c", "kcat.conf").bootstrap_servers[0].port == 4


def test_server_config_supplies_separate_security_settings_for_brokers_and_controllers() -> None:
    found = target(*SERVER)
    assert (found.bootstrap_servers, found.bootstrap_controllers[0].port) == (BROKER, 2)
    assert found.security_for_brokers().reread().principal == "User:admin"
    assert found.security_for_controllers().protocol == "PLAINTEXT"
    assert (found.is_read_only, target(*SERVER, "--allow-writes").is_read_only) == (True, False)
    assert format_ktui_command(["status"], found).count(" ".join(SERVER)) == 1


def test_server_config_address_is_overridden_by_an_option_but_not_by_the_environment(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    config_path().parent.mkdir(parents=True, exist_ok=True)
    config_path().write_text(
        '[profiles.p]\nbootstrap_servers = "127.0.0.1:5"\nvia = "socks5://127.0.0.1:6"\nallow_writes = true\n'
        'protected_topics = ["pay*"]'
    )
    monkeypatch.setenv("KTUI_PROFILE", "p")
    monkeypatch.setenv("KTUI_BOOTSTRAP_SERVER", "127.0.0.1:4")
    found = target(*SERVER)
    assert (found.bootstrap_servers, found.via, found.is_read_only) == (BROKER, None, True)
    assert found.protected_topics == ("pay*",)
    assert target(*SERVER, "-b", "127.0.0.1:7").bootstrap_servers[0].port == 7


@pytest.mark.parametrize(
    ("settings", "address"),
    [
        ("", "this.invalid:9092"),
        ("host.name=old.invalid port=6667", "old.invalid:6667"),
        ("listeners=SSL://:1,plaintext://:2", "this.invalid:2"),
        ("listeners=PLAINTEXT://0.0.0.0:1 advertised.listeners=PLAINTEXT://[::1]:2", "[::1]:2"),
        (
            "listeners=PLAINTEXT://:1,SSL://:2 security.inter.broker.protocol=SSL ssl.keystore.location=unneeded",
            "this.invalid:2",
        ),
    ],
)
def test_bootstrap_address_is_derived_from_the_inter_broker_listener(settings: str, address: str) -> None:
    assert list(map(str, server(settings).bootstrap_servers)) == [address]


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("", (True, False)),
        ("process.roles=broker", (False, True)),
        ("zookeeper.metadata.migration.enable=true", (True, True)),
    ],
)
def test_zookeeper_and_controller_addresses_are_used_together_only_during_a_kraft_migration(
    settings: str, expected: tuple[bool, bool]
) -> None:
    quorum = "controller.quorum.voters=1@[::1]:2 controller.listener.names=C"
    found = server(f"zookeeper.connect=[::1]:3/kafka {quorum} {settings}")
    assert (bool(found.zookeeper), bool(found.bootstrap_controllers)) == expected


def test_zookeeper_sasl_is_skipped_with_a_note_if_the_jaas_file_uses_kerberos() -> None:
    Path("kafka_server_jaas.conf").write_text("Client { a.Krb5LoginModule required useKeyTab=true; };")
    found = server("zookeeper.connect=[::1]:3")
    assert load_target_zk_config(found).sasl is None
    assert "without SASL" in connection_notes(found)[1]


@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        ("process.roles=controller", "only a controller"),
        ("listeners=SSL://:1", "PLAINTEXT is missing"),
        ("listeners=A://:1 inter.broker.listener.name=A", "A has no valid security protocol"),
        ("listeners=SASL_SSL://:1 security.inter.broker.protocol=SASL_SSL", "sasl_ssl.gssapi.*KAFKA_OPTS"),
    ],
)
def test_unusable_server_config_error_names_the_cause(settings: str, cause: str) -> None:
    with pytest.raises(ConfigError, match=cause):
        server(settings)


def test_client_properties_passed_as_server_config_are_rejected_with_a_hint() -> None:
    with pytest.raises(ConfigError, match="use -c"):
        target("--server-config", "client.properties")


def test_server_config_option_counts_as_a_connection_option_when_switching_clusters() -> None:
    command = click.command("test")(add_connection_options(lambda **given: ClusterSwitcher(given, target)))
    assert command.main(SERVER, standalone_mode=False)._has_options
    assert not command.main((), standalone_mode=False)._has_options


@pytest.mark.parametrize("options", [(), ("-c", "kcat.conf")])
def test_startup_note_names_the_controller_credentials_taken_from_the_server_config(
    options: tuple[str, ...],
) -> None:
    Path("kafka_server_jaas.conf").write_text(
        'KafkaServer { a.PlainLoginModule required username="node" password="p"; };'
    )
    server(
        "process.roles=broker controller.quorum.voters=1@[::1]:2 controller.listener.names=SASL_PLAINTEXT "
        "sasl.mechanism.controller.protocol=PLAIN"
    )
    assert "controller credentials (node)" in connection_notes(target(*SERVER, *options))[0]


MODULES = "org.apache.kafka.common.security"
PLAIN = f'{MODULES}.plain.PlainLoginModule required username="admin" password="x";'
SASL = (
    "listeners=SASL_PLAINTEXT://:1 security.inter.broker.protocol=SASL_PLAINTEXT "
    "sasl.mechanism.inter.broker.protocol="
)


@pytest.mark.parametrize(
    ("client", "notes"), [("", 0), ("DigestLoginModule required username=z password=z;", 1)]
)
def test_zookeeper_sasl_is_skipped_if_its_optional_library_is_not_installed(
    client: str, notes: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("ktui.adapters.zookeeper.connection.zk_sasl.find_spec", lambda _: None)
    Path("kafka_server_jaas.conf").write_text(f"KafkaServer {{ {PLAIN} }}; Client {{ {client} }};")
    found = server(f"{SASL}PLAIN zookeeper.connect=127.0.0.1:1")
    assert load_target_zk_config(found).sasl is None
    assert sum("zookeeper-sasl" in note for note in connection_notes(found)) == notes


def test_sasl_plain_falls_back_to_the_scram_credentials_in_the_jaas_file() -> None:
    Path("kafka_server_jaas.conf").write_text(
        f"KafkaServer {{ {MODULES}.scram.ScramLoginModule required username=admin password=secret; "
        f"{MODULES}.plain.PlainLoginModule required user_admin=secret; }};"
    )
    login = server(f"{SASL}PLAIN").security_for_brokers().login
    assert (login.mechanism, login.username, login.password.reveal()) == ("PLAIN", "admin", "secret")


@pytest.mark.parametrize(
    ("mechanism", "setting", "others"),
    [
        (
            "plain",
            "sasl.jaas.config=${s:/f:k}",
            "config.providers=s config.providers.s.class=a.SecurePassProvider",
        ),
        ("plain", "sasl.jaas.config=${env:KTUI_UNSET}", "config.providers=env"),
        (
            "oauthbearer",
            "sasl.login.callback.handler.class=io.strimzi.JaasClientOauthLoginCallbackHandler",
            r"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule\u0020required;",
        ),
    ],
)
def test_error_for_an_unusable_server_property_suggests_a_client_properties_file(
    mechanism: str, setting: str, others: str
) -> None:
    setting = f"listener.name.sasl_plaintext.{mechanism}.{setting}"
    with pytest.raises(ConfigError) as caught:
        server(f"{SASL}{mechanism} {setting} {others}")
    message = str(caught.value)
    assert setting.partition("=")[0] in message
    assert "-c FILE" in message
    assert not any(edit in message for edit in ("Set config.providers", "remove the property"))


def test_server_config_option_is_suggested_if_a_broker_config_is_passed_as_a_client_config() -> None:
    Path("server.properties").write_text("node.id=1\nconfluent.metrics.reporter.security.protocol=SASL_SSL")
    with pytest.raises(ConfigError, match="--server-config"):
        target("-c", "server.properties").security_for_brokers()


def test_server_config_with_a_keystore_password_generator_is_rejected() -> None:
    with pytest.raises(ConfigError, match=r"ssl\.keystore\.password\.generator: .*-c FILE"):
        server(
            "listeners=SSL://:1 security.inter.broker.protocol=SSL ssl.client.auth=required "
            f"ssl.keystore.location={STORES / 'rsa.p12'} ssl.keystore.password.generator=/bin/false"
        )


@pytest.mark.parametrize(
    ("content", "is_own", "expected"),
    [("node.id=1", True, "kafka"), ("acks=all", True, "server"), ("node.id=1", False, "server")],
)
def test_config_discovery_prefers_a_generated_broker_config_if_the_user_owns_the_file(
    content: str, is_own: bool, expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    Path("kafka.properties").write_text(content)
    monkeypatch.setattr(server_properties, "_GENERATED_FILES", {"./kafka.properties": "."})
    monkeypatch.setattr(server_properties, "_USUAL_DIRECTORIES", (".",))
    monkeypatch.setattr(server_properties, "_HOME_VARIABLES", {})
    if not is_own and os.geteuid() == 0:
        os.chown("kafka.properties", 12345, -1)
    elif not is_own:
        monkeypatch.setattr(os, "geteuid", lambda: 12345)
    assert server_properties.find_server_configs() == [f"./{expected}.properties"]
