"""Runs `ktui status` with a config file."""

import os
import subprocess
from pathlib import Path

from tests.support.programs.commands import run_command
from tests.support.programs.terminal import ktui


def status(directory: Path, config: str, *words: str, **env: str) -> subprocess.CompletedProcess[str]:
    (directory / "ktui").mkdir(exist_ok=True)
    (directory / "ktui" / "config.toml").write_text(config)
    environment = {**os.environ, "XDG_CONFIG_HOME": str(directory), **env}
    return run_command(ktui(*words), env=environment)
