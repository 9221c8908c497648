"""Runs ktui as a subprocess."""

import os
import subprocess
import sys
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.programs.commands import run_command

ROOT: Final = Path(__file__).resolve().parents[2]


def tail(cluster: Sandbox, *words: str) -> list[str]:
    return [sys.executable, "-m", "ktui", "tail", "-b", cluster.bootstrap_servers, *words]


def environment() -> dict[str, str]:
    return {**os.environ, "PYTHONPATH": str(ROOT / "src")}


def run(cluster: Sandbox, *words: str) -> subprocess.CompletedProcess[str]:
    return run_command(tail(cluster, *words), env=environment(), timeout=120)


def begin(cluster: Sandbox, *words: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        tail(cluster, *words), env=environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )
