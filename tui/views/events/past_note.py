"""The lines below the event table that say what is known about the time before the console opened."""

from __future__ import annotations

from ktui.tui.console.state import ConsoleState
from ktui.tui.text.past_events import describe_limits, describe_period, full_history_advice
from ktui.widgets.text.cells import Line, TextRun, Tone


def replay_pointer() -> Line:
    return _pointer("To replay the recording:", ":earlier TIME")


def coverage_summary(state: ConsoleState) -> list[Line]:
    """Return one line in place of `coverage_lines`. It still says whether any of the past is unknown."""
    past = state.past_events.past
    if past is None or (past.source is not None and not describe_limits(past)):
        return coverage_lines(state, points_to_older=False)[:1]
    extent = "unknown" if past.source is None else "partly unknown"
    return [_pointer(f"Before the console opened: {extent}. Details:", "ktui events --since 1h")]


def coverage_lines(state: ConsoleState, *, points_to_older: bool) -> list[Line]:
    """Return the past's period, source and limits."""
    past = state.past_events.past
    now = state.now()
    if not state.past_events.is_enabled:
        return []
    if past is None:
        return [(TextRun(f"Before the console opened: {state.past_events.status}.", Tone.MUTED),)]
    period = describe_period(past, lambda at: state.times.short(at, now))
    lines: list[Line] = [(TextRun(f"Before the console opened: {period}.", Tone.MUTED),)]
    if limits := describe_limits(past):
        lines.append((TextRun(" ".join(limits), Tone.MUTED),))
    if past.source is None or not past.source.is_continuous:
        uses_log = state.settings.target is not None and state.settings.target.live_log
        lines.append(_pointer(*full_history_advice(state.snapshot, uses_log=uses_log)))
    elif points_to_older and not past.notes:
        lines.append(_pointer("For older events:", "ktui events --since 6h"))
    return lines


def _pointer(text: str, command: str) -> Line:
    return TextRun(f"{text} ", Tone.MUTED), TextRun(command, Tone.KEY)
