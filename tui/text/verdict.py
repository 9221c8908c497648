"""Health indicators, messages for missing data, and the detection of missing permissions."""

from collections.abc import Callable
from dataclasses import field
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.frozen import frozen
from ktui.widgets.text.cells import TextRun, Tone

OK_SYMBOL = "●"
ALARM_SYMBOL = "▲"
NO_TOPICS = "There are no topics yet."
NO_VISIBLE_TOPICS_MESSAGE = "No topics are visible: either none exist or you lack Describe on Topic."
NO_BROKER_RESPONDS = "No broker is responding. The data shown may be out of date."


@frozen
class HealthIndicator:
    """A health summary for display: its text, its tone, and a one-cell symbol in `sign`."""

    words: str
    tone: Tone
    sign: str = ALARM_SYMBOL
    shorten: Callable[[int], str] | None = field(default=None, compare=False, repr=False)
    """A function that rewords the text for fewer cells, if truncating it would lose the fact."""

    @property
    def run(self) -> TextRun:
        """Return the symbol and text as a styled text run."""
        return TextRun(f"{self.sign} {self.words}", self.tone)


CONNECTING: Final = HealthIndicator("connecting…", Tone.MUTED, "○")


def lacks_permissions(snapshot: ClusterSnapshot) -> bool:
    """Return whether any read is known to have been denied, in which case more data may be hidden."""
    return any(fault.is_denied for fault in (snapshot.controller_failure, *snapshot.faults))
