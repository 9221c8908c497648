"""The console's access to past traffic: the queries of charts, and the automatic backfill."""

import time
from collections.abc import Callable, Collection
from concurrent.futures import Future
from contextlib import nullcontext
from dataclasses import replace
from math import ceil
from typing import Final

from ktui.adapters.client.connections.gate.activity import automatic
from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import counted
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.past.model import BACKFILL_MS, PastTraffic
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.tui.console.backfill_renewals import BackfillRenewals
from ktui.tui.console.displayed_past import QueryResult, joined
from ktui.tui.console.feed import FeedPort
from ktui.tui.console.traffic_changes import DisplayedChanges
from ktui.tui.console.trusted_past import (
    COMPACTED,
    OVER_BUDGET,
    UNRELIABLE_TIMESTAMPS,
    is_cut_short,
    is_topic,
    trusted_past,
    why_untrusted,
)
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.rates.past.backfill import backfill_query
lazy from ktui.adapters.rates.past.history import AUTOMATIC_LOOKUPS, Report, TrafficHistory, TrafficQuery
lazy from ktui.adapters.rates.past.topic_backfill import next_topics, topics_query
lazy from ktui.tui.tty.unexpected_errors import log_unexpected_error

MAX_BACKFILLED_PARTITIONS: Final = 1_500
"""The size up to which a cluster is read whole, if few of its partitions are active."""
_REST_MS: Final = 700
"""How long the same topics must be visible before their past is read, so that scrolling costs nothing."""
_DISCOVERY_MS: Final = 10_000
"""The longest that a list waits for the rates of all topics, which decide its rows."""
_ACTIVE_S: Final = 30
"""A topic counts as receiving records if the live samples show some within this time."""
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
        self._visible: tuple[str, ...] = ()
        self._visible_since_ms = 0
        self._wanted: tuple[str, ...] = ()
        """The visible topics, once the view has come to rest."""
        self._read: frozenset[str] = frozenset()
        self._retried: frozenset[str] = frozenset()
        """The topics that were given a second query after an error. They get no third from the same budget."""
        self._cut_short: frozenset[str] = frozenset()
        """The topics that an error or the budget left incomplete, and that a new budget may therefore complete."""
        self._renewals = BackfillRenewals()
        self._owes_outcome = False
        """Whether the user has asked for the past again, and has yet to learn what came of it."""
        self._is_whole_read_due = False
        self._missing: frozenset[str] = frozenset()
        """The topics that a query did not read well enough to draw, or that were visible when none could run."""
        self._reasons: dict[str, str | None] = {}
        """Why the past of a topic is missing or has gaps."""
        self._sources: tuple[list[PastTraffic], frozenset[str]] = ([], self._missing)
        """The results and the missing topics that `_past` was last joined from."""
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
        self._state = state
        snapshot = state.snapshot
        # Servers that only speak Kafka's protocol often keep their logs in object storage, without saying so.
        if not self._backfills or snapshot.is_compatible_server:
            return
        if self._opened_ms is None and state.rates.with_lower_bounds.per_s(CLUSTER) is not None:
            self._opened_ms = now_ms
            self._cluster_id = snapshot.cluster_id
            self._first_topics = snapshot.topics
            self._read_all(now_ms)
        if self._opened_ms is None:
            return
        if now_ms < self._opened_ms + BACKFILL_MS:
            self._renew_if_due(now_ms)
            self._read_visible_topics(now_ms)
        else:  # The live samples now fill the sparklines.
            self._first_topics = TopicMap()
            self._backfills = False

    def set_visible_topics(self, topics: Collection[str], now_ms: int) -> None:
        """Note the topics whose sparklines are visible, from top to bottom."""
        if set(topics) != set(self._visible):
            self._visible_since_ms = now_ms
            self._wanted = ()
        self._visible = tuple(topics)
        self.backfill_if_due(self._state, now_ms)

    def refresh(self, now_ms: int) -> str | None:
        """Request a new budget if a visible topic's past was cut short, and return what to tell the user."""
        if not self._backfills:
            return None
        if not self._lacks_visible_past():
            return self._describe_missing_past()
        self._renewals.is_requested = self._owes_outcome = True
        if self._has_broker_problem():
            return "Past traffic is read once no broker is down or slow."
        if wait_ms := self._renewals.wait_ms(now_ms):
            return f"Past traffic is read again in {ceil(wait_ms / 1000)} s."
        self.backfill_if_due(self._state, now_ms)
        return "Reading the past traffic of the visible topics."

    def take_notice(self) -> str | None:
        """Return why a visible topic still has no past, once the read that `refresh` requested has ended."""
        if not self._owes_outcome or self._renewals.is_requested or self._is_reading:
            return None
        if self._backfills and (not self._wanted or (self._unread_topics() and self._next_topics())):
            return None
        self._owes_outcome = False
        return self._describe_missing_past() if self._backfills else None

    def _describe_missing_past(self) -> str | None:
        """Say why the first visible topic without a past has none, or return None if all have one."""
        if (past := self._displayed_past(self._state.rates)) is None:
            return None
        names = (name for name in self._visible if name in past.missing)
        if not (topics := [topic for name in names if (topic := self._state.snapshot.topics.get(name))]):
            return None
        reasons = [self.why_incomplete(topic, past) or "" for topic in topics]
        alike = reasons.count(reasons[0])
        subject = "" if len(self._visible) == 1 else f" for {counted(alike, 'topic')}"
        return f"No past{subject}: {safe(reasons[0]).rstrip('.')}."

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

    def why_incomplete(self, topic: Topic, past: PastTraffic) -> str | None:
        """Return why the displayed past of a topic is missing or has gaps, or None if it is whole."""
        reason = self._reasons.get(topic.name)
        if reason is None and topic.name in past.missing:  # Its shape, or the live samples, gave it away.
            return UNRELIABLE_TIMESTAMPS
        if reason and topic.settings.is_tiered:
            return "the topic uses tiered storage"
        return COMPACTED if reason and topic.settings.is_compacted else reason

    def _displayed_past(self, live: RatesSnapshot) -> PastTraffic | None:
        """Return all results as one. It is the same object until one changes, because drawings are cached by it."""
        results = [result.unrefuted(live) for result in self._results.values()]
        if (sources := (results, self._missing)) != self._sources:
            self._sources = sources
            self._past = joined(results, self._missing, self._opened_ms or 0) if any(sources) else None
        return self._past

    async def _run(
        self, cluster: LiveCluster, query: TrafficQuery, live: RatesSnapshot, report: Report | None = None
    ) -> PastTraffic:
        self._history = self._history or TrafficHistory(
            cluster.pool,
            is_diagnosed_slow=self._is_slow,
            topic_exists=lambda name: self._state.snapshot.topics.get(name) is not None,
        )
        # The smoothed rate of a slow topic outlasts its last record, which would pass for an old timestamp.
        active = {
            topic.name
            for topic in query.topics
            if live.per_s(topic.name) and any(live.spark(topic.name, _ACTIVE_S))
        }
        with automatic() if query.is_automatic else nullcontext():
            return await self._history.read(replace(query, active_topics=active), report)

    def _read_all(self, now_ms: int) -> None:
        """Try to read the whole of a small cluster. The query gives up early if too many partitions are active."""
        snapshot = self._state.snapshot
        live = self._state.rates
        self._is_whole_read_due = False
        if snapshot.topics.partition_count <= MAX_BACKFILLED_PARTITIONS:
            at_ms = self._unused_end_ms(now_ms)
            per_s = live.with_lower_bounds.per_s
            self._request = self.read(lambda: backfill_query(snapshot, at_ms, per_s), live, self._store)
            self._request.add_done_callback(_log_unexpected_error)

    def _unused_end_ms(self, at_ms: int) -> int:
        """Return when a new query ends. Results are stored by their end, so two must not share a millisecond."""
        return max(at_ms, max(self._results, default=0) + 1)

    @property
    def _is_reading(self) -> bool:
        return self._request is not None and not self._request.done()

    def _renew_if_due(self, now_ms: int) -> None:
        """Renew the budget if it is time, so that what was cut short is read again."""
        history = self._history
        renewals = self._renewals
        is_slow = any(
            self._is_slow(broker.id) or broker.silent_since for broker in self._state.snapshot.brokers
        )
        was_slow = is_slow or (history is not None and history.was_strained)
        renewals.observe(now_ms, is_disturbed=is_slow or self._is_reading, was_slow=was_slow)
        if self._is_reading or not renewals.is_due(now_ms) or self._has_broker_problem():
            return
        self._is_whole_read_due = not renewals.is_requested and self._lacks_totals()
        if not (self._is_whole_read_due or self._lacks_visible_past()):
            renewals.is_requested = False
            return
        renewals.note_renewal(now_ms)
        self._read = self._read - self._cut_short
        self._retried = frozenset()
        if history is not None:
            history.renew_budget()  # No automatic query is running, so the feed's thread does not use the budget.

    def _lacks_totals(self) -> bool:
        """Return whether reading the whole of a small cluster was cut short."""
        is_small = self._state.snapshot.topics.partition_count <= MAX_BACKFILLED_PARTITIONS
        return is_small and bool(self._cut_short) and not (self._past and CLUSTER in self._past.series)

    def _lacks_visible_past(self) -> bool:
        topics = map(self._state.snapshot.topics.get, self._cut_short.intersection(self._visible))
        return any(
            topic and not (topic.settings.is_compacted or topic.settings.is_tiered) for topic in topics
        )

    def _is_discovering(self, now_ms: int) -> bool:
        """Return whether a list may still be missing the busiest topics, because some rates are not known yet."""
        is_early = now_ms < (self._opened_ms or 0) + _DISCOVERY_MS
        return is_early and len(self._visible) > 1 and self._state.rates.per_s(CLUSTER) is None

    def _read_visible_topics(self, now_ms: int) -> None:
        if self._is_discovering(now_ms):
            self._visible_since_ms = now_ms
        if now_ms < self._visible_since_ms + _REST_MS:
            return
        self._wanted = self._visible
        if self._is_reading:
            return
        if (unread := self._unread_topics()) and self._next_topics():
            self._read_topics(now_ms)
        elif self._is_whole_read_due and not self._has_broker_problem():
            self._read_all(now_ms)
        elif skipped := [topic.name for topic in unread]:
            reason = "a broker is down or slow" if self._has_broker_problem() else OVER_BUDGET
            self._missing = self._missing.union(skipped)
            self._cut_short = self._cut_short.union(skipped)
            self._reasons = self._reasons | dict.fromkeys(skipped, reason)

    def _read_topics(self, now_ms: int) -> None:
        """Read the wanted topics, a few at a time, for as long as the budget lasts."""
        began = time.monotonic()

        async def run(cluster: LiveCluster) -> PastTraffic:
            result = PastTraffic()
            while topics := self._next_topics():
                at_ms = self._unused_end_ms(now_ms + round(1000 * (time.monotonic() - began)))
                self._read = self._read.union(topic.name for topic in topics)
                result = await self._run(cluster, topics_query(topics, at_ms), self._state.rates)
                self._store(result)
                failed = {topic.name for topic in topics if result.series[topic.name].errors} - self._retried
                self._read = self._read - failed
                self._retried = self._retried | failed
            return result

        self._request = self._feed.submit(run)
        self._request.add_done_callback(_log_unexpected_error)

    def _next_topics(self) -> list[Topic]:
        """Return the visible topics to read next. There are none while a broker has a problem."""
        snapshot = self._state.snapshot
        live = self._state.rates.with_lower_bounds
        if snapshot.cluster_id != self._cluster_id or self._has_broker_problem():
            return []
        lookups = self._affordable_lookups(0.0 if len(self._wanted) == 1 else _RESERVED_FOR_PAGES)
        is_half_spent = not self._affordable_lookups(0.5)
        return next_topics(self._unread_topics(), live.per_s, lookups, is_half_spent=is_half_spent)

    def _unread_topics(self) -> list[Topic]:
        """Return the wanted topics that have not been read. Those created since the console opened have no past."""
        topics = (
            self._first_topics.get(name) and self._state.snapshot.topics.get(name) for name in self._wanted
        )
        return [topic for topic in topics if topic and topic.name not in self._read]

    def _affordable_lookups(self, reserve: float) -> int:
        return AUTOMATIC_LOOKUPS if self._history is None else self._history.affordable_lookups(reserve)

    def _has_broker_problem(self) -> bool:
        return any(map(self._has_problem, self._state.snapshot.brokers))

    def _has_problem(self, broker: Broker) -> bool:
        if broker.state is not BrokerState.UP or broker.silent_since is not None:
            return True
        return self._is_slow(broker.id) or (self._history is not None and self._history.is_slow(broker.id))

    def _is_slow(self, broker: int) -> bool:
        """Return the latest verdict on a broker. The first one usually arrives after the backfill has started."""
        measured = self._state.latency.brokers.get(broker)
        return measured is not None and measured.is_slow is True

    def _store(self, past: PastTraffic) -> None:
        trusted = trusted_past(past)
        if past.progress == 1:
            missing = trusted.missing if trusted else frozenset()
            reasons = {key: why_untrusted(one) for key, one in past.series.items() if is_topic(key)}
            cut = {key for key in reasons if is_cut_short(past.series[key])}
            if len(reasons) < len(past.series):  # A failed retry of the whole cluster leaves what was read.
                cut -= (kept := self._read - self._cut_short)
                reasons = {key: reason for key, reason in reasons.items() if key not in kept}
            self._reasons = self._reasons | reasons
            self._cut_short = self._cut_short.difference(reasons) | cut
            done = set(filter(is_topic, past.series)) - missing
            self._read = self._read | done
            self._missing = (self._missing | missing) - done
        results = {end_ms: result for end_ms, result in self._results.items() if end_ms != past.end_ms}
        if trusted is not None:
            # `_missing` has its missing topics, because a later query may still read them.
            results[past.end_ms] = QueryResult(replace(trusted, missing=frozenset()))
        self._results = results


def _log_unexpected_error(request: Future[PastTraffic]) -> None:
    if not request.cancelled() and (error := request.exception()) and not isinstance(error, AdapterError):
        log_unexpected_error(error, "the backfill")
