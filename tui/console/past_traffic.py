"""The console's access to past traffic: the queries of charts, and the automatic backfill."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future
from contextlib import nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ktui.adapters.client.connections._gate.activity import automatic
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.latency.model import NOT_MEASURED
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.rates.keys import CLUSTER, RateKey
from ktui.adapters.rates.past.model import APPLICATIONS, PastTraffic
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.tui.console._traffic_changes import DisplayedChanges
from ktui.tui.console._trusted_past import silence_to_confirm_s, trusted_past, without
from ktui.tui.console.feed import FeedPort

if TYPE_CHECKING:
    from ktui.adapters.live.connect import LiveCluster
    from ktui.adapters.rates.past.history import Report, TrafficHistory, TrafficQuery

MAX_BACKFILLED_PARTITIONS: Final = 1_500
"""The size up to which the budget of lookups gives every partition at least its average."""
_WATCHED_S: Final = 60
"""The longest that live records refute a silence at the end of the past. Later ones mean that traffic resumed."""


class PastTrafficSource:
    """The owner of a console's `TrafficHistory`, which lives on the feed's thread."""

    def __init__(self, feed: FeedPort, *, backfills: bool) -> None:
        self._feed = feed
        self._is_backfill_due = backfills
        self._history: TrafficHistory | None = None
        self._request: Future[PastTraffic] | None = None
        self._backfill: PastTraffic | None = None
        self._checked: PastTraffic | None = None
        self._trusted: PastTraffic | None = None
        self._silent: dict[RateKey, float] = {}
        self._changes = DisplayedChanges()
        self._cluster_id: str | None = None
        self._live = self._joined = EMPTY_RATES
        self._latency = NOT_MEASURED

    def read(
        self, query: Callable[[], TrafficQuery], live: RatesSnapshot, report: Report
    ) -> Future[PastTraffic]:
        """Build and run a query on the feed's thread, where `report` gets each result. The future can be cancelled."""

        async def run(cluster: LiveCluster) -> PastTraffic:
            from ktui.adapters.rates.past.history import TrafficHistory

            self._history = self._history or TrafficHistory(cluster.pool, is_diagnosed_slow=self._is_slow)
            wanted = query()
            active = {topic.name for topic in wanted.topics if live.per_s(topic.name)}
            with automatic() if wanted.is_automatic else nullcontext():
                report(result := await self._history.read(replace(wanted, active_topics=active), report))
            return result

        return self._feed.submit(run)

    def backfill_if_due(self, state: ClusterState, now_ms: int) -> None:
        """Start the backfill of a small cluster once the first rates are on screen, so that it delays nothing."""
        snapshot, self._latency = state.snapshot, state.latency
        if not self._is_backfill_due or state.rates.with_lower_bounds.per_s(CLUSTER) is None:
            return
        self._is_backfill_due, self._cluster_id = False, snapshot.cluster_id
        # Servers that only speak Kafka's protocol often keep their logs in object storage, without saying so.
        if snapshot.topics.partition_count <= MAX_BACKFILLED_PARTITIONS and not snapshot.is_compatible_server:
            self._request = self.read(lambda: _backfill_query(snapshot, now_ms), state.rates, self._store)
            self._request.add_done_callback(_log_unexpected_error)

    def stop(self) -> None:
        """Cancel the backfill if it is still running."""
        if self._request is not None:
            self._request.cancel()

    def displayed_rates(self, state: ClusterState) -> RatesSnapshot:
        """Return a state's rates, with the backfill that was known when they were first displayed."""
        if state.rates is not self._live:
            self._live = self._joined = state.rates
            if self._backfill is not None and state.snapshot.cluster_id == self._cluster_id:
                self._joined = replace(state.rates, past=self._unrefuted(self._backfill, state.rates))
            if deleted := [name for name in self._changes.changes if state.snapshot.topics.get(name) is None]:
                self._changes.forget(deleted)
            self._joined = self._changes.add_to(self._joined)
        return self._joined

    def _unrefuted(self, past: PastTraffic, live: RatesSnapshot) -> PastTraffic:
        """Return the backfill without the series that seem to have stopped, but are receiving records."""
        if past is not self._checked or self._trusted is None:
            self._checked = self._trusted = past
            self._silent = {
                key: wait_s for key, one in past.series.items() if (wait_s := silence_to_confirm_s(one))
            }
        elif live.at > past.end_ms / 1000 + _WATCHED_S:
            return self._trusted
        if refuted := {key for key in self._silent if _live_rate(live, key)}:
            self._trusted = without(self._trusted, refuted)
        self._silent = {
            key: wait_s
            for key, wait_s in self._silent.items()
            if key not in refuted and (live.at < past.end_ms / 1000 + wait_s or _live_rate(live, key) is None)
        }
        return self._trusted

    def _is_slow(self, broker: int) -> bool:
        """Return the latest verdict on a broker. The first one usually arrives after the backfill has started."""
        measured = self._latency.brokers.get(broker)
        return measured is not None and measured.is_slow is True

    def _store(self, past: PastTraffic) -> None:
        self._backfill = trusted_past(past)


def _live_rate(live: RatesSnapshot, key: RateKey) -> float | None:
    """Return the live rate that continues a series of the past."""
    name, part = key if isinstance(key, tuple) else (key, CLUSTER)
    if name == APPLICATIONS:
        return (live._of_applications or live).per_s(part)
    return live.with_lower_bounds.per_s(key)


def _backfill_query(snapshot: ClusterSnapshot, now_ms: int) -> TrafficQuery:
    from ktui.adapters.rates.past.backfill import backfill_query

    return backfill_query(snapshot, now_ms)


def _log_unexpected_error(request: Future[PastTraffic]) -> None:
    from ktui.tui.tty.unexpected_errors import log_unexpected_error

    if not request.cancelled() and (error := request.exception()) and not isinstance(error, AdapterError):
        log_unexpected_error(error, "the backfill")
