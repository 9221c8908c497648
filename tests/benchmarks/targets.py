"""Checks times and CPU usage against their limits."""

from __future__ import annotations

import pytest

from tests.support.figures import Report

NOT_REPEATABLE = pytest.mark.flaky(reruns=0)
"""Marks a benchmark that changes its cluster for good, or whose measurement is in a shared fixture."""


class LimitExceededError(AssertionError):
    """A failure that a slow phase of the machine can cause. `dev.py bench` repeats such a benchmark once."""


def assert_below(value: float, limit: float, name: str = "the result") -> None:
    if not value < limit:
        raise LimitExceededError(f"{name} is {value:.4g}, but must be below {limit:.4g}")


def judge(report: Report, name: str, ratio: float, *, limit: float, target: float | None = None) -> None:
    """Fail from `limit` on, which guards against a regression. The `target` is an aim, and is only reported."""
    aim = "" if target is None else f", target {target:g} x{' (missed)' if ratio > target else ''}"
    report(name, f"{ratio:.2f} x", f"< {limit:g} x{aim}")
    assert_below(ratio, limit, name)
