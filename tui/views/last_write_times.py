"""The known last write times of topics, and their table cells."""

from collections.abc import Mapping
from dataclasses import field
from typing import Final

from ktui.frozen import frozen
from ktui.tui.cells.values import time_cell
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import TextRun, Tone

NOW: Final = "now"
_WITHIN_WINDOW: Final = "<1m ago"
"""All that a rate below one record per second proves."""
NO_RECORD: Final = "no records"


@frozen
class LastWrites:
    """The last write times of the topics that have been queried."""

    at_ms: Mapping[str, int | None] = field(default_factory=dict)
    """The timestamp of each topic's newest record, or None if the topic has no records."""
    times: TimeFormatter = TimeFormatter()
    now: float = 0.0

    def cell(self, topic: str, rate: float | None) -> TextRun:
        """Format a topic's last write time, or `now` if it currently has traffic."""
        if rate:
            return time_cell(NOW if rate >= 1 else _WITHIN_WINDOW, self.now, Tone.NORMAL)
        if topic not in self.at_ms:
            return TextRun(UNKNOWN, Tone.MUTED)
        at = self.at_ms[topic]
        if at is None:
            return time_cell(NO_RECORD, None)
        return time_cell(self.times.short(at / 1_000, self.now), at / 1_000)

    def newest_first_rank(self, topic: str, rate: float | None) -> int | None:
        """Return a sort key that puts topics with traffic first and empty ones last, or None if it is unknown."""
        if rate:
            return -(1 << 63)
        return -(self.at_ms[topic] or 0) if topic in self.at_ms else None


NO_LAST_WRITES: Final = LastWrites()
