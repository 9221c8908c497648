"""The pane below the current screen that shows a pinned tail, and the header's note of a tail that is out of sight."""

from typing import Final

from ktui.tui.console.state import ConsoleState
from ktui.tui.text.names import short_name
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import TextRun, Tone
from ktui.widgets.text.fitting import cut_start

_MIN_ROWS: Final = 3
_MAX_ROWS: Final = 10
_NAMES_TOPIC_FROM_WIDTH: Final = 100


class PinnedTail(LinesPanel):
    """A title and the newest records. Its height depends only on the terminal, so the screen above never jumps."""

    def follow(self, state: ConsoleState) -> None:
        """Show the pinned tail, or hide the pane if there is none or the Records screen shows it."""
        tail = state.tail
        if tail is None:
            return
        tail.divide_rate_limit()  # A tail can end by itself while no screen shows it.
        is_frozen = state.is_paused and self.display
        self.set_class(tail.has_pane, "-open")
        if not tail.has_pane or is_frozen:
            return
        width = self.app.size.width
        rows = min(_MAX_ROWS, max(_MIN_ROWS, self.app.size.height // 6))
        title, *records = tail.pane(width, rows)
        self.show((title, *records, *[()] * (rows - len(records))))


def tail_segments(state: ConsoleState, width: int) -> tuple[StatusSegment, ...]:
    """Return the header's note of a running tail. It is never dropped, because the tail puts load on the brokers."""
    topics = () if state.tail is None else state.tail.background_topics()
    if not topics:
        return ()
    text = (
        f"tailing {short_name(topics[0], (), 20, cut_start)}"
        if width >= _NAMES_TOPIC_FROM_WIDTH
        else "tailing"
    )
    if len(topics) > 1:
        text = f"{len(topics)} tails"
    return (StatusSegment((TextRun(text, Tone.ACCENT),), grow_right=True),)
