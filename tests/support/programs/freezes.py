"""Runs a Python program, and ends it if it freezes. A busy machine makes it slow, but not frozen.

A frozen program either computes or sleeps without making progress, while a starved one waits for a core. It is
watched from outside, because a thread of its own could not run while compiled code holds the GIL.
"""

import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple, TextIO

import psutil

SAMPLE_S: Final = 0.05


class StepLimits(NamedTuple):
    """The time that a program may spend between two newlines in its output."""

    cpu_s: float = 10
    idle_s: float = 30


class Outcome(NamedTuple):
    code: int
    output: str
    errors: str
    """After a freeze, this has the stacks of all threads."""
    freeze: str | None
    """`busy` or `idle`, after the limit that was exceeded."""


def run_watched(arguments: Sequence[str], limits: StepLimits, **options: Any) -> Outcome:
    """Run Python with these arguments and `Popen` options. The limits apply from the program's first newline."""
    command = [sys.executable, "-u", "-X", "faulthandler", *arguments]
    with TemporaryDirectory() as directory:
        output = Path(directory, "output")
        errors = Path(directory, "errors")
        with (
            output.open("w") as stdout,
            errors.open("w") as stderr,
            output.open(errors="replace") as log,
            subprocess.Popen(command, stdout=stdout, stderr=stderr, **options) as child,
        ):
            try:
                if freeze := _watch(child, log, limits):
                    child.send_signal(signal.SIGABRT)
                code = child.wait()
            finally:
                child.kill()
        return Outcome(code, output.read_text(), errors.read_text(), freeze)


def _watch(child: subprocess.Popen[bytes], log: TextIO, limits: StepLimits) -> str | None:
    process = psutil.Process(child.pid)
    began_at_cpu_s = None
    idle_s = 0.0
    with suppress(psutil.NoSuchProcess):
        while child.poll() is None:
            cpu_s = sum(process.cpu_times()[:2])
            if "\n" in log.read():
                began_at_cpu_s = cpu_s
                idle_s = 0.0
            elif began_at_cpu_s is not None:
                # Counting samples leaves out the time in which this process, or the whole machine, did not run.
                idle_s += 0 if _is_runnable(child.pid) else SAMPLE_S
                if cpu_s - began_at_cpu_s > limits.cpu_s:
                    return "busy"
                if idle_s > limits.idle_s:
                    return "idle"
            time.sleep(SAMPLE_S)
    return None


def _is_runnable(pid: int) -> bool:
    """Return whether a thread runs, or waits for a core or a disk. Without Linux's `/proc`, none seems to."""
    with suppress(OSError):
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with suppress(OSError):  # The thread has ended.
                if (thread / "stat").read_bytes().rpartition(b") ")[2].startswith((b"R", b"D")):
                    return True
    return False
