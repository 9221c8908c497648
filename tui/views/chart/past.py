"""Loads the past of the topics in a chart."""

import asyncio
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from dataclasses import replace

from textual.widget import Widget

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.rates.keys import RateKey
from ktui.adapters.rates.past.model import PastTraffic, step_boundaries
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.chart_data import (
    ChartQuery,
    ChartSpan,
    ThroughputMeasure,
    named_series_keys,
    subject_topics,
)
lazy from ktui.adapters.rates.past.history import TrafficQuery


class ChartPast:
    """The past traffic of the chart on screen. Changing or leaving the chart cancels its query."""

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self.traffic: PastTraffic | None = None
        self.error: AdapterError | None = None
        self._state = state
        self._owner = owner
        self._changed = changed
        self._wanted: object = None
        self._request: Future[PastTraffic] | None = None

    def follow(self, query: ChartQuery) -> None:
        """Start a query if the topics or the time range have changed, or the user has requested a refresh."""
        state = self._state
        topics = list(filter(None, map(state.snapshot.topics.get, subject_topics(query.subject))))
        wanted = query.subject, query.span, state.refreshes, [topic.id for topic in topics]
        if wanted == self._wanted:
            return
        self.cancel()
        if not topics or state.player is not None or state.is_paused:
            return
        self.traffic = PastTraffic(progress=0.0)
        self._wanted = wanted
        keys = named_series_keys(replace(query, measure=ThroughputMeasure.MESSAGES), state.rates)
        now_ms = state.clock_ms()
        loop = asyncio.get_running_loop()

        def show(traffic: PastTraffic) -> None:
            if self._wanted is wanted:
                self.traffic = traffic
                self._changed()

        def report(traffic: PastTraffic) -> None:
            loop.call_soon_threadsafe(show, traffic)

        self._request = state.past_traffic.read(
            lambda: _query(topics, keys, query.span, now_ms), state.rates, report
        )
        self._owner.run_worker(self._report_failure(self._request), group="past", exit_on_error=False)

    def cancel(self) -> None:
        """Stop the query and drop its result. The lookups that it has made stay cached."""
        if self._request is not None:
            self._request.cancel()
        self._wanted = self._request = self.traffic = self.error = None

    async def _report_failure(self, request: Future[PastTraffic]) -> None:
        try:
            await asyncio.wrap_future(request)
        except AdapterError as error:
            if request is self._request:
                self.traffic = None
                self.error = error
                self._changed()


def _query(topics: Sequence[Topic], keys: Sequence[RateKey], span: ChartSpan, now_ms: int) -> TrafficQuery:
    """Return the query for those of a chart's topics and partitions that exist."""
    sizes = {topic.name: topic.partition_count for topic in topics}
    series: dict[RateKey, list[tuple[str, int]]] = {}
    for key in keys:
        if isinstance(key, str):
            series[key] = [(key, index) for index in range(sizes.get(key, 0))]
        elif isinstance(key, tuple) and key[1] < sizes.get(key[0], 0):
            series[key] = [key]
    return TrafficQuery(
        topics, series, step_boundaries(now_ms - 1000 * span.seconds, now_ms, 1000 * span.step_s)
    )
