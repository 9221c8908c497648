"""Checks a ratio to a reference from the same run."""

from __future__ import annotations

from tests.support.figures import Report


def judge(report: Report, name: str, ratio: float, *, limit: float, target: float | None = None) -> None:
    """Fail from `limit` on, which guards against a regression. The `target` is an aim, and is only reported."""
    aim = "" if target is None else f", target {target:g} x{' (missed)' if ratio > target else ''}"
    report(name, f"{ratio:.2f} x", f"< {limit:g} x{aim}")
    assert ratio < limit, name
