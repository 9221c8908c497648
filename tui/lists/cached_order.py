"""A sort order that is cached for a while, so that rows do not jump while the user reads them."""

from collections.abc import Callable, Hashable
from math import inf
from typing import Final, Protocol

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.steps import Steps
from ktui.tui.lists.ordering import have_same_names

RESORT_S: Final = 10.0


class ReusableOrder(Protocol):
    """An order of keys that can be applied to newer topic data."""

    def over[Index: ReusableOrder](self: Index, topics: TopicMap) -> Index:
        """Return the same order applied to newer topic data."""


class CachedOrder[Index: "ReusableOrder"]:
    """A cached sort order that keeps rows stable between updates.

    It is recomputed when the sort criteria change, when topics are added or removed, or when it is stale.
    """

    def __init__(self, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self._index: Index | None = None
        self._criteria: Hashable = None
        self._topics = TopicMap()
        self._data: Hashable = None
        self._sorted_at = 0.0
        self._held_at = -inf

    def hold(self) -> None:
        """Postpone the next re-sort, so that rows stay in place while the user selects them."""
        self._sorted_at = self._held_at = self._monotonic()

    def expire(self) -> None:
        """Bring the next re-sort forward, unless the user is selecting rows."""
        if self._monotonic() - self._held_at >= RESORT_S:
            self._sorted_at = -inf

    def order(
        self, criteria: Hashable, topics: TopicMap, data: Hashable, sort: Callable[[], Steps[Index]]
    ) -> Steps[Index]:
        """Return the cached order over the current topics, or call `sort` incrementally if it is out of date.

        `criteria` identifies the sort criteria. `data` identifies any other input to the order, such as a revision
        of topic sizes.
        """
        index = self._index
        now = self._monotonic()
        if index is not None and criteria == self._criteria:
            unchanged = topics.chunks == self._topics.chunks and data == self._data
            is_fresh = now - self._sorted_at < RESORT_S
            if unchanged or (is_fresh and (yield from have_same_names(self._topics, topics))):
                return index.over(topics)
        index = yield from sort()
        self._index = index
        self._criteria = criteria
        self._topics = topics
        self._data = data
        self._sorted_at = now
        return index
