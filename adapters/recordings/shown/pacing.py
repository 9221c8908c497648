"""How often the offsets of groups are written: a watcher reads them far more often than a recording can hold."""

from __future__ import annotations

from collections.abc import Mapping
from math import inf
from typing import Final

from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.rounds import PARTITIONS_PER_S

SAVED_S: Final = 20.0
"""Unused credit is kept for this many seconds."""


class GroupPacer:
    """Lets through as many partitions a second as a console reads of groups out of sight, the longest unwritten first.

    A group that is new, or whose state or members have changed, never waits.
    """

    def __init__(self) -> None:
        self._written: dict[str, GroupDetail] = {}
        self._credit = 0.0
        self._at = -inf
        self.is_behind = False
        """Whether something newer is known than was let through."""

    def due(self, details: Mapping[str, GroupDetail], now: float) -> tuple[GroupDetail, ...]:
        """All groups, each as it is now or as it was last written."""
        self._credit = min(SAVED_S * PARTITIONS_PER_S, self._credit + (now - self._at) * PARTITIONS_PER_S)
        before, self._at = self._written, now
        # In the order of their names, which stays: a list that is shuffled is long to write.
        self._written = dict(sorted(details.items()))
        waiting = [
            old
            for name, detail in details.items()
            if (old := before.get(name)) is not None and old is not detail and _state(old) == _state(detail)
        ]
        self.is_behind = False
        for old in sorted(waiting, key=lambda detail: detail.read_at or 0.0):
            if self._credit > 0:
                self._credit -= 1 + len(details[old.name].parts or ())
            else:
                self._written[old.name], self.is_behind = old, True
        return tuple(self._written.values())


def _state(detail: GroupDetail) -> tuple[object, ...]:
    seen = detail.seen
    members = None if seen is None else (seen.state, len(seen.members))
    return detail.status, detail.reason, detail.lag is None, members
