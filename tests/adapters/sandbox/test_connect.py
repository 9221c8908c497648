"""A Connect worker in a sandbox. No server is started."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from ktui.adapters.sandbox import cluster
from ktui.adapters.sandbox.cluster import Sandbox, inspect_sandbox
from ktui.adapters.sandbox.connect.worker_properties import RELEASE, worker_properties
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import new_state, ports_needed
from ktui.adapters.sandbox.locked_jars import locked_jars
from ktui.adapters.sandbox.nodes.processes import ProcessState
from ktui.adapters.sandbox.spec import Role, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import SandboxState, load_state, save_state


def state_of(spec: SandboxSpec) -> SandboxState:
    return new_state(spec, range(20_000, 20_000 + ports_needed(spec)))


def test_sandbox_connect_worker_is_configured_with_every_broker_address(tmp_path: Path) -> None:
    state = state_of(SandboxSpec(SandboxMode.KRAFT, tmp_path, 2, 1, connect_workers=1))
    worker = state.nodes[-1]
    assert (worker.name, worker.port) == ("connect-1", 20_003)
    settings = worker_properties(tmp_path, state, worker).splitlines()
    assert "bootstrap.servers=127.0.0.1:20000,127.0.0.1:20001" in settings
    assert "listeners=http://127.0.0.1:20003" in settings
    assert "config.storage.replication.factor=2" in settings
    assert inspect_sandbox(tmp_path, SandboxMode.KRAFT, state).kafka_connect == "http://127.0.0.1:20003"


def test_sandbox_keeps_its_connect_worker_when_restarted_without_the_connect_option(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def no_java() -> Path:
        raise SandboxError("no Java")

    monkeypatch.setattr(cluster, "find_java", no_java)
    spec = SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path, 1, 1)
    save_state(tmp_path, state_of(spec))
    for requested in (replace(spec, connect_workers=1), spec):
        with pytest.raises(SandboxError, match="no Java"):
            Sandbox(requested).up()
        state = load_state(tmp_path)
        assert state is not None
        assert [node.name for node in state.nodes] == ["broker-1", "zookeeper-1", "connect-1"]
        assert len(state.nodes_with_role(Role.CONNECT)) == 1


def test_connect_jars_all_belong_to_the_same_release() -> None:
    of_connect = {jar.version for jar in locked_jars(RELEASE) if jar.artifact.startswith("connect-")}
    assert of_connect == {RELEASE.removeprefix("connect-")}


def test_sandbox_kills_only_the_connect_worker_if_creating_the_sample_connectors_fails(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The cluster was running before."""
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path, brokers=1, controllers=1, connect_workers=1)
    state = state_of(spec)
    killed: list[Role] = []

    def refuse(*_: object) -> None:
        raise SandboxError("the connector is not taken")

    monkeypatch.setattr(Sandbox, "_prepare_runtime", lambda _: None)
    monkeypatch.setattr(
        cluster.faults,
        "node_process_state",
        lambda node: ProcessState.GONE if node.role is Role.CONNECT else ProcessState.RUNNING,
    )
    monkeypatch.setattr(cluster.faults, "kill", lambda node: killed.append(node.role))
    monkeypatch.setattr(cluster.servers, "start", lambda _, __, node: SimpleNamespace(node=node))
    monkeypatch.setattr(cluster.servers, "track_running", lambda _, node: SimpleNamespace(node=node))
    monkeypatch.setattr(cluster.servers, "wait_until_serving", lambda *_, **__: None)
    monkeypatch.setattr(cluster, "create_sample_connectors", refuse)
    with pytest.raises(SandboxError, match="is not taken"):
        Sandbox(spec)._start_cluster(state, is_first_owner=False)
    assert killed == [Role.CONNECT]
