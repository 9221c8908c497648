"""Connecting to secured brokers with the files that a host already has, including the brokers' own."""

import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from tests.integration.secured_nodes import (
    CLUSTER_ID,
    SecuredNode,
    combined_node,
    kraft_broker,
    zookeeper_broker,
)
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui
from tests.support.sample_files import PASSWORD, SAMPLES, kafka_opts, write_samples

pytestmark = [pytest.mark.integration, pytest.mark.extended]
WITH_ADDRESS: Final = ("client.properties", "kcat.conf", "application-flat.yml")
WITHOUT_ADDRESS: Final = ("provider-env.properties", "provider-file.properties", "nojaas.properties")
CAUSES: Final = {
    **dict.fromkeys(("application.yml", "kaf.yml", "kafkactl.yml", "rpk.yaml"), "looks like YAML"),
    "dot.env": "looks like an environment file",
    "jaas.conf": "a JAAS file",
    "placeholder.properties": "config.providers=env",
    "secrets.properties": "no Kafka client properties",
    "server.properties": "--server-config",
}


@pytest.fixture(scope="module")
def combined(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecuredNode]:
    with combined_node(tmp_path_factory.mktemp("combined")) as node:
        yield node


@pytest.fixture
def samples(combined: SecuredNode, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    write_samples(tmp_path, combined.sasl, combined.coordinator)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PW", PASSWORD)
    monkeypatch.setenv("KAFKA_OPTS", kafka_opts("jaas.conf"))
    return tmp_path


def run(*arguments: str, code: int = 0) -> str:
    """Run ktui, check its exit code, and return everything that it printed."""
    command = ktui(*arguments, "--timeout", "30")
    result = subprocess.run(command, capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=False)
    output = result.stdout + result.stderr
    assert result.returncode == code, output
    assert PASSWORD not in output
    return output


def test_every_sample_client_config_file_is_covered_by_a_connection_test() -> None:
    assert {*WITH_ADDRESS, *WITHOUT_ADDRESS, *CAUSES} == {sample.name for sample in SAMPLES.iterdir()}


@pytest.mark.parametrize("name", [*WITH_ADDRESS, *WITHOUT_ADDRESS])
def test_topic_list_connects_using_each_supported_kind_of_client_config_file(
    combined: SecuredNode, samples: Path, name: str
) -> None:
    address = () if name in WITH_ADDRESS else ("-b", combined.sasl)
    output = run("topic", "list", "-c", name, *address, "--expect-cluster-id", CLUSTER_ID)
    assert ("Authenticating as admin, from jaas.conf" in output) == (name == "nojaas.properties")


@pytest.mark.parametrize("name", CAUSES)
def test_error_for_an_unusable_client_config_file_names_the_file_and_the_cause(
    combined: SecuredNode, samples: Path, name: str
) -> None:
    output = run("topic", "list", "-b", combined.sasl, "-c", name, code=2)
    assert any(name in line and CAUSES[name] in line for line in output.splitlines()), output


def test_topic_list_authenticates_with_the_broker_credentials_from_server_properties(samples: Path) -> None:
    output = run("topic", "list", "--server-config", "server.properties", "--expect-cluster-id", CLUSTER_ID)
    assert "own credentials (admin)" in output


def test_start_screen_offers_to_connect_with_the_credentials_of_the_broker_in_kafka_home(
    combined: SecuredNode, tmp_path: Path
) -> None:
    (tmp_path / "config").symlink_to(combined.config.parent)
    env = {"KAFKA_HOME": str(tmp_path), "XDG_CONFIG_HOME": str(tmp_path / "profiles")}
    with Terminal(ktui(), env=env) as terminal:
        terminal.wait_for("Use broker's credentials")
        terminal.press("j", "j", "j", "enter")
        terminal.wait_for("own credentials (admin)")
        terminal.wait_for("KRaft")
        assert "read-only" in terminal.screen_text()[0].lower()
    assert not (tmp_path / "profiles").exists()


def check_server_config(node: SecuredNode, topic: str) -> None:
    """Check that the file reaches the broker and its controller or ZooKeeper, and that changes need the flag."""
    option = ("--server-config", str(node.config))
    report = run("doctor", *option)
    assert node.coordinator.partition("/")[0] in report
    create = ("topic", "create", topic, "--replication-factor", "1", *option)
    assert "--allow-writes" in run(*create, code=3)
    assert topic not in node.topics()
    run(*create, "--allow-writes")
    wait_until(lambda: topic in (node.topics() or ()), SERVER_PATIENCE_S, "the topic exists")


def test_ktui_connects_using_the_server_properties_of_a_combined_broker_and_controller(
    combined: SecuredNode,
) -> None:
    check_server_config(combined, "by-combined-node")


def test_ktui_connects_using_the_server_properties_of_a_kraft_broker(
    combined: SecuredNode, tmp_path: Path
) -> None:
    with kraft_broker(tmp_path, combined.coordinator) as node:
        check_server_config(node, "by-kraft-broker")


def test_ktui_connects_using_the_server_properties_of_a_zookeeper_mode_broker(tmp_path: Path) -> None:
    with zookeeper_broker(tmp_path) as node:
        check_server_config(node, "by-zookeeper-broker")
