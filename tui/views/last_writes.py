"""Polls the time of the last write for the visible topics that are idle."""

from collections.abc import Callable, Collection, Mapping
from math import inf
from typing import Final

from textual.widget import Widget

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import NotSupportedError
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.last_write_sweep import RESPONSE_TIMEOUT_S, LastWriteSweep
from ktui.tui.views.last_write_times import LastWrites
from ktui.tui.views.periodic_reader import PeriodicReader
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.polling.last_writes import fetch_last_writes

PERIOD_S: Final = 60.0
MIN_INTERVAL_S: Final = 10.0
"""The minimum interval between requests for one topic.

A request makes the leader search a segment of each partition, so a topic with sporadic traffic must not trigger
one every time it goes idle.
"""
UNSUPPORTED_RETRY_S: Final = 3_600.0
"""The delay before querying brokers that do not support the request again, in case they were upgraded."""
MAX_CACHED_TOPICS: Final = 10_000


class LastWriteReader:
    """A poller for the last write times of idle topics, which it requests when they become visible and then
    periodically.
    """

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._changed = changed
        self._known: Mapping[str, int | None] = {}
        self._idle: frozenset[str] = frozenset()
        """The visible topics that have no traffic."""
        self._pending: frozenset[str] = frozenset()
        """The topics to include in the next request."""
        self._requested_at: dict[str, float] = {}
        self._suspended_until = -inf
        self._reader: PeriodicReader[Mapping[str, int | None]] = PeriodicReader(
            state, owner, self._handle_result, self._fetch_pending, period_s=inf, is_preview=True
        )
        self._sweep = LastWriteSweep(state, owner, self._store)

    @property
    def last_writes(self) -> LastWrites:
        """Return the last write times that are known so far. Whole seconds let the table reuse its rows."""
        return LastWrites(self._known, self._state.times, self._state.now() // 1)

    def poll(self, topics: Collection[str]) -> None:
        """Request the last write times of the given visible topics, if they are due.

        Topics with traffic are skipped until they go idle, because their last write is now.
        """
        if self._state.player is not None or self._state.monotonic() < self._suspended_until:
            return
        active = frozenset(name for name in topics if self._state.rates.with_lower_bounds.per_s(name))
        self._idle = frozenset(topics) - active
        if not active.isdisjoint(self._known):
            self._known = {name: at for name, at in self._known.items() if name not in active}
        if due := self._due_topics():
            self._pending |= due
            self._requested_at.update(dict.fromkeys(due, self._state.monotonic()))
            self._reader.invalidate()
        if self._idle:
            self._reader.refresh_if_due()

    def poll_all(self, topics: TopicMap) -> None:
        """Request the last write times of the next few of these topics, whether or not they are visible."""
        if self._state.player is not None or self._state.monotonic() < self._suspended_until:
            return
        rates = self._state.rates
        if active := {
            name for name in rates.busiest(len(self._state.snapshot.topics)) if name in self._known
        }:
            self._known = {name: at for name, at in self._known.items() if name not in active}
        self._sweep.advance(topics, self._known)

    def _due_topics(self) -> frozenset[str]:
        """Return the idle topics that are due for a request.

        Each topic has its own timer, so that newly visible topics are requested on their own.
        """
        now = self._state.monotonic()
        pace = max(1.0, self._state.pace)
        return frozenset(
            name
            for name in self._idle
            if now - self._requested_at.get(name, -inf)
            >= pace * (PERIOD_S if name in self._known else MIN_INTERVAL_S)
        )

    def _handle_result(self) -> None:
        """Cache the fetched times, or suspend polling if the brokers do not support the request."""
        if isinstance(self._reader.error, NotSupportedError):
            self._suspended_until = self._state.monotonic() + UNSUPPORTED_RETRY_S
        if self._reader.error is None:
            self._store(self._reader.value or {})

    def _store(self, times: Mapping[str, int | None]) -> None:
        """Add last write times to the cache, which is emptied if it holds too many deleted topics."""
        if len(self._known) >= len(self._state.newest.topics) + MAX_CACHED_TOPICS:
            self._known = {}
            self._requested_at = {}
        self._known = {**self._known, **times}
        self._changed()

    async def _fetch_pending(self, cluster: LiveCluster) -> Mapping[str, int | None]:
        """Fetch the last write times of the pending topics, or of all idle topics if none is pending."""
        known = self._state.newest.topics
        names = self._pending or self._idle
        self._pending = frozenset()
        topics = [topic for name in sorted(names) if (topic := known.get(name)) is not None]
        return await fetch_last_writes(cluster.pool, topics, timeout_s=RESPONSE_TIMEOUT_S)
