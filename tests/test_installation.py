"""How dev.py, ktui.pyz and the bundle's build behave on a host that lacks something."""

from __future__ import annotations

import re
import runpy
import shutil
import subprocess
import sys
import zipapp
from pathlib import Path

import pytest

from tests.tools.bundle import conda
from tests.tools.bundle.programs import ROOT, BuildError
from tests.tools.single_file import add_startup_checks


def run_as(version: tuple[int, ...], path: Path, *command: object) -> subprocess.CompletedProcess[str]:
    """Run a script with only `path` on the PATH, on a Python that reports the given version."""
    script = (
        f"import sys, runpy; sys.version_info = {version}; del sys.argv[0]; "
        "runpy.run_path(sys.argv[0], run_name='__main__')"
    )
    arguments = [sys.executable, "-c", script, *map(str, command)]
    return subprocess.run(arguments, env={"PATH": str(path)}, capture_output=True, text=True, check=False)


def test_dev_py_reruns_itself_with_a_newer_python_when_started_with_python_3_9(tmp_path: Path) -> None:
    (tmp_path / "python3.14").write_text("#!/bin/sh\nexit 127\n")
    (tmp_path / "python3.14").chmod(0o755)
    assert "this is 3.9" in run_as((3, 9), tmp_path, ROOT / "dev.py", "help").stderr
    (tmp_path / "python3.16").symlink_to(sys.executable)
    assert "unknown command 'two words'" in run_as((3, 9), tmp_path, ROOT / "dev.py", "two words").stderr


@pytest.mark.skipif(sys.platform != "linux", reason="the bundle is built on Linux")
def test_bundle_build_explains_how_to_install_missing_build_tools(tmp_path: Path) -> None:
    result = run_as(sys.version_info[:2], tmp_path, ROOT / "dev.py", "bundle")
    assert result.returncode == 2
    assert "micromamba-releases" in result.stderr
    assert "binutils" in result.stderr


def test_the_conda_lock_has_only_names_versions_builds_and_hashes() -> None:
    _, *pins = (ROOT / "locks/bundle-x86_64.lock").read_text().splitlines()
    assert pins
    assert all(re.fullmatch(r"[\w.-]+=[\w.]+=\w+ [0-9a-f]{64}", pin) for pin in pins)


def test_conda_package_is_not_installed_if_its_hash_differs_from_the_lock_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(conda, "LOCK", tmp_path / "lock")
    conda.LOCK.write_text("python=3=0 aa\n")
    plan = '{"actions": {"LINK": [{"name": "python", "version": "3", "build": "0", "sha256": "bb"}]}}'
    monkeypatch.setattr(
        conda, "run", lambda *command, **_: plan if "--dry-run" in command else pytest.fail("installed")
    )
    with pytest.raises(BuildError, match="python=3=0 bb"):
        conda.install(tmp_path)


@pytest.mark.parametrize(
    ("version", "startup", "code", "message"),
    [
        ((3, 9), "pass", 2, "this is Python 3.9"),
        ((3, 99), "pass", 0, "warning"),
        (sys.version_info[:2], "raise OSError(30, 'Read-only file system')", 2, "file system. Set SHIV_ROOT"),
    ],
)
def test_zipapp_reports_startup_problems_such_as_an_unsupported_python_version(
    tmp_path: Path, version: tuple[int, ...], startup: str, code: int, message: str
) -> None:
    source = tmp_path / "source"
    file = tmp_path / "ktui.pyz"
    source.mkdir()
    (source / "_bootstrap.py").write_text(f"def bootstrap(): {startup}")
    zipapp.create_archive(source, file, "/usr/bin/env python3", "_bootstrap:bootstrap")
    add_startup_checks(file)
    assert zipapp.get_interpreter(file) == "/usr/bin/env python3"
    result = run_as(version, tmp_path, file)
    assert result.returncode == code
    assert message in result.stderr


def test_dev_py_repairs_links_that_a_zip_tool_unpacked_as_text(tmp_path: Path) -> None:
    shutil.copy(ROOT / "dev.py", tmp_path)
    (tmp_path / "src/ktui").mkdir(parents=True)
    for package in ("adapters", "tui", "widgets"):
        (tmp_path / package).mkdir()
        (tmp_path / "src/ktui" / package).write_text(f"../../{package}")
    runpy.run_path(str(tmp_path / "dev.py"))["create_symlinks"]()
    assert (tmp_path / "src/ktui/tui").samefile(tmp_path / "tui")


@pytest.mark.matrix
@pytest.mark.parametrize("python", ["3.11", "3.14"])
def test_documented_pythons_need_no_compiler(python: str, tmp_path: Path) -> None:
    options = [
        "--dry-run",
        "--no-deps",
        "--only-binary=:all:",
        f"--python-version={python}",
        f"--target={tmp_path}",
    ]
    lock = runpy.run_path(str(ROOT / "dev.py"))["PROGRAM_LOCK"]
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", *options, "-r", lock], check=True)
