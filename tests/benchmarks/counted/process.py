"""Drives one version of ktui in its own process, on virtual time, and reads its counts."""

import marshal
import os
import re
import socket
import subprocess
import termios
from collections.abc import Callable, Container, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import cache
from pathlib import Path
from select import select
from tempfile import TemporaryDirectory
from typing import Any, Final, Literal

import pyte

from tests.benchmarks.counted.brokers import BusyCluster
from tests.benchmarks.counted.network import Network

Mode = Literal["calls", "instructions", "functions", "nothing"]
"""What a process counts. Counting calls takes instructions, so those need a run of their own."""
Counts = dict[str, int]
Scenario = Callable[["Process"], Counts]
"""A function that does some work, checks its result and returns its counts."""

COLUMNS = 120
LINES = 40
KEY_INTERVAL_S: Final = 0.1
VIRTUAL_LIMIT_S: Final = 60
REAL_LIMIT_S: Final = 900
"""The time after which a process that does not become idle is considered hung."""
_VALGRIND: Final = ("valgrind", "--tool=cachegrind", "--cache-sim=no", "--log-file=valgrind.log")
_ENVIRONMENT: Final = {
    "PYTHONHASHSEED": "0",
    "LC_ALL": "C.UTF-8",
    "TERM": "xterm-256color",
    "TZ": "UTC",
    # Only `.venv` has the import hook of setuptools.
    "SETUPTOOLS_USE_DISTUTILS": "stdlib",
    # Valgrind would count one instruction for each byte that `rep movsb` copies.
    "GLIBC_TUNABLES": "glibc.cpu.hwcaps=-ERMS",
}


@cache
def _checkout(python: Path) -> str:
    """Return the checkout of an interpreter's ktui, whose own workloads know the names of that version."""
    found = subprocess.check_output([python, "-Pc", "import ktui; print(ktui.__file__)"], env={}, text=True)
    return str(Path(found.strip()).parents[2])


class ScenarioError(Exception):
    """A scenario did not do its work, so its counts mean nothing."""


class Process(ExitStack):
    """An interpreter with its own home directory, terminal and cluster. It runs only while a method waits for it."""

    def __init__(self, python: Path, cluster: BusyCluster, mode: Mode = "calls") -> None:
        super().__init__()
        self._python = python
        self.cluster = cluster
        self._mode = mode
        self.home = Path(self.enter_context(TemporaryDirectory(prefix="ktui-bench-")))
        self.network = self.enter_context(closing(Network(cluster, self.home)))
        self._screen = pyte.Screen(COLUMNS, LINES)
        self._emulator = pyte.ByteStream(self._screen)
        self._drawn_bytes = 0
        self._input = list[str]()
        self._text = ""
        # The console holds frames back until the terminal has reported its cursor.
        self._screen.write_process_input = self._input.append

    def launch(self, *, is_piped: bool, reads_file: bool = False) -> None:
        """Start the interpreter in a terminal. Only with `is_piped` does `run` return standard output.

        With `reads_file`, standard input is a file, to which `feed` appends.
        """
        (self.home / "input").touch()
        self._terminal, terminal = os.openpty()
        self.callback(os.close, self._terminal)
        self.callback(os.close, terminal)
        termios.tcsetwinsize(terminal, (LINES, COLUMNS))
        self._channel, channel = map(self.enter_context, socket.socketpair())
        wrapper = _VALGRIND if self._mode == "instructions" else ()
        with channel, (self.home / "output").open("w") as output:
            child = subprocess.Popen(
                [*wrapper, self._python, "-Pm", f"{__package__}.inside", str(channel.fileno()), self._mode],
                env={
                    **_ENVIRONMENT,
                    "PYTHONPATH": _checkout(self._python),
                    "HOME": str(self.home),
                    "PATH": os.environ["PATH"],
                },
                cwd=self.home,
                stdin=self.enter_context((self.home / "input").open("rb")) if reads_file else terminal,
                stdout=output if is_piped else terminal,
                stderr=terminal,
                pass_fds=[channel.fileno()],
                start_new_session=True,
            )
        self.callback(child.wait)
        self.callback(child.kill)
        self._output = self.enter_context((self.home / "output").open(errors="replace"))
        self._now, self._deadline, self._is_busy = self._receive()

    @contextmanager
    def measure(
        self, *, traffic: bool = True, round_trips: bool = False, memory: bool = False
    ) -> Iterator[Counts]:
        """Provide a dictionary that has the block's counts once the block has ended."""
        counts: Counts = {}
        before = self._totals(traffic)
        began = self._now
        yield counts
        before["longest callback"] = 0
        counts |= {name: total - before.get(name, 0) for name, total in self._totals(traffic).items()}
        self.check(counts.get(self._mode) != 0, f"some {self._mode}, but none were counted")
        if round_trips and self._mode == "calls":
            counts["round trips"] = round((self._now - began) / self.cluster.round_trip_s)
        if memory and self._mode == "calls":
            counts["memory"] = self._query("memory")

    def _totals(self, traffic: bool) -> Counts:
        if self._mode == "functions":
            self._query("dump_functions")
            return marshal.loads((self.home / "functions").read_bytes())
        if self._mode == "instructions":
            report = self.home / f"cachegrind.out.{self._query('dump_instructions')}"
            return {"instructions": int(report.read_bytes().rpartition(b"summary:")[2])}
        calls, longest = self._query("calls")
        return {
            "calls": calls,
            "longest callback": longest,
            **(self.network.totals if traffic else {}),
            "terminal bytes": self._drawn_bytes,
        }

    def live_objects(self) -> Counts:
        """Return the numbers of live objects by type, and of the items in containers by their owner."""
        self._query("dump_live_objects")
        return marshal.loads((self.home / "objects").read_bytes())

    def start(self, *job: object) -> None:
        """Start a method of the `Probe` on the main thread."""
        self._query("submit", *job)
        self._resume(self._now)

    def call(self, *job: object) -> Any:
        self.start(*job)
        self._until(lambda: not self._is_busy, f"the end of {job}")
        return self._query("result")

    def run(self, *arguments: str, codes: Container[int] = (0,)) -> str:
        """Run a ktui command, check its exit code and return its output."""
        actual = self.call("ktui", *arguments)
        output = self._output.read()
        self.check(actual in codes, f"exit code {codes}, but got {actual} after {output[-500:]!r}")
        return output

    def feed(self, data: bytes) -> None:
        with (self.home / "input").open("ab") as file:
            file.write(data)

    def press(self, *keys: str) -> None:
        for key in keys:
            self._input.append(key)
            self.wait(KEY_INTERVAL_S)

    def wait(self, seconds: float) -> None:
        end = self._now + seconds
        while self._now < end:
            self._advance(end)

    def wait_for(self, pattern: str) -> None:
        self._until(lambda: self.shows(pattern), f"{pattern!r} on the screen")

    def shows(self, pattern: str) -> bool:
        return re.search(pattern, self.screen()) is not None

    def expect(self, pattern: str) -> None:
        self.check(self.shows(pattern), f"{pattern!r} on the screen")

    def check(self, holds: bool, expected: str) -> None:
        if not holds:
            raise ScenarioError(f"expected {expected}\n{self.screen()}")

    def screen(self) -> str:
        if self._screen.dirty:
            self._screen.dirty.clear()
            self._text = "\n".join(line.rstrip() for line in self._screen.display).rstrip()
        return self._text

    def _until(self, condition: Callable[[], bool], expected: str) -> None:
        end = self._now + VIRTUAL_LIMIT_S
        while not condition():
            self.check(self._now < end, expected)
            self._advance(end)

    def _advance(self, limit: float) -> None:
        if self._input:
            os.write(self._terminal, "".join(self._input).encode())
            self._input.clear()
            limit = self._now
        now = max(self._now, min(limit, self._deadline, self.network.receive(self._now)))
        self.network.deliver(now)
        self._resume(now)

    def _resume(self, now: float) -> None:
        self._now, self._deadline, self._is_busy = self._query("resume", now)

    def _query(self, *message: object) -> Any:
        self._channel.sendall(marshal.dumps(message))
        return self._receive()

    def _read_terminal(self) -> None:
        data = os.read(self._terminal, 1 << 16)
        self._drawn_bytes += len(data)
        self._emulator.feed(data)

    def _receive(self) -> Any:
        while self._terminal in (ready := select([self._terminal, self._channel], [], [], REAL_LIMIT_S)[0]):
            self._read_terminal()
        # The process may have drawn more between the kernel's checks of the two files.
        while select([self._terminal], [], [], 0)[0]:
            self._read_terminal()
        message = self._channel.recv(1 << 16) if ready else b""
        self.check(bool(message), "a response, but the process has ended or hangs")
        return marshal.loads(message)
