"""Measures the cost of running a command."""

from __future__ import annotations

import json
import subprocess
import sys
from typing import Final, NamedTuple


class Run(NamedTuple):
    seconds: float
    cpu_s: float
    resident_mb: float
    output: str

    def __str__(self) -> str:
        return f"{self.seconds:.2f} s, {self.cpu_s:.2f} s of CPU, {self.resident_mb:.0f} MB"


MEASURE: Final = """
import json, resource, subprocess, sys, time
began = time.perf_counter()
output = subprocess.run(sys.argv[1], shell=True, stdout=subprocess.PIPE, text=True).stdout
seconds, usage = time.perf_counter() - began, resource.getrusage(resource.RUSAGE_CHILDREN)
resident = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)
json.dump([seconds, usage.ru_utime + usage.ru_stime, resident / 1e6, output], sys.stdout)
"""


def measure(command: str) -> Run:
    """Run the command from a small process, because a child's peak memory starts at the size of its parent."""
    return Run(*json.loads(subprocess.check_output([sys.executable, "-c", MEASURE, command])))
