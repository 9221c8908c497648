"""Measures a command's peak memory."""

import json
import subprocess
import sys
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

_MEASURE: Final = """
import json, resource, subprocess, sys
done = subprocess.run(sys.argv[1:], capture_output=True, text=True)
resident = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
json.dump([done.returncode, done.stdout, done.stderr, resident / 1e6], sys.stdout)
"""


class Run(NamedTuple):
    code: int
    output: str
    errors: str
    resident_mb: float


def measure(command: Sequence[str], env: Mapping[str, str] | None = None) -> Run:
    """Run the command from a small process, because a child's peak memory starts at the size of its parent."""
    return Run(*json.loads(subprocess.check_output([sys.executable, "-c", _MEASURE, *command], env=env)))
