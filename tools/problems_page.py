"""Generates the table of pending periods in `docs/reference/problems.md`."""

from ktui.adapters.problems.model import ProblemKind
from ktui.adapters.watch.alerts.causes import PENDING_PERIODS_S
from tools.marked_blocks import with_table


def with_pending_periods(page: str) -> str:
    """Return the page with a table of the problem kinds that have each pending period."""
    rows = [(_duration(period_s), _kinds(period_s)) for period_s in sorted(set(PENDING_PERIODS_S.values()))]
    rows.append(("Never alerts", _kinds(None)))
    return with_table(page, "pending periods", ("Pending period", "Kinds"), rows)


def _kinds(period_s: float | None) -> str:
    return ", ".join(f"`{kind}`" for kind in sorted(ProblemKind) if PENDING_PERIODS_S.get(kind) == period_s)


def _duration(seconds: float) -> str:
    return f"{seconds:g} s" if seconds < 60 else f"{seconds / 60:g} min"
