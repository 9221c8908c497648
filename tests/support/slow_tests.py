"""Pytest plugin that lists the tests of the quick tier that have become slow."""

from collections import defaultdict
from collections.abc import Generator
from statistics import fmean
from typing import Final

import pytest

from tests.support.tiers import Tier, tier_of

SLOW_S: Final = 0.5
"""The time per case from which a test is listed. It leaves room for a busy machine and for first imports."""
MAX_LISTED: Final = 15


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Note the tier in the report, which is all that the xdist controller sees."""
    report = yield
    if report.when == "call":
        report.should_be_quick = tier_of(item) is Tier.QUICK and not item.get_closest_marker("core")
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    fixtures_s = defaultdict(float)
    for report in terminalreporter.stats.get("", ()):  # The reports of setup and teardown have no outcome.
        fixtures_s[report.nodeid] += report.duration
    cases = defaultdict(list)
    for report in terminalreporter.stats.get("passed", ()):
        if getattr(report, "should_be_quick", False):
            cases[report.nodeid.partition("[")[0]].append(report.duration + fixtures_s[report.nodeid])
    slow = [(mean_s, test) for test, each in cases.items() if (mean_s := fmean(each)) >= SLOW_S]
    if not slow:
        return
    terminalreporter.section("slow tests without a marker")
    for mean_s, test in sorted(slow, reverse=True)[:MAX_LISTED]:
        terminalreporter.line(f"{mean_s:5.1f} s  {test}")
    if len(slow) > MAX_LISTED:
        terminalreporter.line(f"and {len(slow) - MAX_LISTED} more")
    terminalreporter.line(
        "If a test is also slow on an idle machine, make it cheaper or add @pytest.mark.slow."
    )
