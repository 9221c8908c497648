"""The checks of a release, and how the output of each is judged."""

import re
import sys
from collections import Counter
from enum import StrEnum
from typing import Final, NamedTuple

from tests.support.shards import SHARDS
from tests.support.skips import NOT_APPLICABLE

# Pytest's summary is read from the log, because `.ci/run` runs pytest more than once and takes no options.
_TOTALS: Final = re.compile(r"^=* ?(\d+ \w.*) in [\d.]+s\b", re.MULTILINE)
_FAILED: Final = re.compile(r"^(?:FAILED|ERROR) (\S+\.py\b.*)", re.MULTILINE)
_SKIPPED: Final = re.compile(r"^SKIPPED \[(\d+)\] .*?: (.*)", re.MULTILINE)


class Check(NamedTuple):
    command: tuple[str, ...]
    runs_tests: bool = True
    runs_alone: bool = False


def _test_all(*arguments: str) -> Check:
    # Two runs of pytest in one checkout would write the same cache files.
    return Check((sys.executable, "dev.py", "test-all", *arguments, "-v", "-p", "no:cacheprovider"))


CHECKS: Final = {
    "ci": Check(("env", f"PYTHON={sys.executable}", "bash", ".ci/run"), runs_alone=True),
    "bench": Check((sys.executable, "dev.py", "bench", "--instructions"), runs_tests=False),
    **{name: _test_all("--shard", name) for name in SHARDS},
    # The whole shard would exceed the six hours that GitHub allows a job.
    "soak": _test_all("tests/integration/test_long_session.py"),
}
"""Every check that can be named."""
GATE: Final = (
    "ci", "changes", "bench", "hosts", "compare", "records", "versions", "security", "backup", "remote",
)  # fmt: skip
"""The checks that a release must pass. After `ci`, the longest come first, so that no long one ends up alone."""


class Result(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    INCOMPLETE = "incomplete"
    """Nothing failed, but the host could not run some tests."""


class Verdict(NamedTuple):
    result: Result
    passed: int
    skipped: int
    problems: list[str]
    """The tests that failed, and the reasons for the skips that a release does not accept."""


def failed_tests(output: str) -> list[str]:
    """Return the failed tests in pytest's summary, each with the start of its message."""
    return _FAILED.findall(output)


def judge(check: Check, exit_code: int, output: str) -> Verdict:
    """Judge a check that has ended. Exit code 0 is not enough, because its tests may have been skipped."""
    totals = Counter[str]()
    for count, outcome in re.findall(r"(\d+) (\w+)", ", ".join(_TOTALS.findall(output))):
        totals[outcome] += int(count)
    problems = [f"failed: {test}" for test in failed_tests(output)]
    inapplicable = 0
    for count, reason in _SKIPPED.findall(output):
        if reason.startswith(NOT_APPLICABLE):
            inapplicable += int(count)
        else:
            problems.append(f"skipped: {reason}")
    if totals["rerun"]:
        problems.append("failed: a server did not start, and its test passed only when rerun")
    if exit_code or totals["rerun"] or (check.runs_tests and not totals):
        result = Result.FAILED
    elif check.runs_tests and (not totals["passed"] or totals["skipped"] > inapplicable):
        result = Result.INCOMPLETE
    else:
        result = Result.PASSED
    return Verdict(result, totals["passed"], totals["skipped"], list(dict.fromkeys(problems)))
