"""The comparison of a plan's dead letters with their originals."""

import time
from collections import Counter
from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.changes.optional_reads import BEST_EFFORT_TIMEOUT_S, UNKNOWN, best_effort
from ktui.adapters.dlq.dead_letter import DeadLetter
from ktui.adapters.dlq.differences import differing_parts
from ktui.adapters.dlq.originals import OriginalFetcher
from ktui.adapters.records.record import Record

BUDGET_S: Final = 10.0
"""The time that one plan may spend on comparing. Scattered originals cost a fetch each."""


@dataclass
class Comparison:
    """A summary of how the selected dead letters differ from their original records.

    It is informational only, so an original that cannot be read never fails the plan.
    """

    different: int = 0
    parts: Counter[str] = field(default_factory=Counter)
    """The number of dead letters that differ in key, in value and in headers."""
    example: tuple[int, int] | None = None
    """The partition and offset of the first letter that differs."""
    unavailable: int = 0
    """The number of dead letters whose originals were deleted or could not be read."""
    skipped: int = 0
    """The number of dead letters that were not compared because the time budget ran out."""
    spent_s: float = 0.0
    _unreadable: set[tuple[str | None, int | None]] = field(default_factory=set, init=False, repr=False)
    """The partitions whose read timed out, which are not tried again."""

    async def add(self, dead_letter: DeadLetter, originals: OriginalFetcher) -> None:
        """Compare a dead letter with its original and update the counts, if its headers locate an original."""
        if dead_letter.origin is None or None in dead_letter.origin:
            return
        if dead_letter.origin[:2] in self._unreadable:
            self.unavailable += 1
            return
        if self.spent_s >= BUDGET_S:
            self.skipped += 1
            return
        started = time.monotonic()
        original = await best_effort(originals.fetch(dead_letter))
        elapsed_s = time.monotonic() - started
        if original is UNKNOWN and elapsed_s >= BEST_EFFORT_TIMEOUT_S:
            # With a long `--timeout`, one dead leader would use up the budget of all other partitions.
            self._unreadable.add(dead_letter.origin[:2])
            elapsed_s = BEST_EFFORT_TIMEOUT_S
        self.spent_s += elapsed_s
        if not isinstance(original, Record):
            self.unavailable += 1
        elif parts := differing_parts(dead_letter, original):
            self.different += 1
            self.parts.update(parts)
            self.example = self.example or dead_letter.record.place
