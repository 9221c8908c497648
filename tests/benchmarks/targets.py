"""Judges a ratio against a target that may not have been reached yet."""

from __future__ import annotations

import pytest

from tests.support.figures import Report


def judge(report: Report, name: str, ratio: float, *, target: float, limit: float) -> None:
    """Pass up to `target`, fail from `limit` on, and record an expected failure in between."""
    report(name, f"{ratio:.2f} x", f"< {limit} x, target {target} x")
    assert ratio < limit
    if ratio > target:
        pytest.xfail(f"{ratio:.2f} x misses the target of {target} x")
