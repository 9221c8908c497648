"""Runs one-shot ktui commands. Start-up is most of their CPU time, so most of them are forked from a warm process.

A warm process hides import faults. Each command, such as `topic list`, therefore gets real starts until it has
succeeded once in the test run. Tests of imports, signals and terminals start their own processes.
"""

import atexit
import os
import subprocess
import sys
import threading
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Final

import click

from ktui.tui.cli.root import LazyGroup
from tests.support import other_work
from tests.support.patience import PROCESS_PATIENCE_S, patient
from tests.support.programs.fork_server import ROOT, ForkServer
from tests.support.virtual_clock import CLOCK

_START: Final = [sys.executable, "-m", "ktui"]
_READ_AT_START: Final = ("PYTHON", "LANG", "LC_", "TZ", "LD_", "KRB5", "OPENSSL")
"""The prefixes of environment variables that would have no effect on a forked process."""
_OTHER_IMPORTS: Final = frozenset(("--json", "--execute"))
"""The options with which a command imports other modules, and needs another real start."""
_lock: Final = threading.Lock()
_succeeded: Path | None = None
_environment: dict[str, str] = {}


def enable_forks(directory: Path) -> None:
    """Start forking commands. The workers share `directory`, which gets a file for each command that has succeeded."""
    global _succeeded, _environment
    _succeeded = directory
    _environment = dict(os.environ)
    directory.mkdir(exist_ok=True)


def run_command(
    command: Sequence[str],
    *,
    env: Mapping[str, str] | None = None,
    input: str | bytes = "",
    timeout: float = PROCESS_PATIENCE_S,
) -> subprocess.CompletedProcess[str]:
    """Run a `python -m ktui` command line like `subprocess.run`, and return its output as text."""
    assert list(command[: len(_START)]) == _START, command
    words = list(map(str, command[len(_START) :]))
    env = dict(os.environ if env is None else env)
    data = input.encode() if isinstance(input, str) else input
    timeout = patient(timeout)
    name = _name_of(words)
    success = (
        _succeeded / " ".join([name, *sorted(_OTHER_IMPORTS.intersection(words))])
        if _succeeded and name
        else None
    )
    if success and success.exists() and _read_at_start(env) == _read_at_start(_environment):
        CLOCK.note_child()
        with _lock:
            server = _server()
        done = server.run(words, env, data, timeout)
    else:
        done = subprocess.run(command, env=env, input=data, capture_output=True, timeout=timeout, check=False)
        if success and done.returncode == 0 and "--help" not in words:
            success.touch()
    stdout, stderr = (output.decode().replace("\r\n", "\n") for output in (done.stdout, done.stderr))
    return subprocess.CompletedProcess(command, done.returncode, stdout, stderr)


def _name_of(words: Sequence[str]) -> str:
    """Return the leading words that name a command."""
    command = LazyGroup()
    names = []
    for word in words:
        command = isinstance(command, click.Group) and command.get_command(click.Context(command), word)
        if not command:
            break
        names.append(word)
    return " ".join(names)


def _read_at_start(env: Mapping[str, str]) -> set[tuple[str, str]]:
    return {item for item in env.items() if item[0].startswith(_READ_AT_START)} - {
        ("PYTHONPATH", str(ROOT / "src"))
    }


@cache
def _server() -> ForkServer:
    server = ForkServer(_succeeded, env=_environment)
    other_work.children.discard(server._process)  # While it idles, no test waits for it.
    atexit.register(server.close)
    return server
