"""Runs tests against mutants in a copy of the checkout, so that an interrupted run leaves no mutant behind."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import subprocess
import sys
from collections import defaultdict
from pathlib import Path
from typing import Final

import pytest

from tests.tools.mutation.mutants import Mutant, affected_lines, target_files

REQUIRED: Final = "not thorough and not matrix and not bench and not integration"
FIRST_TESTS: Final = 40
"""The quickest tests run in a process of their own, because collecting all the others takes longer."""
CAUGHT: Final = (pytest.ExitCode.TESTS_FAILED, pytest.ExitCode.INTERRUPTED)


class Workspace:
    def __init__(self, root: Path, copy: Path, cache: Path) -> None:
        shutil.copytree(root, copy, symlinks=True, ignore=shutil.ignore_patterns(".*", "dist"))
        self._copy, self._cache = copy, cache
        self._traces: dict[str, tuple[float, dict[str, list[int]]]] = {}

    def trace(self, paths: list[str]) -> None:
        """Find the lines that each test runs. A file is traced again only if it or a target has changed."""
        targets = b"".join((self._copy / path).read_bytes() for path in target_files(self._copy))
        files = sorted(file for path in paths for file in (self._copy / path).rglob("test_*.py"))
        saved = {}
        for file in files:
            name = str(file.relative_to(self._copy))
            digest = hashlib.sha256(name.encode() + file.read_bytes() + targets).hexdigest()
            saved[name] = self._cache / f"{digest}.json"
        if missing := [name for name, path in saved.items() if not path.exists()]:
            done = self._pytest(missing, "-p", f"{__package__}.tracing", "--save-trace=trace.json")
            if done.returncode not in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
                sys.exit(f"{done.stdout}\nThe tests must pass before they can judge mutants.")
            by_file = defaultdict(dict)
            for test, trace in json.loads((self._copy / "trace.json").read_text()).items():
                by_file[test.partition("::")[0]][test] = trace
            for name in missing:
                saved[name].write_text(json.dumps(by_file[name]))
        for path in saved.values():
            self._traces |= json.loads(path.read_text())

    def catches(self, mutant: Mutant) -> bool:
        file = self._copy / mutant.path
        original = file.read_text()
        lines = set(affected_lines(original, mutant.line))
        tests = [
            test for test, (_, run) in self._traces.items() if lines.intersection(run.get(mutant.path, ()))
        ]
        tests.sort(key=lambda test: (file.stem.lstrip("_") not in test, self._traces[test][0]))
        _replace(file, mutant.source)
        try:
            return any(self._fails(part) for part in (tests[:FIRST_TESTS], tests[FIRST_TESTS:]) if part)
        finally:
            _replace(file, original)

    def _fails(self, tests: list[str]) -> bool:
        done = self._pytest(tests, "-x", "--timeout=60")
        # Named tests that cannot be imported are a usage error, but so are tests that do not exist.
        if (
            done.returncode in CAUGHT
            or "ERROR collecting" in done.stdout
            or "loading conftest" in done.stdout
        ):
            return True
        if done.returncode != pytest.ExitCode.OK:
            sys.exit(f"{done.stdout}\npytest could not run. Delete {self._cache} if tests were renamed.")
        return False

    def _pytest(self, tests: list[str], *options: str) -> subprocess.CompletedProcess[str]:
        (self._copy / "selected").write_text("\n".join(tests))
        return subprocess.run(
            [sys.executable, "-m", "pytest", "-q", "--tb=line", "-m", REQUIRED, *options, "@selected"],
            cwd=self._copy,
            env={**os.environ, "PYTHONPATH": str(self._copy / "src")},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )


def _replace(file: Path, source: str) -> None:
    """Write a module, and drop its bytecode, which Python validates only by size and whole seconds."""
    file.write_text(source)
    for cached in file.parent.glob(f"__pycache__/{file.stem}.*"):
        cached.unlink()
