"""Polls the effective configs of topics, above all min.insync.replicas, and caches them for a long time.

Unhealthy and visible topics are fetched first and refreshed sooner. The responses include the broker's
defaults.
"""

import asyncio
import time
from collections.abc import Collection, Iterable
from contextlib import suppress
from itertools import chain, cycle, islice
from math import ceil
from typing import Final

from ktui.adapters.client.connections.blocking.classify import is_zookeeper_broker
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.protocol.topic_settings import TOPIC_NAMES
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.adapters.cluster.compatible import NOT_REPORTED
from ktui.adapters.cluster.events import SettingsChanged
from ktui.adapters.cluster.min_isr import min_isr_strictness
from ktui.adapters.cluster.model import MIN_ISR, Mode
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    FailureKind,
    NotSupportedError,
    RequestError,
    RequestWithheldError,
)
from ktui.adapters.polling.poller import Poller, PollState

PERIOD_S: Final = 1.0
REFRESH_INTERVAL_S: Final = 600.0
PRIORITY_REFRESH_INTERVAL_S: Final = 15.0
MAX_PRIORITY_TOPICS: Final = 500
BATCH: Final = 1000
"""The number of topics per request. A response is decoded in one step, which must not block the loop for long."""
BRIEF_BATCH: Final = 10_000
"""The number of topics per request when only min.insync.replicas is fetched and no screen is waiting."""
ZOOKEEPER_BATCH: Final = 500
"""A ZooKeeper-mode broker reads each topic from ZooKeeper. Other processes, and our own exit, wait for the response."""
BRIEF_LANES: Final = (Lane.BULK, Lane.WHOLE)
"""The two lanes for such requests, because a broker handles one request per connection at a time."""
MAX_IN_FLIGHT: Final = 3
"""The limit of concurrent requests. The broker starts on the next one while ktui decodes a response."""
RESPONSE_TIMEOUT_S: Final = 10.0
_NOT_REPORTED: Final = NotSupportedError(NOT_REPORTED)


class SettingsPoller(Poller):
    """A poller that fetches topic configs from a queue, starting with visible topics and those with a short ISR."""

    what = MIN_ISR

    def __init__(self, state: PollState, *, is_thorough: bool = True) -> None:
        """Create the poller.

        If `is_thorough` is False, it fetches only min.insync.replicas, and only for topics where that decides
        the severity of a problem. Before Kafka 3.7 that means all topics, because the setting can be a problem
        by itself.
        """
        super().__init__(state)
        self._is_thorough = is_thorough
        self._request_slots = asyncio.Semaphore(MAX_IN_FLIGHT)
        self._due: dict[str, None] = {}
        self._known: dict[str, None] = {}
        self._skipped: dict[str, None] = {}
        """The topics that are healthy as long as no broker is strict about min.insync.replicas."""
        self._is_strict = False
        self._is_withheld = False
        """Whether a request of this round was withheld. The remaining batches then wait for the next round."""
        self._unknown_to_broker: dict[str, None] = {}
        """The topics that were too new for the queried broker to know. They are due again in the next poll."""
        self._refused: dict[str, RequestError | NotSupportedError] = {}
        self._in_flight: set[str] = set()
        """The topics in pending requests, except those that have been deleted or recreated since."""
        self._urgent: frozenset[str] = frozenset()
        self._all_refreshed_at = time.monotonic()
        self._priority_refreshed_at = time.monotonic()
        self.has_failed = False
        self.all_requested = asyncio.Event()

    def period_s(self) -> float:
        return 0.0 if self._due and not self.has_failed and not self.is_covered else PERIOD_S

    @property
    def left(self) -> int:
        """Return the number of topics whose configs are still to be fetched."""
        return len(self._due)

    @property
    def has_unrequested_topics(self) -> bool:
        """Return whether the poller is active and has due topics that no pending request covers."""
        return len(self._due) > len(self._in_flight) and not (self.has_failed or self.is_covered)

    @property
    def has_withheld_topics(self) -> bool:
        return any(error.kind is FailureKind.WITHHELD for error in self._refused.values())

    @property
    def is_covered(self) -> bool:
        return self.state.log.covers

    def on_covered(self) -> None:
        """Clear the queue and the faults, because the metadata log provides the configs."""
        super().on_covered()
        for names in (self._due, self._known, self._skipped, self._unknown_to_broker, self._refused):
            names.clear()
        if self.state.log.is_live:
            self.all_requested.set()

    def on_names(self, fresh: Collection[str], removed: Collection[str], short: Collection[str]) -> None:
        """Queue the new topics (`fresh`) and drop the `removed` ones.

        `short` names the topics with a short ISR or no leader, which have priority.
        """
        for name in removed:
            for names in (self._due, self._known, self._skipped, self._unknown_to_broker, self._refused):
                names.pop(name, None)
        self._in_flight.difference_update(removed, fresh)
        self._urgent = frozenset(short)
        if not (self._is_thorough or self._is_strict):
            self._skipped.update(dict.fromkeys(fresh))
            fresh = self._urgent.difference(self._known.keys() - fresh)
        self._enqueue(fresh)

    def on_releases(self, releases: Collection[str]) -> None:
        """Queue the skipped topics if any broker's release is, or may be, strict about min.insync.replicas.

        Old brokers can reject writes even when every replica is in sync (see `cluster/min_isr.py`).
        """
        if releases and not self._is_strict and min_isr_strictness(releases) is not False:
            self._is_strict = True
            self._enqueue(self._skipped.keys() - self._known.keys())
            self._skipped.clear()

    def _enqueue(self, names: Collection[str]) -> None:
        """Queue topics and trigger an immediate poll."""
        self._due.update(dict.fromkeys(names))
        if names:
            self.all_requested.clear()
            self.hurry()

    def reread(self, names: Collection[str]) -> None:
        """Queue the known topics among these, even if a pending request is about to return their old values."""
        self._in_flight.difference_update(names)
        self._enqueue(self._known.keys() & names)

    def refresh_all(self) -> None:
        """Queue all known topics and trigger an immediate poll."""
        self._due.update(self._known)
        self._all_refreshed_at = time.monotonic()
        self.hurry()

    async def poll(self) -> None:
        """Fetch the configs of the topics that are due, and set `all_requested` if none remain."""
        self.has_failed = False
        self._enqueue_stale()
        if self._due:
            await self._fetch_due()
        elif not self._is_thorough and not self._known:
            with suppress(AdapterError):
                # Connect now, to be ready when the first problem appears.
                await self._link(Lane.BULK).versions()
        if not self._due:
            self.all_requested.set()

    def on_failure(self, error: AdapterError) -> None:
        """Report a failed poll, and release the tasks that wait for `all_requested`."""
        self.has_failed = True
        super().on_failure(error)
        self.all_requested.set()

    async def _fetch_due(self) -> None:
        """Fetch the configs of the next due topics in concurrent batches. Raises the first batch's error, if any."""
        is_zookeeper_mode = len(self._due) > ZOOKEEPER_BATCH and await self._is_zookeeper_mode()
        names = self._next_topics()
        lanes: tuple[Lane, ...] = (Lane.BULK,)
        size = BATCH
        if not self._is_thorough:
            lanes = BRIEF_LANES
            size = min(BRIEF_BATCH, max(BATCH, ceil(len(names) / len(lanes))))
        if is_zookeeper_mode:
            size = ZOOKEEPER_BATCH
        self._is_withheld = False
        batches = [names[start : start + size] for start in range(0, len(names), size)]
        self._in_flight.update(names)
        failures = await asyncio.gather(
            *map(self._fetch_batch, batches, cycle(lanes)), return_exceptions=True
        )
        self._in_flight.clear()
        for error in failures:
            if error is not None:
                raise error
        self._report_topic_errors()

    async def _is_zookeeper_mode(self) -> bool:
        """Return whether the cluster still uses ZooKeeper, querying a broker if the mode is unknown."""
        if self.state.mode is Mode.UNKNOWN:
            return is_zookeeper_broker(await self._link(Lane.BULK).versions())
        return self.state.mode is not Mode.KRAFT

    async def _fetch_batch(self, names: list[str], lane: Lane) -> None:
        """Fetch and report the configs of one batch of topics, and record the per-topic errors."""
        async with self._request_slots:
            if self._is_withheld:
                return
            try:
                settings, errors = await fetch_topic_settings(self._link(lane), names, self._config_keys)
            except RequestWithheldError:
                self._is_withheld = True
                raise
        requested = self._in_flight.intersection(names)
        self._in_flight -= requested
        for name in requested:
            self._due.pop(name, None)
            self._refused.pop(name, None)
        self._known.update(dict.fromkeys(requested))
        for name in requested.intersection(errors):
            if errors[name].code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                self._unknown_to_broker[name] = None
            else:
                self._refused[name] = errors[name]
        if current := {name: value for name, value in settings.items() if name in requested}:
            self._refused |= {name: _NOT_REPORTED for name, value in current.items() if value.min_isr is None}
            self.state.emit(SettingsChanged(self.state.stamp(), current))

    def _link(self, lane: Lane) -> Link:
        """Return a link to any broker on the given lane."""
        return self.state.any_broker(lane, timeout_s=RESPONSE_TIMEOUT_S)

    @property
    def _config_keys(self) -> tuple[str, ...]:
        """Return the names of the configs to fetch."""
        return TOPIC_NAMES if self._is_thorough else (self.what,)

    def _enqueue_stale(self) -> None:
        """Queue the topics whose configs are due for a refresh, and those that the broker did not know yet."""
        self._due.update(self._unknown_to_broker)
        self._unknown_to_broker.clear()
        now = time.monotonic()
        if now - self._all_refreshed_at > REFRESH_INTERVAL_S:
            self.refresh_all()
        if now - self._priority_refreshed_at > PRIORITY_REFRESH_INTERVAL_S:
            self._priority_refreshed_at = now
            self._due.update(dict.fromkeys(name for name in self._priority_topics() if name in self._known))

    def _priority_topics(self) -> Iterable[str]:
        """Return the topics to refresh more often: the visible ones and a limited number of unhealthy ones.

        In ZooKeeper mode there is always one, because reading it reveals an outage and changed broker defaults.
        The guard's policy decides whether such a read may go to a broker.
        """
        needs_evidence = self.state.mode is Mode.ZOOKEEPER
        readable = (name for name in self._known if name not in self._refused)
        probe = islice(readable, 1 if needs_evidence else 0)
        return chain(self.state.watched, islice(self._urgent, MAX_PRIORITY_TOPICS), probe)

    def _next_topics(self) -> list[str]:
        """Return the due topics to fetch in this poll, with visible and unhealthy topics first.

        If the poller is not thorough, return all of them sorted by name, so that neighbouring topics are
        applied together.
        """
        if not self._is_thorough:
            return sorted(self._due)
        priority = (name for name in chain(self.state.watched, self._urgent) if name in self._due)
        return list(islice(dict.fromkeys(chain(priority, self._due)), MAX_IN_FLIGHT * BATCH))

    def _report_topic_errors(self) -> None:
        """Set or clear the fault for topics whose configs could not be read."""
        if not self._refused:
            self.state.clear_fault(self.what, "topics")
            return
        denied = [error for error in self._refused.values() if isinstance(error, AuthorizationError)]
        error = next(iter(denied or self._refused.values()))
        count = "" if error.kind is FailureKind.WITHHELD else f"{len(self._refused)} or more topics: "
        self.state.set_fault(self.what, "topics", f"{count}{error}", kind=error.kind)
