"""Runs ktui's command line."""

from __future__ import annotations

import os
import subprocess
import sys

from tests.support.patience import PROCESS_PATIENCE_S


def ktui(*arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-m", "ktui", *arguments],
        capture_output=True,
        text=True,
        timeout=PROCESS_PATIENCE_S,
        env={**os.environ, **environment},
        stdin=subprocess.DEVNULL,
        check=False,
    )
