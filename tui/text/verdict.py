"""Health indicators, messages for missing data, and the detection of missing permissions."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.frozen import frozen
from ktui.widgets.text.cells import Run, Tone

OK_SIGN = "●"
ALARM_SIGN = "▲"
NO_TOPICS = "There are no topics yet."
NO_TOPIC_SEEN = "No topics are visible: either none exist or you lack Describe on Topic."
NO_BROKER_ANSWERS = "No broker is responding. The data shown may be out of date."
PERMISSION_WORD = "needs "
"""The prefix of a failure reason that reports a missing permission."""


@frozen
class Verdict:
    """A health summary for display: its text, its tone, and a one-cell symbol in `sign`."""

    words: str
    tone: Tone
    sign: str = ALARM_SIGN

    @property
    def run(self) -> Run:
        """Return the symbol and text as a styled text run."""
        return Run(f"{self.sign} {self.words}", self.tone)


CONNECTING: Final = Verdict("connecting…", Tone.MUTED, "○")


def lacks_rights(snapshot: ClusterSnapshot) -> bool:
    """Return whether any read is known to have been denied, in which case more data may be hidden."""
    reasons = (snapshot.controller_reason, *(fault.reason for fault in snapshot.faults))
    return any(map(is_missing_right, reasons))


def is_missing_right(reason: str | None) -> bool:
    """Return whether a failure reason reports a missing permission."""
    return reason is not None and reason.startswith((PERMISSION_WORD, "requires ", "not authorized"))
