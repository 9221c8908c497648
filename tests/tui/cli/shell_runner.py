"""Runs ktui from a shell."""

import subprocess
import sys

from tests.support.patience import PROCESS_PATIENCE_S


def shell(line: str) -> subprocess.CompletedProcess[str]:
    """Run a shell line with this checkout's `ktui`. A pipeline returns the exit code of its first command."""
    line = f'ktui() {{ "{sys.executable}" -m ktui "$@"; }}; {line}; exit "${{PIPESTATUS[0]}}"'
    return subprocess.run(
        ["bash", "-c", line], capture_output=True, text=True, timeout=PROCESS_PATIENCE_S, check=False
    )
