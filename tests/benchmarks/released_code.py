"""Extracts an earlier commit, so that a benchmark can run it beside this checkout on the same Python."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from tests.support.programs.terminal import ROOT


def extract(commit: str, directory: Path) -> Path:
    """Return the directory to put on `PYTHONPATH` for a commit. Skips the test if the history lacks the commit."""
    try:
        archive = subprocess.run(["git", "-C", ROOT, "archive", commit], capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        pytest.skip(f"needs git and a clone that contains commit {commit}")
    subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)
    assert (directory / "src" / "ktui" / "tui").is_dir()
    return directory / "src"
