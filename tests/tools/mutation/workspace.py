"""Runs tests against mutants in a copy of the checkout, so that an interrupted run leaves no mutant behind."""

import hashlib
import json
import shutil
import sys
from collections import Counter, defaultdict
from functools import partial
from pathlib import Path
from typing import Final

import pytest

from tests.support.patience import PATIENCE_S, PROCESS_PATIENCE_S
from tests.tools.mutation.mutants import Mutant, affected_lines, target_files
from tests.tools.mutation.runner import OUTPUT, run_pytest
from tests.tools.mutation.selection import LATEST, SELECTED
from tests.tools.mutation.verdict import catching_test

REQUIRED: Final = ("--tier=ci", "-m", "not integration")
DECLARATION_TESTS: Final = ("tests/adapters/changes/test_registry.py",)
"""Tests that inspect classes and constants without running their code, which leaves no trace."""
CLOSEST_FILES = 3
CLOSEST_TESTS = 60
SLOWDOWN: Final = 10
"""How many times longer than in its trace a test may take before it counts as hanging."""
PASSED: Final = (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED)


class Workspace:
    def __init__(self, root: Path, copy: Path, cache: Path) -> None:
        shutil.copytree(root, copy, symlinks=True, ignore=shutil.ignore_patterns(".*", "dist"))
        self._copy = copy
        self._cache = cache
        self._traces: dict[str, tuple[float, dict[str, list[int]]]] = {}

    def trace(self, paths: list[str]) -> None:
        """Find the lines that each test runs. A file is traced again only if it or a target has changed."""
        targets = b"".join((self._copy / path).read_bytes() for path in target_files(self._copy))
        given = [self._copy / path for path in (*paths, *DECLARATION_TESTS)]
        files = sorted(
            {file for path in given for file in (path.rglob("test_*.py") if path.is_dir() else [path])}
        )
        saved = {}
        for file in files:
            name = str(file.relative_to(self._copy))
            digest = hashlib.sha256(name.encode() + file.read_bytes() + targets).hexdigest()
            saved[name] = self._cache / f"{digest}.json"
        if missing := [name for name, path in saved.items() if not path.exists()]:
            code = self._pytest(missing, "-p", f"{__package__}.tracing", "--save-trace=trace.json")
            output = (self._copy / OUTPUT).read_text()
            if (
                code not in (*PASSED, pytest.ExitCode.TESTS_FAILED)
                or not (self._copy / "trace.json").exists()
            ):
                sys.exit(f"{output}\npytest could not trace the tests.")
            if code not in PASSED:
                print(f"{output}\nThe failed tests will not judge mutants.", flush=True)  # noqa: T201
            by_file = defaultdict(dict)
            for test, trace in json.loads((self._copy / "trace.json").read_text()).items():
                by_file[test.partition("::")[0]][test] = trace
            for name in missing:
                saved[name].write_text(json.dumps(by_file[name]))
        for path in saved.values():
            self._traces |= json.loads(path.read_text())

    def catching_test(self, mutant: Mutant) -> str | None:
        """Return a test that reliably fails because of the mutant, or None if the mutant survives."""
        mutated = partial(self._run_mutated, mutant)
        found = (catching_test(batch, mutated, self._run) for batch in self._batches(mutant))
        return next(filter(None, found), None)

    def _batches(self, mutant: Mutant) -> list[list[str]]:
        """Return the tests that may notice a mutant, the likeliest first, because collecting them all is slow."""
        source = (self._copy / mutant.path).read_text()
        path = Path(mutant.path)
        lines = set(affected_lines(source, mutant.line))
        own_file = f"/test_{path.name.lstrip('_')}::"
        own = []
        near = []
        declarations = []
        far = []
        for test, (_, run) in sorted(self._traces.items(), key=lambda item: item[1][0]):
            if test.startswith(DECLARATION_TESTS) and 1 in lines:
                declarations.append(test)
            elif own_file in test and mutant.path in run:  # A cache can hide lines from the trace.
                own.append(test)
            elif lines.intersection(run.get(mutant.path, ())):
                (near if test.startswith(f"tests/adapters/{path.parts[1]}/") else far).append(test)
        files = Counter(test.partition("::")[0] for test in near)
        closest = tuple(file for file, _ in files.most_common(CLOSEST_FILES))
        nearest = [test for test in near if test.startswith(closest)][:CLOSEST_TESTS]
        return [own, declarations, nearest, [test for test in near if test not in nearest], far]

    def _run_mutated(self, mutant: Mutant, tests: list[str]) -> list[str]:
        file = self._copy / mutant.path
        original = file.read_text()
        _replace(file, mutant.source)
        try:
            return self._run(tests)
        finally:
            _replace(file, original)

    def _run(self, tests: list[str]) -> list[str]:
        (self._copy / SELECTED).write_text("\n".join(tests))
        (self._copy / LATEST).write_text("")
        files = sorted({test.partition("::")[0] for test in tests})
        limits = [SLOWDOWN * self._traces[test][0] for test in tests]
        options = ("-p", f"{__package__}.selection", "-x", "--tb=no", f"--timeout={PATIENCE_S + max(limits)}")
        if self._pytest(files, *options, timeout_s=PROCESS_PATIENCE_S + sum(limits)) in PASSED:
            return []
        return [latest] if (latest := (self._copy / LATEST).read_text()) else tests

    def _pytest(self, files: list[str], *options: str, timeout_s: float | None = None) -> int:
        return run_pytest(self._copy, ["-q", *REQUIRED, *options, *files], timeout_s)


def _replace(file: Path, source: str) -> None:
    """Write a module, and drop its bytecode, which Python validates only by size and whole seconds."""
    file.write_text(source)
    for cached in file.parent.glob(f"__pycache__/{file.stem}.*"):
        cached.unlink()
