"""The console's access to past traffic: the queries of charts, and the automatic backfill."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection
from concurrent.futures import Future
from contextlib import nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ktui.adapters.client.connections._gate.activity import automatic
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.past.model import BACKFILL_MS, PastTraffic
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.tui.console._displayed_past import QueryResult, joined
from ktui.tui.console._traffic_changes import DisplayedChanges
from ktui.tui.console._trusted_past import is_topic, trusted_past
from ktui.tui.console.feed import FeedPort

if TYPE_CHECKING:
    from ktui.adapters.live.connect import LiveCluster
    from ktui.adapters.rates.past.history import Report, TrafficHistory, TrafficQuery

MAX_BACKFILLED_PARTITIONS: Final = 1_500
"""The size up to which a cluster is read whole, if few of its partitions are active."""
_REST_MS: Final = 700
"""How long the same topics must be in sight before their past is read, so that scrolling costs nothing."""
_RESERVED_FOR_PAGES: Final = 0.1
"""The share of the budget that lists leave for single topics, which the user opens or searches for."""


class PastTrafficSource:
    """The owner of a console's `TrafficHistory`, which lives on the feed's thread.

    Both threads read the attributes, so each is replaced instead of changed.
    """

    def __init__(self, feed: FeedPort, *, backfills: bool) -> None:
        self._feed = feed
        self._backfills = backfills
        self._opened_ms: int | None = None
        self._first_topics = TopicMap()
        self._state = ClusterState()
        self._history: TrafficHistory | None = None
        self._request: Future[PastTraffic] | None = None
        self._results: dict[int, QueryResult] = {}
        """The result of each backfill query, by the time at which it ends."""
        self._in_sight: tuple[str, ...] = ()
        self._in_sight_since_ms = 0
        self._wanted: tuple[str, ...] = ()
        """The topics in sight, once the view has come to rest."""
        self._read: frozenset[str] = frozenset()
        self._skipped: frozenset[str] = frozenset()
        """The topics that were in sight when they could not be read."""
        self._sources: object = ([], self._skipped)
        self._past: PastTraffic | None = None
        self._changes = DisplayedChanges()
        self._cluster_id: str | None = None
        self._live = self._joined = EMPTY_RATES

    def read(
        self, query: Callable[[], TrafficQuery], live: RatesSnapshot, report: Report
    ) -> Future[PastTraffic]:
        """Build and run a query on the feed's thread, where `report` gets each result. The future can be cancelled."""

        async def run(cluster: LiveCluster) -> PastTraffic:
            report(result := await self._run(cluster, query(), live, report))
            return result

        return self._feed.submit(run)

    def backfill_if_due(self, state: ClusterState, now_ms: int) -> None:
        """Start or continue the backfill. It waits for the first rates to be on screen, so that it delays nothing."""
        self._state, snapshot = state, state.snapshot
        # Servers that only speak Kafka's protocol often keep their logs in object storage, without saying so.
        if not self._backfills or snapshot.is_compatible_server:
            return
        if self._opened_ms is None and state.rates.with_lower_bounds.per_s(CLUSTER) is not None:
            self._opened_ms, self._cluster_id, self._first_topics = (
                now_ms,
                snapshot.cluster_id,
                snapshot.topics,
            )
            if snapshot.topics.partition_count <= MAX_BACKFILLED_PARTITIONS:
                self._read_all_if_affordable(now_ms)
        if self._opened_ms is None:
            return
        if now_ms < self._opened_ms + BACKFILL_MS:
            self._read_topics_in_sight(now_ms)
        else:  # The live samples now fill the sparklines.
            self._backfills, self._first_topics = False, TopicMap()

    def _look_at(self, topics: Collection[str], now_ms: int) -> None:
        """Note the topics whose sparklines are in sight, from top to bottom."""
        if set(topics) != set(self._in_sight):
            self._in_sight_since_ms, self._wanted = now_ms, ()
        self._in_sight = tuple(topics)
        self.backfill_if_due(self._state, now_ms)

    def stop(self) -> None:
        """Cancel the backfill if it is still running."""
        self._backfills = False
        if self._request is not None:
            self._request.cancel()

    def displayed_rates(self, state: ClusterState) -> RatesSnapshot:
        """Return a state's rates, with the backfill that was known when they were first displayed."""
        if state.rates is not self._live:
            self._live = self._joined = state.rates
            if state.snapshot.cluster_id == self._cluster_id and (past := self._displayed_past(state.rates)):
                self._joined = replace(state.rates, past=past)
            if deleted := [name for name in self._changes.changes if state.snapshot.topics.get(name) is None]:
                self._changes.forget(deleted)
            self._joined = self._changes.add_to(self._joined)
        return self._joined

    def _displayed_past(self, live: RatesSnapshot) -> PastTraffic | None:
        """Return all results as one. It is the same object until one changes, because drawings are cached by it."""
        results = [result.unrefuted(live) for result in self._results.values()]
        if (sources := (results, self._skipped)) != self._sources:
            self._sources = sources
            self._past = joined(results, self._skipped, self._opened_ms or 0) if any(sources) else None
        return self._past

    async def _run(
        self, cluster: LiveCluster, query: TrafficQuery, live: RatesSnapshot, report: Report | None = None
    ) -> PastTraffic:
        from ktui.adapters.rates.past.history import TrafficHistory

        self._history = self._history or TrafficHistory(cluster.pool, is_diagnosed_slow=self._is_slow)
        active = {topic.name for topic in query.topics if live.per_s(topic.name)}
        with automatic() if query.is_automatic else nullcontext():
            return await self._history.read(replace(query, active_topics=active), report)

    def _read_all_if_affordable(self, now_ms: int) -> None:
        from ktui.adapters.rates.past._topic_backfill import can_read_all
        from ktui.adapters.rates.past.backfill import backfill_query

        snapshot, live = self._state.snapshot, self._state.rates
        if can_read_all(snapshot.topics, live.with_lower_bounds.per_s, self._affordable_lookups(0.0)):
            self._request = self.read(lambda: backfill_query(snapshot, now_ms), live, self._store)
            self._request.add_done_callback(_log_unexpected_error)

    def _read_topics_in_sight(self, now_ms: int) -> None:
        if now_ms < self._in_sight_since_ms + _REST_MS:
            return
        self._wanted = self._in_sight
        if (self._request is not None and not self._request.done()) or not self._unread_topics():
            return
        if not self._next_topics():
            self._skipped = self._skipped.union(topic.name for topic in self._unread_topics())
            return
        began = time.monotonic()

        async def run(cluster: LiveCluster) -> PastTraffic:
            from ktui.adapters.rates.past._topic_backfill import topics_query

            result = PastTraffic()
            while topics := self._next_topics():
                at_ms = max(
                    now_ms + round(1000 * (time.monotonic() - began)),
                    *(end + 1 for end in (0, *self._results)),
                )
                self._read = self._read.union(topic.name for topic in topics)  # A failure is not retried.
                self._store(
                    result := await self._run(cluster, topics_query(topics, at_ms), self._state.rates)
                )
            return result

        self._request = self._feed.submit(run)
        self._request.add_done_callback(_log_unexpected_error)

    def _next_topics(self) -> list[Topic]:
        """Return the topics in sight to read next. There are none while a broker has a problem."""
        from ktui.adapters.rates.past._topic_backfill import next_topics

        snapshot, live = self._state.snapshot, self._state.rates.with_lower_bounds
        if snapshot.cluster_id != self._cluster_id or any(
            broker.state is not BrokerState.UP or broker.silent_since is not None or self._is_slow(broker.id)
            for broker in snapshot.brokers
        ):
            return []
        lookups = self._affordable_lookups(0.0 if len(self._wanted) == 1 else _RESERVED_FOR_PAGES)
        return next_topics(self._unread_topics(), live.per_s, lookups)

    def _unread_topics(self) -> list[Topic]:
        """Return the wanted topics that have not been read. Those created since the console opened have no past."""
        topics = (
            self._first_topics.get(name) and self._state.snapshot.topics.get(name) for name in self._wanted
        )
        return [topic for topic in topics if topic and topic.name not in self._read]

    def _affordable_lookups(self, reserve: float) -> int:
        from ktui.adapters.rates.past.history import AUTOMATIC_LOOKUPS

        return AUTOMATIC_LOOKUPS if self._history is None else self._history._affordable_lookups(reserve)

    def _is_slow(self, broker: int) -> bool:
        """Return the latest verdict on a broker. The first one usually arrives after the backfill has started."""
        measured = self._state.latency.brokers.get(broker)
        return measured is not None and measured.is_slow is True

    def _store(self, past: PastTraffic) -> None:
        trusted = trusted_past(past)
        if past.progress == 1:
            done = set(filter(is_topic, past.series)) - (trusted.missing if trusted else set())
            self._read, self._skipped = self._read | done, self._skipped - done
        results = {end_ms: result for end_ms, result in self._results.items() if end_ms != past.end_ms}
        self._results = results if trusted is None else {**results, past.end_ms: QueryResult(trusted)}


def _log_unexpected_error(request: Future[PastTraffic]) -> None:
    from ktui.tui.tty.unexpected_errors import log_unexpected_error

    if not request.cancelled() and (error := request.exception()) and not isinstance(error, AdapterError):
        log_unexpected_error(error, "the backfill")
