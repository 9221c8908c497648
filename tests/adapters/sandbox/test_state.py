"""The state file, and the status derived from it."""

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.sandbox.cluster import inspect_sandbox
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import new_state, ports_needed
from ktui.adapters.sandbox.nodes.processes import identify
from ktui.adapters.sandbox.spec import NodeState, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import STATE_FILE, ProcessIdentity, SandboxState, load_state, save_state

GONE = ProcessIdentity(pid=2**22 + 1, started="never")


@pytest.fixture
def state(tmp_path: Path) -> SandboxState:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path, brokers=2, controllers=1, properties={"a.b": "c"})
    return new_state(spec, range(20_000, 20_000 + ports_needed(spec)))


def test_sandbox_state_is_unchanged_after_saving_and_loading(tmp_path: Path, state: SandboxState) -> None:
    me = identify(os.getpid())
    full = replace(state, owner=me, is_formatted=True).with_node(
        replace(state.nodes[0], process=me, is_wanted=True)
    )
    save_state(tmp_path, full)
    assert load_state(tmp_path) == full
    assert list(tmp_path.iterdir()) == [tmp_path / STATE_FILE]


def test_original_sandbox_options_can_be_recovered_from_the_sandbox_state(
    tmp_path: Path, state: SandboxState
) -> None:
    spec = state.spec(tmp_path)
    assert (spec.mode, spec.brokers, spec.controllers, dict(spec.properties)) == (
        SandboxMode.KRAFT,
        2,
        1,
        {"a.b": "c"},
    )


def test_older_sandbox_state_file_without_a_kafka_version_loads_with_a_default_version(
    tmp_path: Path, state: SandboxState
) -> None:
    save_state(tmp_path, state)
    path = tmp_path / STATE_FILE
    raw = json.loads(path.read_text())
    del raw["kafka_version"]
    for mode, version in (("kraft", "4.4.0"), ("zookeeper", "3.9.2")):
        path.write_text(json.dumps(raw | {"mode": mode}))
        loaded = load_state(tmp_path)
        assert loaded == replace(state, mode=SandboxMode(mode), kafka_version=version)


def test_sandbox_status_lists_no_nodes_for_an_empty_directory(tmp_path: Path) -> None:
    assert load_state(tmp_path) is None
    assert inspect_sandbox(tmp_path, SandboxMode.KRAFT, None).nodes == ()


@pytest.mark.parametrize("text", ["", "{", "[]", "{}", '{"format": 99}', '{"format": 1, "mode": "paper"}'])
def test_invalid_sandbox_state_file_is_named_in_the_error(tmp_path: Path, text: str) -> None:
    (tmp_path / STATE_FILE).write_text(text)
    with pytest.raises(SandboxError, match=STATE_FILE):
        load_state(tmp_path)


def test_sandbox_status_distinguishes_running_killed_and_stopped_nodes(
    tmp_path: Path, state: SandboxState
) -> None:
    running = replace(state.nodes[0], process=identify(os.getpid()), is_wanted=True)
    killed = replace(state.nodes[1], process=GONE, is_wanted=True)
    status = inspect_sandbox(tmp_path, SandboxMode.KRAFT, state.with_node(running).with_node(killed))
    assert [node.state for node in status.nodes] == [NodeState.RUNNING, NodeState.KILLED, NodeState.STOPPED]
    assert [node.pid for node in status.nodes] == [os.getpid(), None, None]
    assert status.bootstrap_servers == "127.0.0.1:20000,127.0.0.1:20001"
    assert status.bootstrap_controllers == "127.0.0.1:20002"
    assert status.zookeeper is None
    assert status.is_running
    assert not status.is_fully_running


def test_running_sandbox_is_orphaned_if_the_process_that_owns_it_has_exited(
    tmp_path: Path, state: SandboxState
) -> None:
    me = identify(os.getpid())
    running = state.with_node(replace(state.nodes[0], process=me, is_wanted=True))
    assert inspect_sandbox(tmp_path, SandboxMode.KRAFT, replace(running, owner=GONE)).is_orphaned
    assert not inspect_sandbox(tmp_path, SandboxMode.KRAFT, replace(running, owner=me)).is_orphaned
    assert not inspect_sandbox(tmp_path, SandboxMode.KRAFT, running).is_orphaned
    assert not inspect_sandbox(tmp_path, SandboxMode.KRAFT, replace(state, owner=GONE)).is_orphaned
