"""Decide how long a change waits for its cause before it is reported."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.timeline.steps import PossibleCauses
from ktui.aliases import method_aliases

HOLD_S: Final = {SourceName.METADATA_LOG: 1.5, SourceName.ZOOKEEPER: 2.0, SourceName.POLL: 2.5}
"""The minimum wait by source. Leaders may drop a dead follower before its session expires."""


@method_aliases(note="extend", until="deadline")
@dataclass(slots=True)
class CauseWait:
    """A per-broker deadline that holds back a burst of changes until their cause can have arrived.

    A controller writes that a broker is fenced after all the resulting changes, which takes seconds in a large
    cluster. All changes that concern the broker wait while the burst continues, and then for as long again as
    it lasted, because writing or reading that many changes is slow.
    """

    _bursts: dict[int, tuple[float, float]] = field(default_factory=dict)
    """For each broker, when it started losing leaderships and ISR memberships, and until when those changes wait."""

    def extend(self, ties: PossibleCauses, source: SourceName, now: float) -> None:
        """Extend the deadline of each broker that may have caused a new, unexplained change."""
        for broker in ties.away:
            since, until = self._bursts.get(broker, (now, now))
            since = since if now <= until else now
            self._bursts[broker] = (since, now + max(HOLD_S[source], now - since))

    def deadline(self, ties: PossibleCauses, due: float) -> float:
        """Return when a change must be reported: at `due`, or later if a related burst continues."""
        return max((due, *(self._bursts[broker][1] for broker in ties.away if broker in self._bursts)))

    def end(self, broker: int) -> None:
        """Clear a broker's deadline, because the cause is now known."""
        self._bursts.pop(broker, None)
