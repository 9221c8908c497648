"""The checks of a release, and how one is started and judged."""

from __future__ import annotations

import os
import sys
import time
from collections import Counter
from dataclasses import replace
from enum import Enum, auto
from pathlib import Path
from typing import Final, NamedTuple
from xml.etree import ElementTree

from tests.support.shards import SHARDS
from tests.support.skips import NOT_APPLICABLE
from tests.tools.release_check.processes import ProcessTree
from tests.tools.release_check.record import Attempt, GateError, Result

_RECORDED_SETTINGS: Final = ("KTUI_TEST_PATIENCE_FACTOR", "KTUI_TEST_SEED")
_USUAL_MINUTES: Final = 12
_TYPICAL_MINUTES: Final = {
    "soak": 122, "records": 40, "unit": 33, "latency": 26, "problems": 26, "random-input": 25, "changes": 23,
    "groups": 22, "partitions": 21, "ci": 18, "restarts": 18, "outages": 17, "random-faults": 16, "versions": 16,
    "backup": 15, "bench": 15, "hosts": 15, "metadata": 15, "watch": 15,
}  # fmt: skip
"""The checks that take longer than usual on two cores. Durations in the record take precedence."""


class Load(Enum):
    """What a check needs of the machine."""

    WAITS = auto()
    """It mostly waits for servers and timeouts."""
    COMPUTES = auto()
    ALONE = auto()
    """Another check could change its result."""


_LOADS: Final = {
    "ci": Load.ALONE,  # Its duration has a limit.
    "footprint": Load.ALONE,  # Thirty consoles keep two cores busy.
    "latency": Load.ALONE,  # On a busy machine, the brokers that should be healthy are slow too.
    **dict.fromkeys(
        ("bench", "compare", "hosts", "lowest", "random-input", "records", "scale", "unit"), Load.COMPUTES
    ),
}


class Check(NamedTuple):
    command: tuple[str, ...]
    is_pytest: bool = True
    load: Load = Load.WAITS
    typical_minutes: int = _USUAL_MINUTES


def release_checks() -> dict[str, Check]:
    """Return the checks in the order of a serial run. Of `soak`, a release needs only the console's two hours."""
    dev = (sys.executable, "dev.py")
    checks = {
        "ci": Check(("env", f"PYTHON={sys.executable}", "bash", ".ci/run"), is_pytest=False),
        "bench": Check((*dev, "bench", "--instructions"), is_pytest=False),
        **{name: Check((*dev, "test-all", "--shard", name)) for name in SHARDS},
        "soak": Check((*dev, "test-all", "tests/integration/test_long_session.py")),
    }
    for name, load in _LOADS.items():
        checks[name] = checks[name]._replace(load=load)
    for name, minutes in _TYPICAL_MINUTES.items():
        checks[name] = checks[name]._replace(typical_minutes=minutes)
    return checks


def recorded_settings() -> dict[str, str]:
    """Return the test settings in the environment, and refuse those that could shorten or replace a test."""
    for name, value in os.environ.items():
        if value and name.startswith(("KTUI_TEST_", "PYTEST_ADDOPTS")) and name not in _RECORDED_SETTINGS:
            raise GateError(f"{name} changes what the tests cover. Unset it")
    return {name: os.environ[name] for name in _RECORDED_SETTINGS if name in os.environ}


class RunningCheck:
    """An attempt at a check, with its output in `log`."""

    def __init__(self, check: Check, attempt: Attempt, root: Path, log: Path) -> None:
        self.check = check
        self.attempt = attempt
        self._report = log.with_suffix(".xml")
        self._report.unlink(missing_ok=True)
        # All runs of pytest in a checkout would write the same cache files.
        options = ("-v", "--durations=10", "-p", "no:cacheprovider", f"--junitxml={self._report}")
        command = (*check.command, *options) if check.is_pytest else check.command
        self._started_at = time.monotonic()
        self.processes = ProcessTree(command, root, log, attempt.settings)

    def unfinished(self) -> Attempt:
        return replace(self.attempt, duration_s=round(time.monotonic() - self._started_at))

    def judged(self, exit_code: int) -> Attempt:
        attempt = replace(self.unfinished(), result=Result.FAILED if exit_code else Result.PASSED)
        return _with_report(attempt, self._report) if self.check.is_pytest else attempt


def _with_report(attempt: Attempt, report: Path) -> Attempt:
    """Add the results in a JUnit report. Exit code 0 is not enough, because every test may have been skipped."""
    try:
        elements = ElementTree.parse(report).iter("testcase")
    except OSError, ElementTree.ParseError:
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
