"""Times commands, and accepts a timing only if the exit code and the output are correct."""

import contextlib
import os
import re
import resource
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import psutil

from tests.benchmarks.peers.figures import Figures
from tests.support.programs.terminal import ROOT

WAIT_S: Final = 180.0

Words = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Command:
    """A command that must print the pattern `answer` exactly `times` times, and exit with one of `codes`."""

    words: Words
    answer: str
    times: int = 1
    codes: tuple[int, ...] = (0,)


@dataclass(frozen=True, slots=True)
class RunCost:
    """The time and memory that a process used."""

    seconds: float
    memory_mb: float
    cpu_s: float = 0.0
    """The CPU time of the process and its children."""


def in_parallel(lines: Iterable[str]) -> Words:
    """Return a command that runs shell lines in parallel, each into its own file, and fails if any fails."""
    # Without the subshell, `wait` ignores `pipefail` for a pipeline that has already ended.
    started = "".join(f"( {line} ) >{number} & all+=($!); " for number, line in enumerate(lines))
    return "bash", "-o", "pipefail", "-c", started + 'for one in "${all[@]}"; do wait "$one" || exit; done'


def run(command: Command) -> RunCost | str:
    """Run a command, and return its cost or the reason why it failed."""
    with tempfile.TemporaryDirectory(prefix="ktui-peers-") as directory:
        code, ran = timed(command.words, Path(directory))
        printed = "".join(file.read_text(errors="replace") for file in sorted(Path(directory).iterdir()))
    if ran.seconds > WAIT_S:
        return f"not within {WAIT_S:.0f} s"
    if code in command.codes and len(re.findall(command.answer, printed, re.MULTILINE)) == command.times:
        return ran
    sys.stderr.write(f"expected {command.answer!r} {command.times} times; it ended with {code}:\n")
    sys.stderr.write(f"{printed[-1500:]}\n")
    return "wrong answer" if code in command.codes else f"failed with {code}"


def timed(words: Words, directory: Path) -> tuple[int, RunCost]:
    """Run a command in a directory, into its file `printed`, and return its exit code and cost."""
    used_s = _children_cpu_s()
    env = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
    env["PYTHONPATH"] = str(ROOT / "src")
    with (directory / "printed").open("wb") as file:
        began = time.monotonic()
        process = subprocess.Popen(
            words, cwd=directory, env=env, stdin=subprocess.DEVNULL, stdout=file, stderr=file, process_group=0
        )
    watched = psutil.Process(process.pid)
    most = 0
    try:
        while process.returncode is None and time.monotonic() - began <= WAIT_S:
            with contextlib.suppress(psutil.Error):
                most = max(most, watched.memory_info().rss)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(0.005)
        ran = RunCost(time.monotonic() - began, most / 1e6, cpu_s=_children_cpu_s() - used_s)
    finally:
        if process.returncode is None:
            os.killpg(process.pid, signal.SIGKILL)
    return process.wait(), ran


def _children_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def time_interleaved(
    commands: Mapping[str, Command], figures: Figures, row: str, runs: int, *, memory_row: str | None = None
) -> None:
    """Time the commands in turns, after a warm-up round."""
    rounds = [{name: run(command) for name, command in commands.items()} for _ in range(runs + 1)]
    for name in commands:
        trials = [each[name] for each in rounds[1:]]
        figures.note(row, name, [ran if isinstance(ran, str) else ran.seconds for ran in trials])
        if memory_row:
            figures.note(memory_row, name, [ran if isinstance(ran, str) else ran.memory_mb for ran in trials])
