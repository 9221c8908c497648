"""A sandbox starts and stops, and leaves no process behind however it ends."""

import contextlib
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import psutil
import pytest
from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[attr-defined]

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.spec import NodeState, SandboxMode, SandboxSpec
from tests.integration.sandbox_command import WAIT_S, environment, ktui_sandbox, wait_for
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.integration

KINDS: Final = [
    pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
]
OWNER: Final = """
import sys
from pathlib import Path
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
spec = SandboxSpec(SandboxMode(sys.argv[1]), Path(sys.argv[2]), brokers=1, controllers=1)
Sandbox(spec, is_guarded=True).up()
print("up", flush=True)
sys.stdin.read()
"""


def small(mode: SandboxMode, folder: Path, **properties: str) -> Sandbox:
    """Return a sandbox with one broker and one controller or ZooKeeper, which ends with the test run."""
    return Sandbox(
        SandboxSpec(mode, folder, brokers=1, controllers=1, properties=properties), is_guarded=True
    )


@contextlib.contextmanager
def owner(mode: SandboxMode, folder: Path) -> Iterator[subprocess.Popen[bytes]]:
    """Run a process that has started its own small sandbox."""
    command = [sys.executable, "-c", OWNER, mode.value, str(folder)]
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment())
    try:
        assert process.stdout is not None
        assert process.stdout.readline() == b"up\n"
        yield process
    finally:
        process.kill()
        process.communicate()


def running_in(folder: Path) -> list[Any]:
    return processes.servers_by_data_dir().get(folder, [])


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """Yield a data directory whose servers do not outlive the test."""
    path = tmp_path.resolve() / "it's a folder"
    yield path
    for process in running_in(path):
        processes.kill(process)


@pytest.mark.extended
@pytest.mark.parametrize("mode", KINDS)
def test_sandbox_keeps_its_topics_after_being_stopped_and_started_again(
    mode: SandboxMode, folder: Path
) -> None:
    sandbox = small(mode, folder)
    first = sandbox.up()
    admin = AdminClient({"bootstrap.servers": first.bootstrap_servers})
    admin.create_topics([NewTopic("kept", 2, 1)])["kept"].result(WAIT_S)
    sandbox.down()
    sandbox.down()
    assert running_in(folder) == []
    assert {node.state for node in sandbox.status().nodes} == {NodeState.STOPPED}
    second = sandbox.up()
    assert second.bootstrap_servers == first.bootstrap_servers
    later = AdminClient({"bootstrap.servers": second.bootstrap_servers})
    wait_for(lambda: "kept" in later.list_topics(timeout=WAIT_S).topics)
    sandbox.down(deletes_data=True)
    assert not folder.exists()


@pytest.mark.extended
@pytest.mark.parametrize(("mode", "said"), [
    pytest.param(SandboxMode.KRAFT, "num.io.threads", marks=pytest.mark.kraft),
    pytest.param(SandboxMode.ZOOKEEPER, "broker-1 exited during startup", marks=pytest.mark.zookeeper),
])  # fmt: skip
def test_sandbox_up_reports_the_kafka_error_if_a_node_fails_to_start(
    mode: SandboxMode, said: str, folder: Path
) -> None:
    sandbox = small(mode, folder, **{"num.io.threads": "0"})
    with pytest.raises(SandboxError) as caught:
        sandbox.up()
    assert said in str(caught.value)
    assert "Invalid value 0 for configuration num.io.threads" in str(caught.value)
    assert running_in(folder) == []
    sandbox.down()


@pytest.mark.extended
@pytest.mark.parametrize("mode", KINDS)
def test_sandbox_servers_exit_when_the_process_that_started_them_is_killed(
    mode: SandboxMode, folder: Path
) -> None:
    with owner(mode, folder) as process:
        assert len(running_in(folder)) == 2
        process.kill()
        process.wait()
        wait_for(lambda: not running_in(folder))


@pytest.mark.extended
@pytest.mark.kraft
def test_sandbox_status_finds_orphaned_servers_and_offers_to_stop_them(folder: Path) -> None:
    leave_orphans(SandboxMode.KRAFT, folder)
    status = ktui_sandbox("status", "--data-dir", str(folder))
    assert status.returncode == 0
    assert "an earlier ktui process left a sandbox running" in status.stderr
    for answer, left in (("n", 2), ("y", 0)):
        # The question follows a temporary path, and must not wrap.
        with Terminal(ktui("sandbox", "status", "--data-dir", str(folder)), columns=400) as terminal:
            terminal.wait_for("Stop it now?", WAIT_S)
            terminal.press(answer, "enter")
            assert terminal.wait_exit(WAIT_S) == 0
        assert len(running_in(folder)) == left


@pytest.mark.extended
@pytest.mark.zookeeper
def test_sandbox_up_reuses_servers_left_running_by_an_earlier_ktui_process(folder: Path) -> None:
    leave_orphans(SandboxMode.ZOOKEEPER, folder)
    before = Sandbox.at(folder).status()
    up = ktui_sandbox("up", "--data-dir", str(folder))
    assert (up.returncode, "an earlier ktui process" in up.stderr) == (0, True)
    after = Sandbox.at(folder).status()
    assert not after.is_orphaned
    assert after.nodes == before.nodes
    down = ktui_sandbox("down", "--data-dir", str(folder))
    assert (down.returncode, running_in(folder)) == (0, [])


def leave_orphans(mode: SandboxMode, folder: Path) -> None:
    with owner(mode, folder) as process:
        for child in psutil.Process(process.pid).children():
            if "guardian" in " ".join(child.cmdline()):
                child.kill()
        process.kill()
        process.wait()
    assert Sandbox.at(folder).status().is_orphaned


@pytest.mark.extended
@pytest.mark.kraft
def test_sandbox_down_stops_servers_even_without_the_state_file(folder: Path) -> None:
    sandbox = small(SandboxMode.KRAFT, folder)
    sandbox.up()
    (folder / "sandbox.json").unlink()
    assert len(running_in(folder)) == 2
    sandbox.down()
    assert running_in(folder) == []


@pytest.mark.zookeeper
def test_sandbox_command_prints_the_cluster_status_and_shuts_down_if_there_is_no_terminal(
    tmp_path: Path,
) -> None:
    state = tmp_path.resolve()
    done = ktui_sandbox("--mode", "zookeeper", "--brokers", "1", "--no-traffic", XDG_STATE_HOME=str(state))
    assert done.returncode == 0, done.stderr
    assert "1 of 1 up" in done.stdout
    assert running_in(state / "ktui" / "sandbox" / "zookeeper") == []


@pytest.mark.extended
@pytest.mark.zookeeper
@pytest.mark.parametrize("end", ["left", "console killed", "terminal lost"])
def test_sandbox_servers_stop_regardless_of_how_the_console_exits(end: str, folder: Path) -> None:
    words = ["--mode", "zookeeper", "--brokers", "1", "--data-dir", str(folder)]
    with Terminal(ktui("sandbox", *words)) as terminal:
        terminal.wait_for("1/1 brokers", WAIT_S)
        assert len(running_in(folder)) == 2
        if end == "left":
            terminal.press("q")
            assert terminal.wait_exit(WAIT_S) == 0
        elif end == "console killed":
            psutil.Process(terminal.pid).children()[-1].kill()
            assert terminal.wait_exit(WAIT_S) == 128 + signal.SIGKILL
        else:
            terminal.hang_up()
            assert terminal.wait_exit(WAIT_S) == 128 + signal.SIGHUP
        wait_for(lambda: not running_in(folder))


@pytest.mark.extended(unless=["15"])
@pytest.mark.kraft
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
def test_no_server_is_left_running_if_a_signal_interrupts_sandbox_startup(
    number: signal.Signals, folder: Path
) -> None:
    words = ["--data-dir", str(folder), "--brokers", "1", "--controllers", "1"]
    process = subprocess.Popen(
        [sys.executable, "-m", "ktui", "sandbox", *words],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        env=environment(),
    )
    wait_for(lambda: running_in(folder))
    process.send_signal(number)
    assert process.wait(WAIT_S) == 128 + number
    assert running_in(folder) == []


@pytest.mark.extended
@pytest.mark.kraft
def test_sandbox_uses_the_packaged_java_runtime_if_no_system_java_is_found(
    folder: Path, tmp_path: Path
) -> None:
    empty = tmp_path / "bin"
    empty.mkdir()
    done = ktui_sandbox(
        "--data-dir", str(folder), "--brokers", "1", "--controllers", "1", "--no-traffic",
        PATH=str(empty), JAVA_HOME="",
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    assert "1 of 1 up" in done.stdout
