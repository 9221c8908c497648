"""ktui works with the lowest versions of its direct dependencies that `pyproject.toml` allows."""

import os
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Final

import pytest

from tests.support.programs.terminal import ROOT

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(1500)]
TESTS: Final = (
    "tests/adapters/records/decoding",
    # It compares with the newest confluent-kafka, which does not install beside the lowest versions.
    "--ignore=tests/adapters/records/decoding/test_protobuf_builtins.py",
    "tests/adapters/records/encoding",
    "tests/adapters/client/authentication/test_java_stores.py",
    "tests/adapters/common/test_java_properties.py",
    "tests/tui/profiles/test_writing.py",
    *sorted(str(file.relative_to(ROOT)) for file in ROOT.glob("tests/tui/cli/test_complet*.py")),
)


def run(*command: object) -> str:
    env = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    done = subprocess.run(
        list(map(str, command)), cwd=ROOT, env=env, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_decoding_and_completion_work_with_the_lowest_direct_versions(tmp_path: Path) -> None:
    python = tmp_path / "venv/bin/python"
    run(sys.executable, "-m", "venv", tmp_path / "venv")
    if (uv := shutil.which("uv")) is None:
        run(python, "-m", "pip", "install", "--quiet", "uv")
        uv = python.with_name("uv")
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    # Versions without a wheel for this Python are skipped, because building them needs a compiler.
    lowest = ("--resolution", "lowest-direct", "--only-binary", ":all:")
    bounded = (*project["dependencies"], *project["optional-dependencies"]["registry"])
    (tmp_path / "bounded.txt").write_text("\n".join(bounded))
    pins = run(uv, "pip", "compile", "--python", python, "--quiet", *lowest, tmp_path / "bounded.txt")
    (tmp_path / "pins.txt").write_text(pins)
    run(
        uv,
        "pip",
        "install",
        "--python",
        python,
        "--constraint",
        tmp_path / "pins.txt",
        "--editable",
        ".[dev]",
    )
    run(python, "-m", "pytest", "-q", "--tier=all", "-p", "no:cacheprovider", *TESTS)
