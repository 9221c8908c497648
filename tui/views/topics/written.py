"""The known last write times of topics, and their table cells."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from typing import Final

from ktui.frozen import frozen
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.times import Times
from ktui.widgets.text.cells import Run, Tone

NOW: Final = "now"
NO_RECORD: Final = "no records"


@frozen
class LastWrites:
    """The last write times of the topics that have been queried."""

    at_ms: Mapping[str, int | None] = field(default_factory=dict)
    """The timestamp of each topic's newest record, or None if the topic has no records."""
    times: Times = Times()
    now: float = 0.0

    def cell(self, topic: str, rate: float | None) -> Run:
        """Format a topic's last write time, or `now` if it currently has traffic."""
        if rate:
            return Run(NOW)
        if topic not in self.at_ms:
            return Run(UNKNOWN, Tone.MUTED)
        at = self.at_ms[topic]
        return Run(NO_RECORD if at is None else self.times.short(at / 1_000, self.now), Tone.MUTED)
