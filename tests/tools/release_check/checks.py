"""The checks of a release, and how one is run and judged."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple
from xml.etree import ElementTree

from tests.support.shards import SHARDS
from tests.support.skips import NOT_APPLICABLE
from tests.tools.release_check.record import Attempt, GateError, Result

_RECORDED_SETTINGS: Final = ("KTUI_TEST_PATIENCE_FACTOR", "KTUI_TEST_SEED")
_STOP_TIMEOUT_S: Final = 120
"""How long an interrupted check may take to stop its clusters."""


class Check(NamedTuple):
    command: tuple[str, ...]
    is_pytest: bool = True


def release_checks() -> dict[str, Check]:
    """Return the checks in the order in which they run. Of `soak`, a release needs only the console's two hours."""
    dev = (sys.executable, "dev.py")
    return {
        "ci": Check(("env", f"PYTHON={sys.executable}", "bash", ".ci/run"), is_pytest=False),
        "bench": Check((*dev, "bench", "--instructions"), is_pytest=False),
        **{name: Check((*dev, "test-all", "--shard", name)) for name in SHARDS},
        "soak": Check((*dev, "test-all", "tests/integration/test_long_session.py")),
    }


def recorded_settings() -> dict[str, str]:
    """Return the test settings in the environment, and refuse those that could shorten or replace a test."""
    for name, value in os.environ.items():
        if value and name.startswith(("KTUI_TEST_", "PYTEST_ADDOPTS")) and name not in _RECORDED_SETTINGS:
            raise GateError(f"{name} changes what the tests cover. Unset it")
    return {name: os.environ[name] for name in _RECORDED_SETTINGS if name in os.environ}


def run_check(check: Check, attempt: Attempt, root: Path, log: Path) -> Attempt:
    """Run a check with its output in `log`, and return the attempt with its result."""
    report = log.with_suffix(".xml")
    report.unlink(missing_ok=True)
    options = ("-v", "--durations=10", f"--junitxml={report}") if check.is_pytest else ()
    code = _run((*check.command, *options), root, log)
    attempt = replace(attempt, result=Result.FAILED if code else Result.PASSED)
    return _with_report(attempt, report) if check.is_pytest else attempt


def _run(command: tuple[str, ...], root: Path, log: Path) -> int:
    with log.open("w") as output:
        process = subprocess.Popen(
            command, cwd=root, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
        )
    try:
        return process.wait()
    except KeyboardInterrupt:
        with suppress(ProcessLookupError, subprocess.TimeoutExpired, KeyboardInterrupt):
            os.killpg(process.pid, signal.SIGINT)
            process.wait(_STOP_TIMEOUT_S)
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        raise


def _with_report(attempt: Attempt, report: Path) -> Attempt:
    """Add the results in a JUnit report. Exit code 0 is not enough, because every test may have been skipped."""
    try:
        elements = ElementTree.parse(report).iter("testcase")
    except (OSError, ElementTree.ParseError):
        return replace(attempt, result=Result.FAILED)
    # A test is listed twice if its servers had to be started again.
    cases = {f"{each.get('classname')}::{each.get('name')}": each for each in elements if each.get("name")}
    failed = []
    skipped = Counter[str]()
    for name, case in cases.items():
        if any(child.tag in ("failure", "error") for child in case):
            failed.append(name)
        elif (skip := case.find("skipped")) is not None:
            skipped[skip.get("message", "")] += 1
    passed = len(cases) - len(failed) - skipped.total()
    result = attempt.result
    if result is Result.PASSED and not (passed and all(each.startswith(NOT_APPLICABLE) for each in skipped)):
        result = Result.INCOMPLETE
    return replace(attempt, result=result, passed=passed, failed=failed, skipped=dict(skipped))
