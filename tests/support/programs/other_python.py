"""Runs a script as if on another version of Python."""

import subprocess
import sys
from pathlib import Path


def run_as(version: tuple[int, ...], path: Path, *command: object) -> subprocess.CompletedProcess[str]:
    """Run a script with only `path` on the PATH, on a Python that reports the given version."""
    script = (
        f"import sys, runpy; sys.version_info = {version}; del sys.argv[0]; "
        "runpy.run_path(sys.argv[0], run_name='__main__')"
    )
    arguments = [sys.executable, "-c", script, *map(str, command)]
    return subprocess.run(arguments, env={"PATH": str(path)}, capture_output=True, text=True, check=False)
