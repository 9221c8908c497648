"""Which groups there are, from the lists of all brokers. No I/O.

Each broker lists those that it coordinates. While a coordinator changes, a group is in no list for some seconds: the
old one is gone, and the new one still loads what it has to know. So a group is forgotten only when everybody was asked
again since it was missed, and answered, and never while its partition of `__consumer_offsets` is offline.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping
from itertools import chain
from operator import attrgetter
from typing import Final

from ktui.adapters.common.steps import StepPace, Steps, at_once, equal_in_steps, sorted_in_steps
from ktui.adapters.groups.model import GroupListed

SETTLES_S: Final = 1.0
"""How long a broker may take to learn which groups it coordinates now."""
MISSED_S: Final = 150.0
"""For longer nobody waits for a broker that does not answer."""
_NEVER: Final = float("-inf")
_NAME: Final = attrgetter("name")


class GroupLists:
    """`by_name` has all groups, in the order of their names."""

    def __init__(self) -> None:
        self.is_offline: Callable[[GroupListed], bool] = lambda group: False
        """Whether no broker can coordinate a group now."""
        self.offline: frozenset[str] = frozenset()
        """Groups that are in no list for that reason."""
        self.by_name: Mapping[str, GroupListed] = {}
        self.is_complete = False
        """Whether every broker was asked, or has failed to answer."""
        self.stale: frozenset[int] = frozenset()
        """Coordinators whose groups are as they were last seen."""
        self._lists: dict[int, tuple[GroupListed, ...]] = {}
        self._asked_at: dict[int, float] = {}
        """When each broker was asked that answered, by `time.monotonic()`."""
        self._silent: set[int] = set()
        self._missed: dict[str, float] = {}
        """Groups that are in no list, and since when."""

    def take(
        self, broker: int, groups: Collection[GroupListed], expected: Collection[int], asked_at: float
    ) -> Steps[bool]:
        """What a broker lists; whether anything is new. `expected`: the brokers that are up."""
        ordered = tuple((yield from sorted_in_steps(tuple(groups), _NAME)))
        held = self._lists.get(broker, ())
        if (yield from equal_in_steps(ordered, held)):
            ordered = held  # The same object is quickly seen to be the same.
        self._silent.discard(broker)
        self._asked_at[broker] = asked_at
        return (yield from self._show({**self._lists, broker: ordered}, expected, asked_at))

    def fail(self, broker: int, expected: Collection[int]) -> bool:
        """It does not answer: its groups stay. Whether anything is new."""
        self._silent.add(broker)
        return at_once(self._show({broker: (), **self._lists}, expected, time.monotonic()))

    def has(self, broker: int) -> bool:
        """Whether it ever told its groups, and did so when it was asked last."""
        return broker in self._lists and broker not in self._silent

    def of(self, broker: int) -> tuple[GroupListed, ...]:
        return self._lists.get(broker, ())

    def awaits(self, broker: int) -> bool:
        """Whether it may have a group by now that is missed."""
        missed_at = max(self._missed.values(), default=_NEVER)
        return self._asked_at.get(broker, _NEVER) < missed_at + SETTLES_S

    def _show(
        self, lists: Mapping[int, tuple[GroupListed, ...]], expected: Collection[int], missed_at: float
    ) -> Steps[bool]:
        if not expected:
            return False  # Nobody is there: nothing is known that is newer.
        kept = {broker: groups for broker, groups in lists.items() if broker in expected}
        self._silent &= set(expected)
        self._asked_at = {one: at for one, at in self._asked_at.items() if one in expected}
        is_complete = set(expected) <= kept.keys()
        is_same = kept == self._lists and is_complete == self.is_complete
        if is_same and self._silent == self.stale and not (self._missed or self.offline):
            return False
        self._lists = kept
        found = yield from self._found(kept)
        if self._lists is not kept:
            return True  # Another broker failed meanwhile, and all was shown.
        missed = self._still_missed(found, expected, missed_at)
        self.by_name = found
        if missed:
            self.by_name = {name: found.get(name) or missed[name] for name in sorted([*found, *missed])}
        self.is_complete = is_complete
        gone = {group.coordinator for group in missed.values()} - set(expected)
        self.stale = frozenset(self._silent | gone)
        return True

    def _found(self, lists: Mapping[int, tuple[GroupListed, ...]]) -> Steps[dict[str, GroupListed]]:
        """In the order of their names."""
        found: dict[str, GroupListed] = {}
        pace = StepPace()
        for group in (yield from sorted_in_steps(tuple(chain.from_iterable(lists.values())), _NAME)):
            known = found.get(group.name)
            # Where two brokers list it, it has moved: the one that still answers is right.
            if known is None or known.coordinator in self._silent:
                found[group.name] = group
            if pace.is_over():
                yield
                pace.restart()
        return found

    def _still_missed(
        self, found: Mapping[str, GroupListed], expected: Collection[int], missed_at: float
    ) -> dict[str, GroupListed]:
        now = time.monotonic()
        absent = self.by_name.keys() - found.keys()
        # The wait for a new coordinator starts only when the partition has a leader again.
        self.offline = frozenset(name for name in absent if self.is_offline(self.by_name[name]))
        since = {name: self._missed.get(name, missed_at) for name in absent - self.offline}
        self._missed = {
            name: at
            for name, at in since.items()
            if now - at < MISSED_S and not self._is_gone(self.by_name[name].coordinator, at, expected)
        }
        return {name: self.by_name[name] for name in (*self._missed, *self.offline)}

    def _is_gone(self, coordinator: int, missed_at: float, expected: Collection[int]) -> bool:
        """Whether all have answered since, also the one that had it."""
        return all(
            self._asked_at.get(broker, _NEVER) >= missed_at + (0 if broker == coordinator else SETTLES_S)
            for broker in expected
        )
