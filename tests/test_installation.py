"""How dev.py and the installation behave on a host that lacks something."""

import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.programs.other_python import run_as
from tests.support.programs.terminal import ROOT


@pytest.mark.slow
def test_dev_py_reruns_itself_with_a_newer_python_when_started_with_python_3_9(tmp_path: Path) -> None:
    (tmp_path / "python3.15").write_text("#!/bin/sh\nexit 127\n")
    (tmp_path / "python3.15").chmod(0o755)
    assert "this is 3.9" in run_as((3, 9), tmp_path, ROOT / "dev.py", "help").stderr
    (tmp_path / "python3.16").symlink_to(sys.executable)
    assert "unknown command 'two words'" in run_as((3, 9), tmp_path, ROOT / "dev.py", "two words").stderr


def test_dev_py_repairs_links_that_a_zip_tool_unpacked_as_text(tmp_path: Path) -> None:
    shutil.copy(ROOT / "dev.py", tmp_path)
    (tmp_path / "src/ktui").mkdir(parents=True)
    for package in ("adapters", "tui", "widgets"):
        (tmp_path / package).mkdir()
        (tmp_path / "src/ktui" / package).write_text(f"../../{package}")
    runpy.run_path(str(tmp_path / "dev.py"))["create_symlinks"]()
    assert (tmp_path / "src/ktui/tui").samefile(tmp_path / "tui")


@pytest.mark.extended
@pytest.mark.integration  # pip needs the user's settings for the package index.
def test_installing_needs_no_compiler(tmp_path: Path) -> None:
    options = [
        "--dry-run",
        "--no-deps",
        "--only-binary=:all:",
        f"--target={tmp_path}",
    ]
    lock = runpy.run_path(str(ROOT / "dev.py"))["PROGRAM_LOCK"]
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", *options, "-r", lock], check=True)
