"""The precedence of connection options, the profile and the environment."""

from pathlib import Path

import click
import pytest
from click.testing import CliRunner
from platformdirs import user_config_path

from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.authentication.security import SecurityProtocol
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.options import connection_options

CONFIG = """
[profiles.prod]
bootstrap_servers = "prod:9092"
zookeeper = "zk:2181"
command_config = "prod.properties"
environment = "production"
protected_topics = ["a*"]
[profiles.safe]
bootstrap_servers = "safe:9092"
[profiles.safe.client]
"security.protocol" = "SSL"
"client.rack" = "r3"
[profiles.far]
bootstrap_servers = "far:9092"
via = "socks5://ann:hunter2@gate:1080"
addresses = { "b1" = "127.0.0.1", "b2:9092" = "localhost:19092", "[::2]:9092" = "[::1]:3" }
"""


@pytest.fixture(autouse=True)
def config() -> Path:
    file = user_config_path("ktui", appauthor=False) / "config.toml"
    file.parent.mkdir(parents=True)
    file.write_text(CONFIG)
    file.chmod(0o600)
    return file


def target(*arguments: str, **environment: str) -> ConnectionConfig:
    taken: list[ConnectionConfig] = []

    @click.command
    @connection_options
    def command(target: ConnectionConfig) -> None:
        taken.append(target)

    done = CliRunner().invoke(command, arguments, env=environment, catch_exceptions=False)
    assert done.exit_code == 0, done.output
    return taken[0]


def test_profile_supplies_the_addresses_and_the_protected_topics(config: Path) -> None:
    resolved = target("-p", "prod")
    assert resolved.bootstrap_servers == (Address("prod", 9092),)
    assert (resolved.zookeeper, resolved.name, resolved.environment) == ("zk:2181", "prod", "production")
    assert resolved.command_config == str(config.parent / "prod.properties")
    assert resolved.protected_topics == ("a*",)
    assert (resolved.is_read_only, resolved.allows_writes) == (False, False)


def test_bootstrap_server_option_discards_the_profiles_broker_and_zookeeper_addresses() -> None:
    resolved = target("-p", "prod", "-b", "other:1")
    assert resolved.bootstrap_servers == (Address("other", 1),)
    assert resolved.zookeeper is None
    assert resolved.environment == "production"


def test_profile_option_overrides_addresses_from_environment_variables() -> None:
    resolved = target("-p", "prod", KTUI_BOOTSTRAP_SERVER="elsewhere:1", KTUI_ZOOKEEPER="elsewhere:2")
    assert resolved.bootstrap_servers == (Address("prod", 9092),)
    assert resolved.zookeeper == "zk:2181"


def test_bootstrap_server_variable_overrides_a_profile_selected_through_the_environment() -> None:
    resolved = target(KTUI_PROFILE="prod", KTUI_BOOTSTRAP_SERVER="elsewhere:1")
    assert resolved.bootstrap_servers == (Address("elsewhere", 1),)
    assert resolved.name == "prod"


def test_command_config_option_replaces_the_tls_settings_of_the_profile() -> None:
    security = target("-p", "safe").security
    assert security is not None
    assert security.protocol is SecurityProtocol.SSL
    assert target("-p", "safe", "-c", "x.properties").security is None


def test_client_rack_of_the_profile_is_ignored_if_a_command_config_is_given() -> None:
    assert target("-p", "safe").rack == "r3"
    assert target("-p", "safe", "-c", "other.properties").rack is None
    assert target("-p", "prod").rack is None


def test_read_only_and_allow_writes_options_apply_on_top_of_a_profile() -> None:
    assert target("-p", "prod", "--read-only").is_read_only
    assert target("-p", "prod", "--allow-writes").allows_writes


def test_expected_cluster_id_ignores_a_trailing_line_ending() -> None:
    assert target("-b", "h:1", "--expect-cluster-id", "7qXcPf2uQ4Gd1xkzJw9s3A\r").expect_cluster_id == (
        "7qXcPf2uQ4Gd1xkzJw9s3A"
    )


def test_proxy_given_on_the_command_line_overrides_the_proxy_in_the_profile() -> None:
    """The option overrides the profile, and the password is never shown."""
    resolved = target("-p", "far")
    assert resolved.via is not None
    assert resolved.via.label == "socks5://***@gate:1080"
    assert resolved.typed_words == ()
    assert resolved.places == {
        "b1": ("127.0.0.1", None), "b2:9092": ("localhost", 19092), "[::2]:9092": ("::1", 3),
    }  # fmt: skip
    assert resolved.security_for_brokers().via is resolved.via
    typed = target("-p", "far", "--via", "nc -x http://ann:h@hunter2@p {host} {port}")
    assert typed.typed_words == ("--via", "TUNNEL_COMMAND")
    assert typed.places == {}
    assert "hunter2" not in f"{resolved} {typed}"
    line = format_ktui_command(["topic", "list"], typed)
    assert line == "ktui topic list --profile far --via TUNNEL_COMMAND"
    of_environment = target("-b", "a:1", KTUI_VIA="http://gate")
    assert of_environment.via is not None
    assert of_environment.via.label == "http://gate:80"


@pytest.mark.parametrize(
    ("setting", "reason"),
    [
        ('via = "ftp://h"', "profiles.x.via: ftp:// is not supported"),
        ('addresses = { b1 = "a:b" }', "profiles.x.addresses.b1: 'a:b': the port must be a number"),
        ("addresses = { b1 = 3 }", "profiles.x.addresses.b1: must be a non-empty string"),
    ],
)
def test_profile_is_rejected_if_its_proxy_url_or_address_mapping_is_invalid(
    config: Path, setting: str, reason: str
) -> None:
    config.write_text(f'[profiles.x]\nbootstrap_servers = "a:1"\n{setting}\n')
    command = click.command(connection_options(lambda target: None))
    error = CliRunner().invoke(command, ["-p", "x"]).exception
    assert isinstance(error, ConfigError)
    assert reason in str(error)
    assert str(error).count(str(config)) == 1


def test_suggested_ktui_command_includes_the_options_that_override_the_profile() -> None:
    typed = target("-p", "far", "-b", "staging:9092", "-c", "staging.properties")
    assert format_ktui_command(["topic", "list"], typed) == (
        "ktui topic list --profile far --bootstrap-server staging:9092 --command-config staging.properties"
    )


@pytest.mark.parametrize(
    ("via", "typed"),
    [
        ("ssh:ops@bastion", "ssh:ops@bastion"),
        ("socks5://gate:1080", "socks5://gate:1080"),
        ("http://ann:hunter2@gate", "PROXY_URL"),
        ("sshpass -p hunter2 ssh -W {host}:{port} gate", "TUNNEL_COMMAND"),
    ],
)
def test_suggested_commands_repeat_only_a_tunnel_that_they_would_not_inherit(via, typed):
    assert target("-b", "a:1", "--via", via).typed_words == ("--via", typed)
    assert target("-b", "a:1", KTUI_VIA=via).typed_words == ()
    # `--profile` makes the suggested command ignore the environment.
    assert target(KTUI_PROFILE="far", KTUI_VIA=via).typed_words == ("--via", typed)
    if typed != via:
        with pytest.raises(ConfigError, match="--via"):
            target("-b", "a:1", "--via", typed)
