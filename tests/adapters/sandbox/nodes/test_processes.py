"""Processes that are found, signalled and never mistaken for others."""

import os
import signal
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from ktui.adapters.sandbox.nodes import processes
from ktui.adapters.sandbox.nodes.processes import AFTER_MARKER, MARKER, ProcessState
from ktui.adapters.sandbox.state import ProcessIdentity
from tests.support.patience import PROCESS_PATIENCE_S

SLEEPER = "import sys, time; print('up', flush=True); time.sleep(600)"


@pytest.fixture(params=["native", "without-setsid"])
def each_python_build(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "without-setsid":
        monkeypatch.setattr(os, "posix_spawn", Mock(side_effect=NotImplementedError))


@pytest.fixture
def sleeper(tmp_path: Path, each_python_build: None) -> Iterator[ProcessIdentity]:
    marked = [f"{MARKER}{tmp_path / 'a folder'}", AFTER_MARKER, "jars"]
    command = [sys.executable, "-c", SLEEPER, *marked]
    process = processes.spawn(command, tmp_path / "log", dict(os.environ))
    processes.wait_for_condition(lambda: (tmp_path / "log").read_text() == "up\n", PROCESS_PATIENCE_S)
    yield process
    processes.kill(process)


@pytest.mark.slow
def test_sandbox_detects_when_a_process_is_suspended_or_resumed_or_terminated(
    sleeper: ProcessIdentity,
) -> None:
    assert processes.process_state(sleeper) is ProcessState.RUNNING
    assert processes.identify(sleeper.pid) == sleeper
    processes.send_signal(sleeper, signal.SIGSTOP)
    assert processes.wait_until_suspended(sleeper, PROCESS_PATIENCE_S)
    assert processes.process_state(sleeper) is ProcessState.SUSPENDED
    processes.send_signal(sleeper, signal.SIGCONT)
    assert processes.wait_for_condition(
        lambda: processes.process_state(sleeper) is ProcessState.RUNNING, PROCESS_PATIENCE_S
    )
    processes.send_signal(sleeper, signal.SIGTERM)
    assert processes.wait_until_gone(sleeper, PROCESS_PATIENCE_S)
    # A zombie counts as gone, and keeps its PID until the next check reaps it.
    assert processes.wait_for_condition(
        lambda: processes.process_state(sleeper) is ProcessState.GONE and not processes.identify(sleeper.pid),
        PROCESS_PATIENCE_S,
    )


@pytest.mark.slow
def test_sandbox_does_not_kill_an_unrelated_process_that_reuses_a_server_pid(
    sleeper: ProcessIdentity,
) -> None:
    earlier = replace(sleeper, started="long ago")
    assert processes.process_state(earlier) is ProcessState.GONE
    processes.kill(earlier)
    assert processes.process_state(sleeper) is ProcessState.RUNNING


@pytest.mark.slow
def test_sandbox_servers_are_found_by_the_directory_on_their_command_line(
    sleeper: ProcessIdentity, tmp_path: Path
) -> None:
    assert processes.servers_by_data_dir()[tmp_path / "a folder"] == [sleeper]
    processes.kill(sleeper)
    assert tmp_path / "a folder" not in processes.servers_by_data_dir()


@pytest.mark.slow
def test_sandbox_process_is_started_in_a_new_unix_session(sleeper: ProcessIdentity) -> None:
    assert os.getsid(sleeper.pid) == sleeper.pid


@pytest.mark.slow
@pytest.mark.usefixtures("each_python_build")
def test_sigterm_stops_a_sandbox_process_even_if_its_parent_ignores_and_blocks_sigterm(
    tmp_path: Path,
) -> None:
    handler = signal.signal(signal.SIGTERM, signal.SIG_IGN)
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    try:
        child = processes.spawn([sys.executable, "-c", SLEEPER], tmp_path / "log", dict(os.environ))
    finally:
        signal.signal(signal.SIGTERM, handler)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    try:
        processes.send_signal(child, signal.SIGTERM)
        assert processes.wait_until_gone(child, PROCESS_PATIENCE_S)
    finally:
        processes.kill(child)


def test_sandbox_node_without_a_process_is_reported_as_gone() -> None:
    assert processes.process_state(None) is ProcessState.GONE
    assert not processes.wait_for_condition(lambda: False, 0.01)


@pytest.mark.slow
def test_sandbox_finds_its_processes_with_ps_if_procfs_is_unavailable(
    sleeper: ProcessIdentity, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(processes, "_PROC", tmp_path / "nothing")
        by_ps = processes.identify(sleeper.pid)
        assert by_ps is not None
        assert processes.process_state(by_ps) is ProcessState.RUNNING
        found = processes.servers_by_data_dir()[tmp_path / "a folder"]
    assert [process.pid for process in found] == [sleeper.pid]
