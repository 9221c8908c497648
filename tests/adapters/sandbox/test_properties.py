"""The servers' configuration files."""

from pathlib import Path

import pytest

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import check_spec, new_id
from ktui.adapters.sandbox.properties import (
    check_properties,
    properties_text,
    server_properties,
    zookeeper_properties,
)
from ktui.adapters.sandbox.spec import Role, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import Node, SandboxState
from tests.adapters.sandbox.properties_helpers import DIRECTORY, read, state_of
from tests.support.clusters.migration import with_controller


def named(state: SandboxState, name: str) -> Node:
    return next(node for node in state.nodes if node.name == name)


def test_sandbox_kraft_broker_config_has_its_node_id_and_every_controller_address() -> None:
    state = state_of(SandboxMode.KRAFT)
    settings = read(server_properties(DIRECTORY, state, named(state, "broker-2")))
    assert settings["process.roles"] == "broker"
    assert settings["node.id"] == "2"
    assert settings["listeners"] == "PLAINTEXT://127.0.0.1:20001"
    assert (
        settings["controller.quorum.bootstrap.servers"] == "127.0.0.1:20003,127.0.0.1:20004,127.0.0.1:20005"
    )
    assert settings["log.dirs"] == "/data/data/broker-2"
    assert settings["broker.session.timeout.ms"] == "2000"
    assert settings["auto.create.topics.enable"] == "false"


def test_sandbox_brokers_and_controller_get_the_same_kraft_migration_settings() -> None:
    state = with_controller(state_of(SandboxMode.ZOOKEEPER), "id", 20_900)
    assert state.spec(DIRECTORY).controllers == 1
    both = {
        "zookeeper.metadata.migration.enable": "true",
        "zookeeper.connect": "127.0.0.1:20003",
        "controller.quorum.voters": "101@127.0.0.1:20900",
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
    }
    broker = read(server_properties(DIRECTORY, state, named(state, "broker-2")))
    assert both.items() <= broker.items()
    assert (broker["broker.id"], broker["listeners"]) == ("2", "PLAINTEXT://127.0.0.1:20001")
    assert "process.roles" not in broker
    controller = read(server_properties(DIRECTORY, state, named(state, "controller-101")))
    assert both.items() <= controller.items()
    assert (controller["process.roles"], controller["node.id"]) == ("controller", "101")
    assert controller["listeners"] == "CONTROLLER://127.0.0.1:20900"
    assert "broker.id" not in controller


def test_dedicated_sandbox_controller_has_only_a_controller_listener() -> None:
    state = state_of(SandboxMode.KRAFT)
    settings = read(server_properties(DIRECTORY, state, named(state, "controller-102")))
    assert settings["process.roles"] == "controller"
    assert settings["listeners"] == "CONTROLLER://127.0.0.1:20004"
    assert "broker.rack" not in settings


def test_sandbox_zookeeper_mode_broker_has_no_quorum_settings() -> None:
    state = state_of(SandboxMode.ZOOKEEPER)
    settings = read(server_properties(DIRECTORY, state, named(state, "broker-1")))
    assert settings["zookeeper.connect"] == "127.0.0.1:20003"
    assert settings["zookeeper.session.timeout.ms"] == "2000"
    assert not [name for name in settings if name.startswith("controller.quorum") or name == "process.roles"]


def test_server_properties_set_by_the_user_override_the_sandbox_defaults() -> None:
    state = state_of(
        SandboxMode.KRAFT, properties={"auto.create.topics.enable": "true", "delete.topic.enable": "false"}
    )
    settings = read(server_properties(DIRECTORY, state, state.nodes[0]))
    assert settings["auto.create.topics.enable"] == "true"
    assert settings["delete.topic.enable"] == "false"


def test_sandbox_internal_topic_replication_factor_is_capped_at_the_broker_count() -> None:
    for brokers, replicas in ((1, "1"), (2, "2"), (5, "3")):
        state = state_of(SandboxMode.KRAFT, brokers=brokers)
        settings = read(server_properties(DIRECTORY, state, state.nodes[0]))
        assert settings["offsets.topic.replication.factor"] == replicas
        assert settings["share.coordinator.state.topic.replication.factor"] == replicas


def test_zookeeper_config_has_server_entries_only_for_a_multi_node_ensemble() -> None:
    single = state_of(SandboxMode.ZOOKEEPER)
    ensemble = state_of(SandboxMode.ZOOKEEPER, controllers=3)
    alone = read(zookeeper_properties(DIRECTORY, single, named(single, "zookeeper-1")))
    assert not [name for name in alone if name.startswith("server.")]
    member = read(zookeeper_properties(DIRECTORY, ensemble, named(ensemble, "zookeeper-2")))
    assert member["clientPort"] == "20006"
    assert member["server.1"] == "127.0.0.1:20004:20005"
    assert len({port for node in ensemble.nodes for port in (node.port, *node.peer_ports)}) == 12


def test_special_characters_are_escaped_in_sandbox_properties_files() -> None:
    assert properties_text({"a": "C:\\x=ü\n😀"}) == "a=C:\\\\x\\=\\u00fc\\n\\ud83d\\ude00\n"


def test_sandbox_refuses_a_user_override_of_node_id() -> None:
    with pytest.raises(SandboxError, match=r"node\.id is managed by the sandbox"):
        check_properties({"node.id": "7"})


@pytest.mark.parametrize(
    ("spec", "message"),
    [
        (SandboxSpec(SandboxMode.KRAFT, DIRECTORY, brokers=0), "1 to 30 brokers, not 0"),
        (SandboxSpec(SandboxMode.KRAFT, DIRECTORY, controllers=31), "1 to 30 controllers, not 31"),
        (SandboxSpec(SandboxMode.KRAFT, Path("/a,b")), "comma"),
    ],
)
def test_sandbox_rejects_out_of_range_node_counts_and_a_directory_with_a_comma(
    spec: SandboxSpec, message: str
) -> None:
    with pytest.raises(SandboxError, match=message):
        check_spec(spec)


def test_generated_kafka_uuids_are_unique_and_never_start_with_a_dash() -> None:
    ids = {new_id() for _ in range(500)}
    assert len(ids) == 500
    assert {len(text) for text in ids} == {22}
    assert not any(text.startswith("-") for text in ids)


def test_sandbox_nodes_are_named_by_role_and_id() -> None:
    names = [node.name for node in state_of(SandboxMode.KRAFT).nodes]
    assert names == ["broker-1", "broker-2", "broker-3", "controller-101", "controller-102", "controller-103"]
    assert [node.name for node in state_of(SandboxMode.ZOOKEEPER).nodes_with_role(Role.ZOOKEEPER)] == [
        "zookeeper-1"
    ]
