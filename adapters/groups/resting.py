"""Selects the off-screen groups that skip poll cycles, because nothing can be expected to change their lag."""

import time
from collections.abc import Callable
from typing import Final

from ktui.adapters.groups.model import EMPTY_STATES, GroupListing
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.groups.schedule import MAX_CYCLE_S

_REST_S: Final = MAX_CYCLE_S + 5
"""The longest time between two polls of a resting group. The margin allows for cycles that start late."""


class RestingGroups:
    """The groups that have no members, did not commit between two polls, and consume only idle topics."""

    def __init__(self, *, is_topic_idle: Callable[[str], bool] = lambda topic: False) -> None:
        self.is_topic_idle = is_topic_idle
        """A function that returns whether a topic is known to have no traffic. By default, no group rests."""
        self._rests: dict[str, tuple[float, frozenset[str]]] = {}
        """The end of each group's rest, and its topics."""

    def observe(self, name: str, before: CommittedOffsets, after: CommittedOffsets) -> None:
        """Start a group's rest if two consecutive polls returned the same offsets on idle topics, or else end it."""
        self._rests.pop(name, None)
        # One busy topic settles it, which usually saves comparing all offsets of a large group.
        if after and self.is_topic_idle(next(iter(after))[0]) and before == after:
            topics = frozenset(topic for topic, _ in after)
            if all(map(self.is_topic_idle, topics)):
                self._rests[name] = time.monotonic() + _REST_S, topics

    def is_resting(self, group: GroupListing, cycle_s: float) -> bool:
        """Return whether the group can wait for the next cycle, which comes in `cycle_s`."""
        until, topics = self._rests.get(group.name, (0.0, frozenset()))
        can_wait = time.monotonic() + cycle_s < until
        return can_wait and group.state in EMPTY_STATES and all(map(self.is_topic_idle, topics))

    def drop_expired(self) -> None:
        """Release the entries whose rest is over, which include those of deleted groups."""
        now = time.monotonic()
        self._rests = {name: rest for name, rest in self._rests.items() if now < rest[0]}

    def clear(self) -> None:
        self._rests.clear()
