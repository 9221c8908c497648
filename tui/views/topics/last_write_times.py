"""The known last write times of topics, and their table cells."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from typing import Final

from ktui.frozen import frozen
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import TextRun, Tone

NOW: Final = "now"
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
            return TextRun(NOW)
        if topic not in self.at_ms:
            return TextRun(UNKNOWN, Tone.MUTED)
        at = self.at_ms[topic]
        return TextRun(NO_RECORD if at is None else self.times.short(at / 1_000, self.now), Tone.MUTED)
