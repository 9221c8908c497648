"""Runs ktui's command line."""

import os
import subprocess
import sys

from tests.support.programs.commands import run_command


def ktui(*arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    return run_command([sys.executable, "-m", "ktui", *arguments], env={**os.environ, **environment})
