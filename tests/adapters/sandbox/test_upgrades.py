"""The state and configs of a sandbox that is migrated or upgraded. No server is started."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import with_node_version
from ktui.adapters.sandbox.properties import server_properties
from ktui.adapters.sandbox.spec import SandboxMode
from ktui.adapters.sandbox.state import STATE_FILE, SandboxState, load_state, save_state
from ktui.tui.cli.sandbox.choice import SandboxOptions, build_sandbox_spec
from tests.adapters.sandbox.properties_helpers import DIRECTORY, read, state_of
from tests.support.clusters.migration import with_controller, without_zookeeper


def values(state: SandboxState, key: str) -> list[str | None]:
    nodes = [node for node in state.nodes if node.role != "zookeeper"]
    return [read(server_properties(DIRECTORY, state, node)).get(key) for node in nodes]


def test_role_specific_sandbox_properties_apply_only_to_nodes_with_that_role(tmp_path: Path) -> None:
    roles = {
        "properties": {"a": "all"},
        "broker_properties": {"a": "broker"},
        "controller_properties": {"b": "1"},
    }
    state = state_of(SandboxMode.KRAFT, brokers=1, controllers=1, release_version="4.0", **roles)
    assert (values(state, "a"), values(state, "b")) == (["broker", "all"], [None, "1"])
    save_state(tmp_path, state)
    assert load_state(tmp_path) == state
    assert build_sandbox_spec(SandboxOptions(data_dir=tmp_path)).broker_properties == {"a": "broker"}


def test_older_sandbox_state_file_without_the_fields_for_kafka_upgrades_still_loads(tmp_path: Path) -> None:
    state = state_of(SandboxMode.KRAFT, brokers=1, controllers=1)
    save_state(tmp_path, state)
    raw = json.loads((tmp_path / STATE_FILE).read_text())
    for key in ("broker_properties", "controller_properties", "release_version", "has_static_quorum"):
        del raw[key]
    for node in raw["nodes"]:
        del node["is_migrated"], node["kafka_version"]
    (tmp_path / STATE_FILE).write_text(json.dumps(raw))
    assert load_state(tmp_path) == state


@pytest.mark.parametrize(
    ("mode", "release"),
    [
        (SandboxMode.KRAFT, "4.5"),
        (SandboxMode.KRAFT, "3.2"),
        (SandboxMode.KRAFT, "x"),
        (SandboxMode.ZOOKEEPER, "3.6"),
    ],
)
def test_release_version_option_is_refused_if_invalid_or_used_with_zookeeper(
    mode: SandboxMode, release: str
) -> None:
    with pytest.raises(SandboxError, match="--release-version"):
        state_of(mode, release_version=release)


def test_sandbox_kafka_version_changes_only_when_the_last_node_is_upgraded() -> None:
    state = state_of(SandboxMode.KRAFT, brokers=1, controllers=1, kafka_version="3.6")
    state = with_node_version(state, state.nodes[0], "4.4.0")
    assert state.kafka_version == "3.6.2"
    state = with_node_version(state, state.nodes[1], "4.4.0")
    assert (state.kafka_version, {node.kafka_version for node in state.nodes}) == ("4.4.0", {None})
    assert all(values(state, "controller.quorum.voters"))


def test_sandbox_migration_to_kraft_removes_zookeeper() -> None:
    state = with_controller(state_of(SandboxMode.ZOOKEEPER, brokers=1), "id", 1)
    state = state.with_node(replace(state.nodes[0], is_migrated=True))
    assert values(state, "zookeeper.metadata.migration.enable") == [None, "true"]
    assert values(without_zookeeper(state), "zookeeper.connect") == [None, None]
    assert [node.name for node in without_zookeeper(state).nodes] == ["broker-1", "controller-101"]
