"""Formats read failures, which say what data could not be read from the cluster and why."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ktui.adapters.cluster.model import CLUSTER_MISMATCH, ClusterSnapshot, ReadFailure
from ktui.tui.text.formats import NO_RIGHT, UNKNOWN, age
from ktui.tui.text.sanitise import safe
from ktui.tui.text.unsupported import unsupported_names, unsupported_note
from ktui.widgets.text.cells import Line, TextRun, Tone

DEFAULT_FAILURE_LINES: Final = 2
MAX_FAILURE_LINES: Final = 12
"""The line limit on the problems screen, where users look for read failures."""


def read_failure_lines(
    faults: Iterable[ReadFailure], now: float, limit: int = DEFAULT_FAILURE_LINES
) -> tuple[Line, ...]:
    """Format read failures as at most `limit` lines, with blocking failures and cluster mismatches first.

    If some do not fit, the last line says how many more there are. Unsupported data shares one muted line, if
    there is space for it.
    """
    faults = list(faults)
    failures = (fault for fault in faults if not fault.is_unsupported)
    ordered = sorted(failures, key=lambda fault: (not fault.blocks, fault.what != CLUSTER_MISMATCH))
    shown = ordered if len(ordered) <= limit else ordered[: limit - 1]
    lines = [_format_failure(fault, now) for fault in shown]
    omitted = len(ordered) - len(shown)
    if omitted:
        hint = TextRun("   press 5 to see all", Tone.MUTED) if limit == DEFAULT_FAILURE_LINES else TextRun("")
        lines.append((TextRun(f"▲ {omitted} more could not be read", Tone.WARN), hint))
    if (unsupported := unsupported_names(faults)) and len(lines) < limit:
        lines.append((TextRun(unsupported_note(unsupported), Tone.MUTED),))
    return tuple(lines)


def _format_failure(fault: ReadFailure, now: float) -> Line:
    """Format one read failure with its location, reason and age."""
    where = f", {safe(fault.where)}" if fault.where else ""
    reason = f": {safe(fault.reason)}"
    since = TextRun(f"  for {age(now - fault.since)}", Tone.MUTED)
    return (TextRun(f"▲ {safe(fault.what)}{where}", Tone.WARN), TextRun(reason), since)


def missing_value_text(snapshot: ClusterSnapshot, what: str, where: str | None = None) -> str:
    """Return the placeholder for a missing value: `denied` if a permission is missing, and `?` otherwise."""
    relevant = (fault for fault in snapshot.faults if fault.what == what and where in (None, fault.where))
    return NO_RIGHT if any(fault.is_denied for fault in relevant) else UNKNOWN
