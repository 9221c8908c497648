"""`ktui connector` and `:connectors` on real Connect workers, in every connector state."""

import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox.connect.sample_connectors import FAILING_SINK, SINK, SOURCE, TOPIC
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.connect_worker import WithConnect
from tests.support.clusters.factory import new_sandbox
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]

PLANTED: Final = "planted-7f3a"
TEXT: Final = "value.converter=org.apache.kafka.connect.storage.StringConverter"


@pytest.fixture(scope="module")
def connect(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WithConnect]:
    yield from WithConnect.running(tmp_path_factory.mktemp("connect"), tmp_path_factory.mktemp("state"))


@pytest.fixture
def console(connect: WithConnect, tmp_path: Path) -> Iterator[Terminal]:
    words = ("--screen", "connectors", "-b", connect.sandbox.bootstrap_servers, *connect.at)
    with Terminal(ktui(*words), env={"XDG_STATE_HOME": str(tmp_path / "state")}) as terminal:
        yield terminal


def row(name: str, state: str) -> Callable[[list[str]], object]:
    return lambda lines: any(name in line and state in line for line in lines)


def header(words: str) -> Callable[[list[str]], object]:
    return lambda lines: words in lines[0]


def test_sandbox_provides_sample_connectors(connect: WithConnect) -> None:
    connect.wait_for(SOURCE, "RUNNING", "RUNNING")
    connect.wait_for(SINK, "RUNNING", "RUNNING")
    connect.wait_for(FAILING_SINK, "RUNNING", "FAILED")
    assert connect.real.ktui("status", *connect.at).returncode == 1
    listed = json.loads(connect.real.done("connector", "list", "--json", *connect.at))["connectors"]
    assert (listed[0]["name"], listed[0]["state"]) == (FAILING_SINK, "RUNNING")
    assert listed[0]["tasks"] == {"running": 0, "failed": 1, "total": 1}


def test_failed_connector_is_inspected_and_restarted_with_four_keystrokes(
    connect: WithConnect, tmp_path: Path
) -> None:
    """The test starts on the Overview, which shows the failure and its cause."""
    connect.wait_for(FAILING_SINK, "RUNNING", "FAILED")
    command = ktui("-b", connect.sandbox.bootstrap_servers, *connect.at)
    with Terminal(command, env={"XDG_STATE_HOME": str(tmp_path)}) as terminal:
        # The header shows the problem a moment before the panel that `enter` acts on.
        terminal.wait_for(row(f"connector {FAILING_SINK} has failed tasks", "ongoing"))
        terminal.press("enter")
        terminal.wait_for("task 0 failed: Unrecognized token 'shipment'")
        terminal.wait_for(row("[tasks]", "enter: show failing record"))
        terminal.press("enter")
        terminal.wait_for(row("from offset 0", "record"))
        terminal.wait_for("shipment 1000 to Oslo")
        terminal.press("escape")
        terminal.wait_for("[tasks]")
        terminal.press("A")
        terminal.wait_for("restarted and")  # the message spans several lines


@pytest.mark.extended
def test_console_shows_connectors_as_running_paused_stopped_or_failed(
    connect: WithConnect, console: Terminal
) -> None:
    console.wait_for(row(SINK, "running"))
    console.wait_for(row(FAILING_SINK, "1 task failed"))
    console.wait_for(header("has failed"))
    for action, state in (
        ("pause", "paused"),
        ("resume", "running"),
        ("stop", "stopped"),
        ("resume", "running"),
    ):
        connect.request(f"/connectors/{SINK}/{action}", method="PUT")
        console.wait_for(row(SINK, state))
    connect.fail_connector("lost-its-file")
    console.wait_for(row("lost-its-file", "failed"))
    console.wait_for(header(" more)"))


def test_failed_sink_connector_runs_again_after_connector_edit_fixes_its_config(connect: WithConnect) -> None:
    done = connect.real.done
    at = connect.at
    connect.wait_for(FAILING_SINK, "RUNNING", "FAILED")
    assert "task 0 failed: Unrecognized token 'shipment'" in done("connector", "describe", FAILING_SINK, *at)
    refusal = connect.real.refused(4, "connector", "restart", FAILING_SINK, *at)
    assert "restarted and failed again: Unrecognized token 'shipment'" in refusal
    assert f"{FAILING_SINK} was changed and is running." in done("connector", "edit", FAILING_SINK, TEXT, *at)


def test_connector_can_be_paused_resumed_stopped_reset_and_deleted_from_the_command_line(
    connect: WithConnect,
) -> None:
    done = connect.real.done
    at = connect.at
    connect.wait_for(SINK, "RUNNING", "RUNNING")
    assert f"{SINK} is paused." in done("connector", "pause", SINK, *at)
    assert f"{SINK} is resumed." in done("connector", "resume", SINK, *at)
    (paused,) = json.loads(done("connector", "pause", SINK, "--json", *at))["connectors"]
    assert (paused["name"], paused["state"]) == (SINK, "PAUSED")
    assert f"{SINK} is stopped." in done("connector", "stop", SINK, "--confirm", SINK, *at)
    offset = ("--offset", f"{TOPIC}:0=7", "--confirm", SINK)
    assert f"{SINK} is set to these offsets." in done("connector", "set-offsets", SINK, *offset, *at)
    offsets = json.loads(done("connector", "offsets", SINK, "--json", *at))["offsets"]
    assert offsets == [
        {"partition": {"kafka_topic": TOPIC, "kafka_partition": 0}, "offset": {"kafka_offset": 7}}
    ]
    assert f"{SINK} is reset." in done("connector", "reset-offsets", SINK, "--confirm", SINK, *at)
    deleted = done("connector", "delete", SINK, "--confirm", SINK, "--json", *at)
    assert json.loads(deleted) == {"connectors": [], "faults": []}
    assert connect.states(SINK) == []


def test_connector_is_created_only_from_a_valid_config_file(connect: WithConnect, tmp_path: Path) -> None:
    file = tmp_path / "new.json"
    at = connect.at
    config = {
        "connector.class": "FileStreamSinkConnector",
        "file": str(tmp_path / "out"),
        "tasks.max": "none",
    }
    file.write_text(json.dumps(config))
    refused = connect.real.ktui("connector", "validate", "new", str(file), *at)
    assert refused.returncode == 1, refused.stderr
    assert "tasks.max: Invalid value none for configuration tasks.max" in refused.stdout
    assert "topics: " in connect.real.refused(1, "connector", "create", "new", str(file), *at)
    file.write_text(
        json.dumps(config | {"tasks.max": "1", "topics": TOPIC, "value.converter": TEXT.split("=")[1]})
    )
    assert connect.real.done("connector", "validate", "new", str(file), *at)
    assert "new was created and is running." in connect.real.done(
        "connector", "create", "new", str(file), *at
    )


def test_connector_secrets_appear_in_no_output_or_file(
    connect: WithConnect, console: Terminal, tmp_path: Path
) -> None:
    """The secret is in a sensitive config, in a URL and in a stack trace."""
    file = tmp_path / "planted.json"
    real = connect.real
    outputs = list[str]()
    config = {
        "connector.class": "FileStreamSinkConnector",
        "topics": TOPIC,
        "file": f"/nowhere/{PLANTED}/out",
        "access.key": PLANTED,
        "connection.url": f"jdbc:pg://me:{PLANTED}@db/x?password={PLANTED}",
    }
    file.write_text(json.dumps(config))
    for words in (
        ("validate", "planted", str(file)),
        ("create", "planted", str(file)),
        ("edit", "planted", "access.key=***", "tasks.max=2"),
        ("edit", "planted", f"access.key={PLANTED}", "tasks.max=1"),
        ("describe", "planted"),
        ("describe", "planted", "--json"),
    ):
        ran = real.ktui("connector", *words, *connect.at, "--log-level", "debug")
        outputs += [ran.stdout, ran.stderr]
    assert connect.request("/connectors/planted/config")["access.key"] == PLANTED
    assert "/nowhere/***/out" in outputs[-2]
    console.wait_for(row("planted", "failed"))
    console.press(":connector planted", "enter")
    console.wait_for("/nowhere/***/out")
    console.press("e")
    console.wait_for("Configuration of planted")
    outputs.append(console.screen())
    kept = [path.read_text() for folder in (real.state, tmp_path / "state") for path in folder.rglob("*.*")]
    assert len(kept) >= 2
    assert not [text for text in (*outputs, *kept) if PLANTED in text]


@pytest.mark.extended
def test_connector_list_succeeds_while_one_of_two_connect_workers_hangs(
    connect: WithConnect, console: Terminal
) -> None:
    """The tasks of a dead worker stay unassigned while the other workers wait for it."""
    # The second worker may get only this connector, and a failed task would hide "worker gone".
    connect.real.done("connector", "edit", FAILING_SINK, TEXT, *connect.at)
    console.wait_for(row(SOURCE, "running"))
    two = new_sandbox(replace(connect.spec, connect_workers=2))
    two.up()
    connect.wait_until_shared()
    two.inject_fault(FaultAction.KILL, "connect-2")
    console.wait_for(lambda lines: any("worker gone" in line for line in lines))
    two.inject_fault(FaultAction.RESTART, "connect-2")
    connect.wait_until_shared()
    two.inject_fault(FaultAction.HANG, "connect-2")
    try:
        assert connect.real.done("connector", "list", *connect.at)
    finally:
        two.inject_fault(FaultAction.RESUME, "connect-2")
