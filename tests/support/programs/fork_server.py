"""Runs ktui commands as forks of a process that has already imported ktui, which saves most of their CPU time."""

import gc
import importlib
import json
import os
import pkgutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final, NoReturn

ROOT: Final = Path(__file__).resolve().parents[3]
_POLL_S: Final = 0.002
_PREFIX: Final = "ktui._" if find_spec("ktui._adapters") else "ktui."
"""Only 0.7.0 has these underscores."""


class ForkServer:
    """The process that forks the commands. It kills them when it is closed, or when the tests die."""

    def __init__(
        self,
        directory: Path,
        group: int | None = None,
        env: Mapping[str, str] = os.environ,
        python: Path | None = None,
    ) -> None:
        """Start the process. Another `python` brings its own ktui."""
        self._directory = directory
        self._lock = threading.Lock()
        self._process = subprocess.Popen(
            [python or sys.executable, "-m", __name__],
            env={**env, "PYTHONPATH": str(ROOT) if python else f"{ROOT / 'src'}{os.pathsep}{ROOT}"},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            group=group,
        )

    def start(self, *words: str) -> Command:
        return Command(self, Path(tempfile.mkdtemp(prefix="ktui-", dir=self._directory)), words)

    def run(
        self, words: Sequence[str], env: dict[str, str], data: bytes, timeout_s: float
    ) -> subprocess.CompletedProcess[bytes]:
        """Run a command in the current directory with pipes for its streams. Raises TimeoutExpired."""
        with tempfile.TemporaryDirectory(dir=self._directory) as directory, ThreadPoolExecutor(3) as threads:
            pipes = [Path(directory, name) for name in ("stdin", "stdout", "stderr")]
            for pipe in pipes:
                os.mkfifo(pipe)
            pid = self.request("run", words, env, str(Path.cwd()), list(map(str, pipes)))
            threads.submit(pipes[0].write_bytes, data)  # This fails if the command does not read it all.
            outputs = [threads.submit(pipe.read_bytes) for pipe in pipes[1:]]
            try:
                if wait(outputs, timeout_s).not_done:
                    raise subprocess.TimeoutExpired(words, timeout_s)
                while (code := self.request("poll", pid)) is None:
                    time.sleep(_POLL_S)
            except BaseException:
                self.request("kill", pid)
                for pipe in pipes:  # Release the threads if the command had not opened its ends yet.
                    os.close(os.open(pipe, os.O_RDWR))
                raise
            return subprocess.CompletedProcess(words, code, *(output.result() for output in outputs))

    def request(self, *request: object) -> int | None:
        with self._lock:
            self._process.stdin.write(json.dumps(request) + "\n")
            self._process.stdin.flush()
            return json.loads(self._process.stdout.readline())

    def close(self) -> None:
        self._process.communicate()


class Command:
    """A ktui process. `home` is its working directory, and holds its state and output."""

    def __init__(self, server: ForkServer, home: Path, words: Sequence[str]) -> None:
        self._server = server
        self.home = home
        self.words = words
        self.code: int | None = None
        for name in ("stdout", "stderr"):
            (home / name).touch()
        self._pid = server.request("start", words, str(home))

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


def _enter_home(home: str) -> None:
    from ktui.adapters.client.connections.blocking.persistence import MARKER, has_persistent_state

    os.chdir(home)
    os.environ.update(XDG_STATE_HOME=home, XDG_CONFIG_HOME=home)
    has_persistent_state()
    os.utime(Path(home, "ktui", MARKER), (0, 0))  # An operator's machine, not a new container.
    _redirect((os.devnull, "stdout", "stderr"))


def _inherit(env: Mapping[str, str], directory: str, streams: Sequence[str]) -> None:
    _redirect(streams)
    os.chdir(directory)
    os.environ.clear()
    os.environ.update(env)


def _redirect(streams: Sequence[str]) -> None:
    for descriptor, path in enumerate(streams):
        opened = os.open(path, os.O_WRONLY if descriptor else os.O_RDONLY)
        os.dup2(opened, descriptor)
        os.close(opened)


def _run_ktui(action: str, words: Sequence[str], *setting: Any) -> NoReturn:
    try:
        (_enter_home if action == "start" else _inherit)(*setting)
        sys.argv = ["ktui", *words]
        importlib.import_module(f"{_PREFIX}tui.cli").main()
    finally:
        os._exit(os.EX_SOFTWARE)  # ktui exits the process itself.


def _respond(request: list[Any], children: set[int]) -> int | None:
    action, *arguments = request
    if action in ("start", "run"):
        children.add(pid := os.fork() or _run_ktui(*request))
        return pid
    if action == "kill":
        os.kill(arguments[0], signal.SIGKILL)
    pid, status = os.waitpid(arguments[0], os.WNOHANG if action == "poll" else 0)
    children.discard(pid)
    return os.waitstatus_to_exitcode(status) if pid else None


def main() -> None:
    gc.disable()  # As ktui does during its own imports.
    for package in (f"{_PREFIX}adapters", f"{_PREFIX}tui.cli"):
        for module in pkgutil.walk_packages(importlib.import_module(package).__path__, f"{package}."):
            importlib.import_module(module.name)
    gc.freeze()
    children: set[int] = set()
    try:
        # A reader of its own leaves `sys.stdin` unused for the commands.
        for line in os.fdopen(0, closefd=False):
            os.write(1, json.dumps(_respond(json.loads(line), children)).encode() + b"\n")
    finally:
        for pid in children:
            os.kill(pid, signal.SIGKILL)


if __name__ == "__main__":
    main()
