"""Schedules the polling of groups that are not visible, so that their lag history exists when a screen opens.

Committed offsets are polled every 10 s for new groups, and for groups that have members but are not progressing.
Other groups that are not visible are polled in rotation, every 20 s to 1 min. The interval grows with the number of
groups, and exceeds a minute above 15,000 partitions. The console polls a group once a minute if it has no members,
no new commits and only idle topics.
"""

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from math import inf
from typing import Final

from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.reading import GROUPS_PER_REQUEST

START_S: Final = 15.0
"""The delay before background polling starts, so that the first screens load first."""
MAX_CYCLE_S: Final = 60.0
"""The target length of a poll cycle when there are many partitions."""
MIN_CYCLE_S: Final = 20.0
"""The length of a poll cycle when there are few partitions."""
PRIORITY_CYCLE_S: Final = 10.0
"""The length of a poll cycle for lagging or new groups, so that stuck ones are detected soon."""
PARTITIONS_PER_S: Final = 250.0
"""The polling rate limit. Each partition costs about 70 bytes, and over 15,000 take more than a minute."""
_AVERAGE_PARTITIONS_PER_S: Final = 170.0
"""The average polling rate that sets the cycle length, between `MIN_CYCLE_S` and `MAX_CYCLE_S`."""


def next_cycle_at(after: float, period_s: float) -> float:
    """Return the first multiple of the period after a time, so that pollers with equal periods run together."""
    return (after // period_s + 1) * period_s


class GroupPollSchedule:
    """A schedule that polls each group once per cycle, in batches from one coordinator at a time.

    A cycle lasts between `least_s` and `MAX_CYCLE_S`.
    """

    def __init__(self, least_s: float) -> None:
        self.due_at = time.monotonic() + START_S
        self.requested = 0
        """The number of partitions queried in this cycle."""
        self.lasts_s = self.least_s = least_s
        self._ends_at = 0.0
        self._remaining: dict[int, list[GroupListing]] = {}

    def next(
        self,
        groups: Iterable[GroupListing],
        shown: Collection[str],
        is_free: Callable[[int], bool],
        pace: float,
    ) -> list[GroupListing]:
        """Return the next batch of groups from an idle coordinator, or an empty list if none is due.

        Groups in `shown` are skipped, because they are polled separately.
        """
        now = time.monotonic()
        if now < self.due_at:
            return []
        if not self._remaining:
            if now < self._ends_at:
                return []
            by_coordinator: defaultdict[int, list[GroupListing]] = defaultdict(list)
            for group in groups:
                by_coordinator[group.coordinator].append(group)
            if not by_coordinator:
                return []
            self.lasts_s = max(self.least_s, min(MAX_CYCLE_S, self.requested / _AVERAGE_PARTITIONS_PER_S))
            self._remaining = dict(by_coordinator)
            self._ends_at = now + self.lasts_s * max(1.0, pace)
            self.requested = 0
        broker = next(filter(is_free, self._remaining), None)
        if broker is None:
            return []
        batch = self._remaining[broker][:GROUPS_PER_REQUEST]
        rest = self._remaining[broker][GROUPS_PER_REQUEST:]
        self._remaining[broker] = rest
        if not rest:
            del self._remaining[broker]
        return [group for group in batch if group.name not in shown]

    def wait_s(self) -> float:
        """Return the seconds until the next batch is due, or infinity if there were no groups to start a cycle."""
        now = time.monotonic()
        if self._remaining:
            return self.due_at - now
        starts_at = max(self.due_at, self._ends_at)
        return starts_at - now if starts_at > now else inf

    def spend(self, partitions: int, pace: float) -> None:
        """Delay the next batch in proportion to the number of partitions just queried."""
        self.due_at = time.monotonic() + partitions / PARTITIONS_PER_S * max(1.0, pace)

    def skip(self, broker: int) -> None:
        """Skip an unresponsive broker's groups until the next cycle."""
        self._remaining.pop(broker, None)
