"""Merges the group lists of all brokers. Does no I/O.

Each broker lists the groups that it coordinates. During a coordinator change, a group is in no list for a few
seconds: the old coordinator is gone and the new one is still loading. A missing group is therefore dropped only
after every broker has responded to a newer request, and never while its partition of `__consumer_offsets` is
offline.

A new coordinator that has not started loading responds without the group and without an error. If the old one is down
or has handed the group over, the group therefore stays in the list for `MOVE_TIMEOUT_S`.
"""

import time
from collections.abc import Callable, Collection, Mapping
from itertools import chain
from operator import attrgetter
from typing import Final

from ktui.adapters.common.steps import Steps, StepTimer, equal_in_steps, run_steps_sync, sorted_in_steps
from ktui.adapters.groups.model import GroupListing

COORDINATOR_SETTLE_S: Final = 1.0
"""The time that a broker may need to learn which groups it now coordinates."""
MOVE_TIMEOUT_S: Final = 60.0
"""The time that a busy broker may need to start loading the groups that it has taken over."""
_USUAL_MOVE_S: Final = 10.0
"""The time for which brokers are listed more often while a group is moving."""
MISSING_GROUP_TIMEOUT_S: Final = 150.0
"""The longest time that a missing group is retained while a broker does not respond."""
_NEVER: Final = float("-inf")
_NAME: Final = attrgetter("name")


class GroupLists:
    """The merged group lists of all brokers. `by_name` holds every group, sorted by name."""

    def __init__(self) -> None:
        self.is_offline: Callable[[GroupListing], bool] = lambda group: False
        """A predicate that says whether no broker can coordinate a group now."""
        self.offline: frozenset[str] = frozenset()
        """The groups that are in no list because no broker can coordinate them."""
        self.by_name: Mapping[str, GroupListing] = {}
        self.is_complete = False
        """Whether every broker has responded or failed."""
        self.stale: frozenset[int] = frozenset()
        """The coordinators that cannot be queried. Their groups are as they were last seen."""
        self._lists: dict[int, tuple[GroupListing, ...]] = {}
        self._requested_at: dict[int, float] = {}
        """The `time.monotonic()` of the last successful request to each broker."""
        self._unresponsive: set[int] = set()
        self._missing_since: dict[str, float] = {}
        """The groups that are in no list, and when each went missing."""
        self._moving: set[str] = set()
        """The missing groups whose coordinator is down or has handed them over."""

    def take(
        self, broker: int, groups: Collection[GroupListing], expected: Collection[int], requested_at: float
    ) -> Steps[bool]:
        """Store one broker's list and return whether anything changed. `expected` holds the brokers that are up."""
        ordered = tuple((yield from sorted_in_steps(tuple(groups), _NAME)))
        previous = self._lists.get(broker, ())
        if (yield from equal_in_steps(ordered, previous)):
            ordered = previous  # Reusing the object makes later comparisons fast.
        self._unresponsive.discard(broker)
        self._requested_at[broker] = requested_at
        return (yield from self._rebuild({**self._lists, broker: ordered}, expected, requested_at))

    def fail(self, broker: int, expected: Collection[int]) -> bool:
        """Mark a broker as unresponsive, keep its groups, and return whether anything changed."""
        self._unresponsive.add(broker)
        return run_steps_sync(self._rebuild({broker: (), **self._lists}, expected, time.monotonic()))

    def has(self, broker: int) -> bool:
        """Return whether the broker has listed its groups and responded to the latest request."""
        return broker in self._lists and broker not in self._unresponsive

    def groups_of(self, broker: int) -> tuple[GroupListing, ...]:
        """Return the groups that the broker last listed."""
        return self._lists.get(broker, ())

    def awaits(self, broker: int) -> bool:
        """Return whether the broker should be listed again because it may now coordinate a missing group."""
        missed_at = max(self._missing_since.values(), default=_NEVER)
        wait_s = _USUAL_MOVE_S if self._moving else COORDINATOR_SETTLE_S
        return self._requested_at.get(broker, _NEVER) < missed_at + wait_s

    def expect_move(self, groups: Collection[GroupListing]) -> None:
        """Note that another broker will list these groups. Call this before storing the list that omits them."""
        self._moving.update(map(_NAME, groups))

    def _rebuild(
        self, lists: Mapping[int, tuple[GroupListing, ...]], expected: Collection[int], missed_at: float
    ) -> Steps[bool]:
        """Rebuild `by_name` from the lists of the brokers that are up, and return whether anything changed."""
        if not expected:
            return False  # No broker is up, so there is no newer information.
        current = {broker: groups for broker, groups in lists.items() if broker in expected}
        self._unresponsive &= set(expected)
        self._requested_at = {broker: at for broker, at in self._requested_at.items() if broker in expected}
        is_complete = set(expected) <= current.keys()
        is_same = current == self._lists and is_complete == self.is_complete
        if is_same and self._unresponsive == self.stale and not (self._missing_since or self.offline):
            return False
        self._lists = current
        found = yield from self._merge_lists(current)
        if self._lists is not current:
            return True  # Another broker failed meanwhile, which already rebuilt everything.
        missing = self._retain_missing_groups(found, expected, missed_at)
        self.by_name = found
        if missing:
            self.by_name = {name: found.get(name) or missing[name] for name in sorted([*found, *missing])}
        self.is_complete = is_complete
        gone = {group.coordinator for group in missing.values()} - set(expected)
        self.stale = frozenset(self._unresponsive | gone)
        return True

    def _merge_lists(self, lists: Mapping[int, tuple[GroupListing, ...]]) -> Steps[dict[str, GroupListing]]:
        """Merge the brokers' lists into one dict, sorted by group name."""
        found: dict[str, GroupListing] = {}
        pace = StepTimer()
        for group in (yield from sorted_in_steps(tuple(chain.from_iterable(lists.values())), _NAME)):
            known = found.get(group.name)
            # A group that two brokers list has moved. Trust the broker that still responds.
            if known is None or known.coordinator in self._unresponsive:
                found[group.name] = group
            if pace.is_over():
                yield
                pace.restart()
        return found

    def _retain_missing_groups(
        self, found: Mapping[str, GroupListing], expected: Collection[int], missed_at: float
    ) -> dict[str, GroupListing]:
        """Update the record of groups that are in no list, and return those that may still exist."""
        now = time.monotonic()
        absent = self.by_name.keys() - found.keys()
        # The wait for a new coordinator starts only when the partition has a leader again.
        self.offline = frozenset(name for name in absent if self.is_offline(self.by_name[name]))
        since = {name: self._missing_since.get(name, missed_at) for name in absent - self.offline}
        self._moving.update(name for name in since if self.by_name[name].coordinator not in expected)
        self._missing_since = {
            name: at
            for name, at in since.items()
            if now - at < MISSING_GROUP_TIMEOUT_S
            and not self._is_deletion_confirmed(self.by_name[name], at, expected)
        }
        self._moving = (self._moving & self._missing_since.keys()) | self.offline
        return {name: self.by_name[name] for name in (*self._missing_since, *self.offline)}

    def _is_deletion_confirmed(
        self, group: GroupListing, missed_at: float, expected: Collection[int]
    ) -> bool:
        """Return whether every broker has responded without a missing group, after it had time to take it over."""
        is_moving = group.name in self._moving
        own_s, others_s = (MOVE_TIMEOUT_S, MOVE_TIMEOUT_S) if is_moving else (0.0, COORDINATOR_SETTLE_S)
        return all(
            self._requested_at.get(broker, _NEVER)
            >= missed_at + (own_s if broker == group.coordinator else others_s)
            for broker in expected
        )
