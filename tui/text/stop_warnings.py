"""Labels the warnings of a safe-to-stop verdict, for the console and `ktui broker safe-to-stop`."""

from __future__ import annotations

from ktui.adapters.safe_to_stop.model import ReasonKind, StopVerdict


def outage_label(verdict: StopVerdict) -> str | None:
    """Return a label for the outage, or None if there is none. It is only a risk if min ISR is unknown."""
    kinds = {reason.kind for reason in verdict.warnings}
    if not kinds:
        return None
    return "risks outage" if kinds == {ReasonKind.UNKNOWN} else "causes outage"
