"""Sandboxes whose nodes have both the broker and the controller role. No server is started."""

import json
import os
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from ktui.adapters.sandbox import servers
from ktui.adapters.sandbox.cluster import Sandbox, inspect_sandbox
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.properties import server_properties
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from ktui.adapters.sandbox.state import STATE_FILE, load_state, save_state
from ktui.tui.cli.sandbox.choice import SandboxOptions, build_sandbox_spec
from ktui.tui.cli.sandbox.commands import sandbox
from tests.adapters.sandbox.properties_helpers import DIRECTORY, read, state_of


def test_first_three_brokers_of_a_combined_sandbox_are_also_the_controllers() -> None:
    state = state_of(SandboxMode.KRAFT, brokers=4, is_combined=True)
    settings = [read(server_properties(DIRECTORY, state, node)) for node in state.nodes]
    assert [each["process.roles"] for each in settings] == [*["broker,controller"] * 3, "broker"]
    assert settings[0]["listeners"] == "PLAINTEXT://127.0.0.1:20000,CONTROLLER://127.0.0.1:20001"
    controllers = "127.0.0.1:20001,127.0.0.1:20003,127.0.0.1:20005"
    assert {each["controller.quorum.bootstrap.servers"] for each in settings} == {controllers}
    assert inspect_sandbox(DIRECTORY, SandboxMode.KRAFT, state).bootstrap_controllers == controllers


def test_static_voter_list_uses_the_controller_port_of_a_combined_sandbox_node() -> None:
    state = state_of(SandboxMode.KRAFT, brokers=1, is_combined=True, kafka_version="3.6")
    settings = read(server_properties(DIRECTORY, state, state.nodes[0]))
    assert settings["controller.quorum.voters"] == "1@127.0.0.1:20001"


def test_existing_sandbox_keeps_kraft_combined_mode_when_started_without_options(tmp_path: Path) -> None:
    state = state_of(SandboxMode.KRAFT, brokers=4, is_combined=True)
    save_state(tmp_path, state)
    assert load_state(tmp_path) == state
    spec = build_sandbox_spec(SandboxOptions(data_dir=tmp_path))
    assert (spec.is_combined, spec.brokers, spec.coordinators) == (True, 4, 3)


def test_older_sandbox_state_file_without_controller_ports_still_loads(tmp_path: Path) -> None:
    state = state_of(SandboxMode.KRAFT)
    save_state(tmp_path, state)
    raw = json.loads((tmp_path / STATE_FILE).read_text())
    for node in raw["nodes"]:
        del node["controller_port"]
    (tmp_path / STATE_FILE).write_text(json.dumps(raw))
    assert load_state(tmp_path) == state


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (("--mode", "zookeeper"), "--combined needs KRaft"),
        (("--kafka-version", "2.8"), "--combined needs KRaft"),
        (("--brokers", "2", "--controllers", "3"), "--controllers 3 exceeds --brokers 2"),
    ],
)
@pytest.mark.parametrize("command", [("up",), ()])
def test_combined_sandbox_is_refused_without_kraft_or_with_more_controllers_than_brokers(
    tmp_path: Path, command: tuple[str, ...], options: tuple[str, ...], message: str
) -> None:
    ran = CliRunner().invoke(sandbox, [*command, "--combined", *options, "--data-dir", str(tmp_path / "box")])
    assert isinstance(ran.exception, SandboxError)
    assert message in str(ran.exception)


def test_combined_option_is_refused_for_an_existing_sandbox_with_dedicated_controllers(
    tmp_path: Path,
) -> None:
    save_state(tmp_path, state_of(SandboxMode.KRAFT))
    ran = CliRunner().invoke(sandbox, ["up", "--combined", "--data-dir", str(tmp_path)])
    assert ", 3 brokers, 3 controllers, " in str(ran.exception)


def test_restart_waits_for_a_combined_nodes_broker_only_once_there_is_a_quorum(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    save_state(tmp_path, state_of(SandboxMode.KRAFT, brokers=3, is_combined=True))
    identity = processes.identify(os.getpid())
    monkeypatch.setattr(Sandbox, "_prepare_runtime", Mock())
    monkeypatch.setattr(processes, "kill", Mock())
    monkeypatch.setattr(processes, "send_signal", Mock())
    monkeypatch.setattr(
        servers, "start", lambda _, __, node: servers.StartedServer(replace(node, process=identity), 0)
    )
    monkeypatch.setattr(servers, "is_listening", lambda _: True)
    monkeypatch.setattr(servers, "brokers_known_to", lambda _: frozenset())
    monkeypatch.setattr(servers, "START_TIMEOUT_S", 0)
    box = Sandbox.at(tmp_path)

    assert box.inject_fault(FaultAction.RESTART, "broker-1").nodes[0].state == "running"
    with pytest.raises(SandboxError, match="not ready"):
        box.inject_fault(FaultAction.RESTART, "broker-2")
