"""Loads the events from before the console opened, once, and joins them with those that earlier runs saved."""

import asyncio
from concurrent.futures import Future
from dataclasses import replace
from functools import partial

from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes, Mode
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.past.model import EventHistory, PastQuery, PastSource
from ktui.tui.console.feed import FeedPort
from ktui.tui.console.recordings import read_recorded_events
from ktui.tui.console.saved.history import JoinedPast, join_past, with_history
from ktui.tui.console.saved.memory import ConsoleMemory
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.live.past_events import read_log_once, read_past, with_epoch_hint
lazy from ktui.adapters.live.state_publisher import ClusterState
lazy from ktui.tui.tty.unexpected_errors import log_unexpected_error


class PastEvents:
    """The owner of a console's past. It is used on the UI thread, and does its work on others."""

    def __init__(
        self, feed: FeedPort, settings: ConsoleSettings, memory: ConsoleMemory, *, is_live: bool
    ) -> None:
        self.is_enabled = is_live and settings.target is not None
        self.past: EventHistory | None = None
        self.status = "loading"
        """Why there is no `past`."""
        self._feed = feed
        self._name = settings.name
        self._memory = memory
        self._query: PastQuery | None = None
        self._cluster_id: str | None = None
        self._first: ClusterSnapshot | None = None
        """The snapshot at the end of the past, for as long as the hint may need its leader epochs."""
        self._request: Future[tuple[EventHistory, JoinedPast]] | None = None
        self._wants_hint = False
        self._wants_log = False
        self._log_request: Future[tuple[EventHistory, JoinedPast]] | None = None
        self.log_failure: str | None = None
        """Why the metadata log could not be read at the user's last request."""
        self._notice: str | None = None
        self._joined: JoinedPast | None = None
        self._cached: tuple[TimelineSnapshot, TimelineSnapshot] | None = None

    @property
    def facts(self) -> tuple[EventGroup, ...]:
        """Return the groups that only the past has, unless they are mere hints."""
        is_hint = self.past is not None and self.past.sampled is not None
        return () if self._joined is None or is_hint else self._joined.added

    @property
    def is_loading(self) -> bool:
        """Whether the cluster has been read, and `poll` has yet to deliver its past."""
        is_due = self.past is None or self._wants_log
        return is_due and self._query is not None and not self._query.cancelled.is_set()

    @property
    def is_unknown(self) -> bool:
        """Whether there is no source for the past, or only a hint."""
        return self.past is not None and self.past.source in (None, PastSource.LEADER_EPOCHS)

    @property
    def is_reading_log(self) -> bool:
        return self._wants_log

    def timeline(self, live: TimelineSnapshot) -> TimelineSnapshot | None:
        """Return the live timeline after all earlier events, or None without a past. It is cached."""
        if self._joined is None:
            return None
        if self._cached is None or self._cached[0] is not live:
            self._cached = live, with_history(live, self._joined.history)
        return self._cached[1]

    def request_hint(self) -> None:
        """Allow the lookups of leader epochs, which are made once if there is no better source."""
        self._wants_hint = True

    def why_no_log(self, snapshot: ClusterSnapshot) -> str | None:
        """Return why `request_log` would be of no use, or None."""
        if snapshot.mode is Mode.ZOOKEEPER:
            return "This cluster has no metadata log, because it stores its metadata in ZooKeeper."
        if snapshot.is_compatible_server:
            return "This server is not Apache Kafka, so it has no metadata log."
        if self._query is None or self._query.cancelled.is_set():
            return f"Earlier events are {self.status}."
        if self.past is not None and self.past.source is PastSource.METADATA_LOG:
            return "The earlier events already come from the metadata log."
        return "The metadata log is being read." if self._wants_log else None

    def request_log(self) -> None:
        """Read the past from the metadata log, once. The current past stays if that fails."""
        self._wants_log = True
        self.log_failure = None

    def take_notice(self) -> str | None:
        """Return the outcome of `request_log`, once."""
        notice = self._notice
        self._notice = None
        return notice

    def poll(self, state: ClusterState) -> bool:
        """Take the next step, and return whether the past has changed. The load begins a call after the first data."""
        snapshot = state.snapshot
        since = state.timeline.since
        if not self.is_enabled or since is None:
            return False
        if self._query is None:
            if snapshot.is_loaded and (snapshot.mode is not Mode.UNKNOWN or snapshot.is_compatible_server):
                self._query = PastQuery(since, screen=self._feed.screen)
                self._cluster_id = snapshot.cluster_id
                self._first = replace(snapshot, sizes=DiskSizes())  # They are large, and soon outdated.
        elif self._query.cancelled.is_set():
            return False
        elif self._cluster_id is not None and snapshot.cluster_id not in (None, self._cluster_id):
            return self._give_up("a different cluster is now responding")
        elif self._request is not None:
            return self._request.done() and self._take_result(self._request)
        elif self._log_request is not None:
            return self._log_request.done() and self._take_log(self._log_request)
        elif self._wants_log and self.past is not None:
            self._start_log(self._query)
        elif self._first is not None and self._memory.has_restored(snapshot.cluster_id):
            self._start(self._query, self._first, snapshot)
        return False

    def stop(self) -> None:
        """Cancel the load if it is still running."""
        if self._query is not None:
            self._query.cancelled.set()
        self._wants_log = False
        for request in filter(None, (self._request, self._log_request)):
            request.cancel()

    def _start(self, query: PastQuery, first: ClusterSnapshot, current: ClusterSnapshot) -> None:
        """Start the first load, or the hint if that is due."""
        past = self.past
        wants_hint = self._wants_hint
        if past is not None and not wants_hint:
            return
        history = self._memory.history
        periods = self._memory.periods
        read_recorded = partial(read_recorded_events, self._name)

        async def load(cluster: LiveCluster) -> tuple[EventHistory, JoinedPast]:
            result = past or await read_past(cluster, current, query, read_recorded)
            if wants_hint:
                result = await with_epoch_hint(result, cluster, first)
            return result, await asyncio.to_thread(join_past, history, periods, result)

        if wants_hint:
            self._first = self.past = None
        self._request = self._feed.submit(load)

    def _start_log(self, query: PastQuery) -> None:
        history = self._memory.history
        periods = self._memory.periods

        async def load(cluster: LiveCluster) -> tuple[EventHistory, JoinedPast]:
            result = await read_log_once(cluster, query)
            return result, await asyncio.to_thread(join_past, history, periods, result)

        self._log_request = self._feed.submit(load)

    def _take_log(self, request: Future[tuple[EventHistory, JoinedPast]]) -> bool:
        self._log_request = None
        self._wants_log = False
        if (error := request.exception()) is not None:
            self._notice = self.log_failure = (
                f"Cannot read the metadata log: {safe(_reason(error)).rstrip('.')}."
            )
        else:
            self._use(*request.result())
            self._notice = "The earlier events now come from the metadata log."
        return True

    def _take_result(self, request: Future[tuple[EventHistory, JoinedPast]]) -> bool:
        self._request = None
        if (error := request.exception()) is not None:
            return self._give_up(_reason(error))
        self._use(*request.result())
        return True

    def _use(self, past: EventHistory, joined: JoinedPast) -> None:
        self.past = past
        self._joined = joined
        self._cached = None
        if past.source is not None:
            self._first = None

    def _give_up(self, reason: str) -> bool:
        self.stop()
        self.past = self._joined = self._first = self._cached = None
        self.status = f"unknown ({reason})"
        return True


def _reason(error: BaseException) -> str:
    if isinstance(error, AdapterError | TimeoutError):
        return str(error) or "no response"
    return log_unexpected_error(error, "past events")
