"""Finds and runs the programs that build the bundle."""

import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[2]
_BINUTILS: Final = "Install binutils with apt or dnf"
_PROGRAMS: Final = {
    "micromamba": "It is a single file that needs no root. Download it from "
    "https://github.com/mamba-org/micromamba-releases, and put it on the PATH",
    "objdump": _BINUTILS,
    "strip": _BINUTILS,
    "gcc": "Install gcc with apt or dnf",
    "krb5-config": "Install libkrb5-dev with apt, or krb5-devel with dnf",
}


class BuildError(Exception):
    """A failure to build the bundle, with a message for the user."""


def log_step(text: str) -> None:
    sys.stderr.write(f"dev.py: {text}\n")


def require_programs() -> None:
    """Raise BuildError, saying how to get each missing program, unless this host can build the bundle."""
    if sys.platform != "linux":
        raise BuildError("the bundle can be built only on Linux. Use a Linux container or virtual machine")
    missing = [f"  {name}: {advice}" for name, advice in _PROGRAMS.items() if shutil.which(name) is None]
    if missing:
        raise BuildError("\n".join(["the bundle needs build tools that are not installed:", *missing]))


def run(*command: object, **variables: str) -> str:
    """Run a command with additional environment variables, and return its output. Raises BuildError if it fails."""
    result = subprocess.run(
        [str(part) for part in command],
        env={**os.environ, "LC_ALL": "C", **variables},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )
    if result.returncode != 0:
        raise BuildError(f"{Path(str(command[0])).name} failed:\n{result.stdout}{result.stderr}".rstrip())
    return result.stdout
