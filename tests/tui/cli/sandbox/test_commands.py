"""`ktui sandbox`: its options, which sandbox it selects, and its output. No server is started."""

import json
import os
import sys
from dataclasses import replace
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.sandbox import locked_jars
from ktui.adapters.sandbox.artifacts import downloads as jars
from ktui.adapters.sandbox.layout import default_data_dir, new_state, ports_needed
from ktui.adapters.sandbox.nodes.processes import identify
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import ProcessIdentity, SandboxState, load_state, save_state
from ktui.tui.cli.sandbox.choice import (
    SandboxOptions,
    build_sandbox_spec,
    find_sandbox_with_node,
    sandboxes_to_show,
)
from ktui.tui.cli.sandbox.commands import sandbox

GONE = ProcessIdentity(pid=2**22 + 1, started="never")


def save_sandbox(
    mode: SandboxMode,
    directory: Path | None = None,
    *,
    running: bool = False,
    brokers: int = 2,
    kafka_version: str | None = None,
) -> SandboxState:
    """Write the state file of an earlier `up`. A running node gets the PID of this process."""
    data_dir = directory or default_data_dir(mode)
    spec = SandboxSpec(mode, data_dir, brokers, 1, {"a.b": "c"}, kafka_version=kafka_version)
    state = new_state(spec, range(20_000, 20_000 + ports_needed(spec)))
    if running:
        state = state.with_node(replace(state.nodes[0], process=identify(os.getpid()), is_wanted=True))
    data_dir.mkdir(parents=True)
    save_state(data_dir, state)
    return state


def quiet(_: str) -> None:
    return


def test_default_sandbox_has_three_brokers_on_kraft() -> None:
    spec = build_sandbox_spec(SandboxOptions())
    assert (spec.mode, spec.brokers, spec.coordinators) == (SandboxMode.KRAFT, 3, 3)
    assert spec.data_dir == default_data_dir(SandboxMode.KRAFT)
    assert build_sandbox_spec(SandboxOptions(mode="zookeeper")).coordinators == 1


def test_sandbox_reuses_its_saved_settings_for_options_that_are_omitted() -> None:
    save_sandbox(SandboxMode.KRAFT)
    spec = build_sandbox_spec(SandboxOptions(brokers=5))
    assert (spec.brokers, spec.coordinators, dict(spec.properties)) == (5, 1, {"a.b": "c"})
    assert dict(build_sandbox_spec(SandboxOptions(properties=("d=e = f",))).properties) == {"d": "e = f"}


def test_sandbox_defaults_to_zookeeper_for_kafka_2_4_and_to_kraft_for_3_6() -> None:
    assert (
        build_sandbox_spec(SandboxOptions(kafka_version="2.4")).mode,
        build_sandbox_spec(SandboxOptions(kafka_version="3.6")).mode,
    ) == (
        SandboxMode.ZOOKEEPER,
        SandboxMode.KRAFT,
    )
    save_sandbox(SandboxMode.ZOOKEEPER, kafka_version="2.8.2")
    assert build_sandbox_spec(SandboxOptions(mode="zookeeper")).kafka_version == "2.8.2"
    assert build_sandbox_spec(SandboxOptions(mode="zookeeper", kafka_version="3.9")).kafka_version == "3.9.2"
    assert build_sandbox_spec(SandboxOptions()).kafka_version is None


def test_existing_zookeeper_sandbox_stays_in_zookeeper_mode_unless_kafka_4_is_requested(
    tmp_path: Path,
) -> None:
    directory = tmp_path / "z"
    save_sandbox(SandboxMode.ZOOKEEPER, directory)
    assert (
        build_sandbox_spec(SandboxOptions(data_dir=directory, kafka_version="3.6")).mode
        is SandboxMode.ZOOKEEPER
    )
    assert (
        build_sandbox_spec(SandboxOptions(data_dir=directory, kafka_version="4.0")).mode is SandboxMode.KRAFT
    )


@pytest.mark.parametrize("text", ["foo", "=bar", "a b=c", ""])
def test_sandbox_rejects_a_broker_property_that_is_not_a_name_value_pair(text: str) -> None:
    with pytest.raises(click.UsageError, match="expected name=value"):
        build_sandbox_spec(SandboxOptions(properties=(text,)))


def test_sandbox_commands_prefer_a_running_sandbox_to_a_stopped_one() -> None:
    save_sandbox(SandboxMode.KRAFT)
    save_sandbox(SandboxMode.ZOOKEEPER, running=True)
    assert [box.status().mode for box in sandboxes_to_show(SandboxOptions(), quiet)] == [
        SandboxMode.ZOOKEEPER
    ]
    assert find_sandbox_with_node(SandboxOptions(), "broker-1", quiet).status().mode is SandboxMode.ZOOKEEPER


def test_mode_option_is_required_if_the_node_exists_in_both_kraft_and_zookeeper_sandboxes() -> None:
    save_sandbox(SandboxMode.KRAFT, running=True)
    save_sandbox(SandboxMode.ZOOKEEPER, running=True)
    with pytest.raises(click.UsageError, match="--mode kraft or --mode zookeeper"):
        find_sandbox_with_node(SandboxOptions(), "broker-1", quiet)
    assert (
        find_sandbox_with_node(SandboxOptions(), "controller-101", quiet).status().mode is SandboxMode.KRAFT
    )
    assert (
        find_sandbox_with_node(SandboxOptions(mode="zookeeper"), "broker-1", quiet).status().mode
        is SandboxMode.ZOOKEEPER
    )


def test_querying_or_stopping_a_nonexistent_sandbox_exits_0() -> None:
    runner = CliRunner()
    status = runner.invoke(sandbox, ["status"])
    assert (status.exit_code, "No sandbox found" in status.stdout) == (0, True)
    document = json.loads(runner.invoke(sandbox, ["status", "--json", "--mode", "zookeeper"]).stdout)
    assert (document["mode"], document["nodes"], document["bootstrap_servers"]) == ("zookeeper", [], None)
    down = runner.invoke(sandbox, ["down"])
    assert (down.exit_code, down.stdout) == (0, "")
    fault = runner.invoke(sandbox, ["fault", "kill", "broker-1"], standalone_mode=False)
    assert "ktui sandbox up" in str(fault.exception)


def test_sandbox_status_shows_every_node(tmp_path: Path) -> None:
    save_sandbox(SandboxMode.ZOOKEEPER, tmp_path / "z", running=True)
    shown = CliRunner().invoke(sandbox, ["status", "--data-dir", str(tmp_path / "z")]).stdout
    assert f"broker-1     running  127.0.0.1:20000  pid {os.getpid()}" in shown
    assert "broker-2     stopped  127.0.0.1:20001" in shown
    assert "ktui -b 127.0.0.1:20000,127.0.0.1:20001 -z 127.0.0.1:20002" in shown


def test_sandbox_status_json_lists_nodes_and_addresses(tmp_path: Path) -> None:
    save_sandbox(SandboxMode.KRAFT, tmp_path / "k", running=True)
    document = json.loads(
        CliRunner().invoke(sandbox, ["status", "--json", "--data-dir", str(tmp_path / "k")]).stdout
    )
    assert document["nodes"][0] == {
        "metrics_url": None,
        "name": "broker-1", "role": "broker", "id": 1, "host": "127.0.0.1", "port": 20_000, "pid": os.getpid(),
        "controller_port": None,
        "state": "running",
    }  # fmt: skip
    assert document["bootstrap_servers"] == "127.0.0.1:20000,127.0.0.1:20001"
    assert document["bootstrap_controllers"] == "127.0.0.1:20002"
    assert document["zookeeper"] is None
    assert document["data_dir"] == str(tmp_path / "k")


def test_sandbox_options_can_be_placed_before_or_after_the_subcommand(tmp_path: Path) -> None:
    save_sandbox(SandboxMode.ZOOKEEPER, tmp_path / "z")
    runner = CliRunner()
    before = runner.invoke(sandbox, ["--data-dir", str(tmp_path / "z"), "status"]).stdout
    after = runner.invoke(sandbox, ["status", "--data-dir", str(tmp_path / "z")]).stdout
    assert before == after
    assert "zookeeper sandbox" in before


def test_sandbox_status_suggests_the_down_command_if_the_owning_ktui_process_is_gone(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    directory = tmp_path / "k"
    state = save_sandbox(SandboxMode.KRAFT, directory, running=True)
    save_state(directory, replace(state, owner=GONE))
    with pytest.raises(SystemExit) as ended:
        sandbox.main(["status", "--data-dir", str(directory)])
    assert ended.value.code == 0
    assert f"`ktui sandbox down --data-dir {directory}`" in capsys.readouterr().err
    assert load_state(directory) is not None


@pytest.mark.slow
def test_sandbox_up_prints_an_install_command_if_optional_dependencies_are_missing(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setitem(sys.modules, "jgo.config", None)
    monkeypatch.setattr(jars, "locked_jars", lambda release: locked_jars.locked_jars(release)[:1])
    result = CliRunner().invoke(sandbox, ["up"], standalone_mode=False)
    assert isinstance(result.exception, AdapterError)
    assert "sandbox extra" in str(result.exception)
