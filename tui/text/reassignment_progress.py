"""Formats the progress of running reassignments, for the console and `ktui partition reassignments`."""

from ktui.tui.text.formats import UNKNOWN


def progress_text(share: float | None) -> str:
    """Format the fraction copied, but never as 100%: with nothing left to copy, a reassignment waits for the ISR."""
    if share is None:
        return UNKNOWN
    return "wait" if share >= 1 else f"{min(share, 0.99):.0%}"
