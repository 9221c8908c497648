"""How alarming something is, in words and in one sign, and sentences for what is not known."""

from __future__ import annotations

from typing import Final

from ktui import old_names_of
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.frozen import frozen
from ktui.widgets.text.cells import Run, Tone

OK_SIGN = "●"
ALARM_SIGN = "▲"
NO_TOPICS = "There are no topics yet."
NO_TOPIC_SEEN = "No topics are visible: either none exist or you lack Describe on Topic."
NO_BROKER_ANSWERS = "No broker is responding. The data shown may be out of date."
PERMISSION_WORD = "needs "
"""How a reason begins when a right is missing."""


@frozen
class Verdict:
    """The words and how alarming they are; `sign` says the same in one cell."""

    words: str
    tone: Tone
    sign: str = ALARM_SIGN

    @property
    def run(self) -> Run:
        return Run(f"{self.sign} {self.words}", self.tone)


CONNECTING: Final = Verdict("connecting…", Tone.MUTED, "○")


def lacks_rights(snapshot: ClusterSnapshot) -> bool:
    """Whether something is known not to be permitted: then more may be out of sight."""
    reasons = (snapshot.controller_reason, *(fault.reason for fault in snapshot.faults))
    return any(map(is_missing_right, reasons))


def is_missing_right(reason: str | None) -> bool:
    return reason is not None and reason.startswith((PERMISSION_WORD, "requires ", "not authorized"))


__getattr__ = old_names_of(__name__)
