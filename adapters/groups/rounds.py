"""Whose turn it is among the groups that nobody looks at, so that a screen has their past when it is opened."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from typing import Final

from ktui.adapters.groups.model import GroupListed
from ktui.adapters.groups.reading import AT_ONCE

START_S: Final = 15.0
"""The first screens are to be there before."""
ROUND_S: Final = 60.0
LEAST_ROUND_S: Final = 20.0
"""Where there are few partitions."""
LATE_ROUND_S: Final = 10.0
"""For groups that are late or new: it is to be known soon whether they are stuck."""
PARTITIONS_PER_S: Final = 250.0
"""Each costs some 70 bytes. With more than 15,000 a round takes longer than a minute."""
_USUAL_PER_S: Final = 170.0
"""This many on average make a round longer than `LEAST_ROUND_S`, up to `ROUND_S`."""


class Rounds:
    """Each group once in `least_s` to `ROUND_S`, some of one coordinator at a time."""

    def __init__(self, least_s: float) -> None:
        self.due_at = time.monotonic() + START_S
        self.asked = 0
        """Partitions in this round."""
        self.lasts_s = self.least_s = least_s
        self._ends_at = 0.0
        self._left: dict[int, list[GroupListed]] = {}

    def next(
        self,
        groups: Iterable[GroupListed],
        shown: Collection[str],
        is_free: Callable[[int], bool],
        pace: float,
    ) -> list[GroupListed]:
        """Groups of one coordinator that is free; none while it is not time. `shown` are looked at anyway."""
        now = time.monotonic()
        if now < self.due_at:
            return []
        if not self._left:
            if now < self._ends_at:
                return []
            left: defaultdict[int, list[GroupListed]] = defaultdict(list)
            for group in groups:
                left[group.coordinator].append(group)
            if not left:
                return []
            self.lasts_s = max(self.least_s, min(ROUND_S, self.asked / _USUAL_PER_S))
            self._left, self._ends_at, self.asked = dict(left), now + self.lasts_s * max(1.0, pace), 0
        broker = next(filter(is_free, self._left), None)
        if broker is None:
            return []
        some, rest = self._left[broker][:AT_ONCE], self._left[broker][AT_ONCE:]
        self._left[broker] = rest
        if not rest:
            del self._left[broker]
        return [group for group in some if group.name not in shown]

    def spend(self, partitions: int, pace: float) -> None:
        """This many were asked for: the next ones wait."""
        self.due_at = time.monotonic() + partitions / PARTITIONS_PER_S * max(1.0, pace)

    def skip(self, broker: int) -> None:
        """It does not answer: its groups have their turn in the next round."""
        self._left.pop(broker, None)
