"""Rate limiting for recorded group offsets, which `ktui watch` reads far more often than a recording can hold."""

from collections.abc import Mapping
from math import inf
from typing import Final

from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.schedule import PARTITIONS_PER_S

BURST_S: Final = 20.0
"""The number of seconds for which unused credit accumulates."""


class GroupPacer:
    """A token bucket that limits how many group partitions are recorded per second.

    The rate matches the rate at which a console polls groups that are not visible. The group that has waited
    longest goes first. A new group, or one whose state or members have changed, never waits.
    """

    def __init__(self) -> None:
        self._written: dict[str, GroupDetail] = {}
        self._credit = 0.0
        self._at = -inf
        self.is_behind = False
        """Whether a group has newer data that has not been recorded yet."""

    def throttle(self, details: Mapping[str, GroupDetail], now: float) -> tuple[GroupDetail, ...]:
        """Return all groups, each in its current version if the rate limit allows, or else as it was last recorded."""
        self._credit = min(BURST_S * PARTITIONS_PER_S, self._credit + (now - self._at) * PARTITIONS_PER_S)
        before = self._written
        self._at = now
        # Sort by name for a stable order, because a reordered list makes a large delta.
        self._written = dict(sorted(details.items()))
        waiting = [
            old
            for name, detail in details.items()
            if (old := before.get(name)) is not None
            and old is not detail
            and _group_state_key(old) == _group_state_key(detail)
        ]
        self.is_behind = False
        for old in sorted(waiting, key=lambda detail: detail.read_at or 0.0):
            if self._credit > 0:
                self._credit -= 1 + len(details[old.name].partitions or ())
            else:
                self._written[old.name] = old
                self.is_behind = True
        return tuple(self._written.values())


def _group_state_key(detail: GroupDetail) -> tuple[object, ...]:
    """Return the fields of a group whose change bypasses the rate limit."""
    description = detail.description
    members = None if description is None else (description.state, len(description.members))
    return detail.status, detail.reason, detail.lag is None, members
