"""Runs the unchanged tests of an earlier commit on today's wheel, which they use as any other program would.

python -m tests.tools.released_tests COMMIT [arguments for pytest]
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import zipfile
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.tools.distributions import build
from tests.tools.ktui_at import Commit

SOURCES = ("src", "adapters", "tui", "widgets")


def run_tests(commit: Commit, directory: Path, arguments: Sequence[str]) -> int:
    """Run pytest in a copy of the commit whose source is replaced by the wheel, and return its exit code."""
    (dist := directory / "dist").mkdir()
    wheel, _ = build(dist)
    files, copy = commit.source().parent, directory / "tests-of-commit"
    shutil.copytree(files, copy, ignore=lambda parent, _: SOURCES if parent == str(files) else ())
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(copy / "src")
    env = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    env["PYTHONPATH"] = str(copy / "src")
    return subprocess.run(
        [sys.executable, "-m", "pytest", *arguments], cwd=copy, env=env, check=False
    ).returncode


if __name__ == "__main__":
    with TemporaryDirectory(prefix="ktui-released-") as temporary:
        sys.exit(run_tests(Commit(sys.argv[1]), Path(temporary), sys.argv[2:]))
