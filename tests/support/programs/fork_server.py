"""Runs ktui commands as forks of a process that has already imported ktui, which saves most of their CPU time."""

from __future__ import annotations

import gc
import importlib
import json
import os
import pkgutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final, NoReturn

from ktui.adapters.client.connections.blocking._persistence import MARKER, has_persistent_state

ROOT: Final = Path(__file__).resolve().parents[3]


class ForkServer:
    """The process that forks the commands. It kills them when it is closed, or when the tests die."""

    def __init__(self, directory: Path, group: int) -> None:
        self._directory = directory
        self._process = subprocess.Popen(
            [sys.executable, "-m", __name__],
            env={**os.environ, "PYTHONPATH": f"{ROOT / 'src'}{os.pathsep}{ROOT}"},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            group=group,
        )

    def start(self, *words: str) -> Command:
        return Command(self, Path(tempfile.mkdtemp(prefix="ktui-", dir=self._directory)), words)

    def request(self, *request: object) -> int | None:
        self._process.stdin.write(json.dumps(request) + "\n")
        self._process.stdin.flush()
        return json.loads(self._process.stdout.readline())

    def close(self) -> None:
        self._process.communicate()


class Command:
    """A ktui process. `home` is its working directory, and holds its state and output."""

    def __init__(self, server: ForkServer, home: Path, words: Sequence[str]) -> None:
        self._server, self.home, self.words = server, home, words
        self.code: int | None = None
        for name in ("stdout", "stderr"):
            (home / name).touch()
        self._pid = server.request("start", str(home), words)

    def has_exited(self) -> bool:
        if self.code is None:
            self.code = self._server.request("poll", self._pid)
        return self.code is not None

    def kill(self) -> None:
        if self.code is None:
            self.code = self._server.request("kill", self._pid)

    @property
    def stdout(self) -> str:
        return (self.home / "stdout").read_text()

    @property
    def stderr(self) -> str:
        return (self.home / "stderr").read_text()

    @property
    def document(self) -> dict[str, Any]:
        """Return the JSON output, which is empty after an error."""
        return json.loads(self.stdout or "{}")

    def __repr__(self) -> str:
        return f"$ ktui {' '.join(self.words)}\n{self.stdout[-2_000:]}{self.stderr}[exit {self.code}]"


def _run_ktui(home: str, words: Sequence[str]) -> NoReturn:
    try:
        os.chdir(home)
        os.environ.update(XDG_STATE_HOME=home, XDG_CONFIG_HOME=home)
        has_persistent_state()
        os.utime(Path(home, "ktui", MARKER), (0, 0))  # An operator's machine, not a new container.
        for descriptor, path in enumerate((os.devnull, "stdout", "stderr")):
            os.dup2(os.open(path, os.O_RDWR), descriptor)
        sys.argv = ["ktui", *words]
        importlib.import_module("ktui.tui.cli").main()
    finally:
        os._exit(os.EX_SOFTWARE)  # ktui exits the process itself.


def _respond(request: list[Any], children: set[int]) -> int | None:
    action, *arguments = request
    if action == "start":
        children.add(pid := os.fork() or _run_ktui(*arguments))
        return pid
    if action == "kill":
        os.kill(arguments[0], signal.SIGKILL)
    pid, status = os.waitpid(arguments[0], os.WNOHANG if action == "poll" else 0)
    children.discard(pid)
    return os.waitstatus_to_exitcode(status) if pid else None


def main() -> None:
    for package in ("ktui.adapters", "ktui.tui.cli"):
        for module in pkgutil.walk_packages(importlib.import_module(package).__path__, f"{package}."):
            importlib.import_module(module.name)
    gc.freeze()
    children: set[int] = set()
    try:
        for line in sys.stdin:
            os.write(1, json.dumps(_respond(json.loads(line), children)).encode() + b"\n")
    finally:
        for pid in children:
            os.kill(pid, signal.SIGKILL)


if __name__ == "__main__":
    main()
