"""What is known about the time before the console opened: one line below the event table, and the rest in the help."""

from collections.abc import Iterator
from typing import Final

from ktui.tui.console.state import ConsoleState
from ktui.tui.text.past_events import describe_limits, describe_period, full_history_advice
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width

READ_LOG: Final = "read-log"
_READ_LOG_NOTE: Final = (
    ":read-log reads the exact history from the metadata log. Like --live-log, it requires ClusterAction on Cluster, "
    "which lets a principal act as any user. Use it only on hosts that you trust with broker credentials."
)


def replay_pointer() -> Line:
    return TextRun("To replay the recording: ", Tone.MUTED), TextRun(":earlier TIME", Tone.KEY)


def can_read_log(state: ConsoleState) -> bool:
    """Return whether to offer the metadata log. In the web view, only the server's owner decides that."""
    return not state.settings.is_for_visitor and state.past_events.why_no_log(state.snapshot) is None


def past_line(state: ConsoleState, width: int) -> Line:
    """Return the past's period and source if they fit. The line always says whether any of the past is unknown."""
    events = state.past_events
    past = events.past
    if not events.is_enabled:
        return ()
    if events.is_reading_log:
        return (TextRun("Earlier: reading the metadata log…", Tone.MUTED),)
    if past is None and events.status == "loading":
        return (TextRun("Earlier: loading…", Tone.MUTED),)
    pointers: Line = (TextRun(f"  {state.key('help')}", Tone.KEY), TextRun(" details", Tone.MUTED))
    if past is None:
        return (TextRun("Earlier: unknown.", Tone.MUTED), *pointers)
    if can_read_log(state) and not (past.source and past.source.is_continuous):
        purpose = " failed" if events.log_failure else " for all (needs ClusterAction)"
        pointers = (TextRun(f"  :{READ_LOG}", Tone.KEY), TextRun(purpose, Tone.MUTED), *pointers)
    whole = (TextRun(f"Earlier: {_period(state)}.", Tone.MUTED), *pointers)
    if cell_width(whole) <= width:
        return whole
    return (TextRun(f"Earlier: {'partly unknown' if past.source else 'unknown'}.", Tone.MUTED), *pointers)


def past_notes(state: ConsoleState) -> Iterator[str]:
    """Yield the paragraphs about the past's period, source and limits, and about how to get more."""
    events = state.past_events
    past = events.past
    if not events.is_enabled:
        return
    yield " ".join(
        (f"Before the console opened: {_period(state)}.", *(describe_limits(past) if past else ()))
    )
    if events.log_failure:
        yield events.log_failure
    if can_read_log(state):
        yield _READ_LOG_NOTE
    if past is None:
        return
    if past.source and past.source.is_continuous:
        if not past.notes:
            yield "For older events: ktui events --since 6h"
    elif not can_read_log(state) and not events.is_reading_log:
        uses_log = state.settings.target is not None and state.settings.target.live_log
        yield " ".join(full_history_advice(state.snapshot, uses_log=uses_log))


def _period(state: ConsoleState) -> str:
    if (past := state.past_events.past) is None:
        return safe(state.past_events.status)
    return describe_period(past, lambda at: state.times.short(at, state.now()))
