"""Polls Connect workers and publishes their connectors for the cluster state."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, combinations
from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.model import Connector, ConnectorsView, share_any, tell_the_same, told_apart
from ktui.adapters.connectors.state_times import Part, StateTimes
from ktui.adapters.connectors.worker import Worker

log = logging.getLogger(__name__)

PERIOD_S: Final = 2.0
_REST: Final = 3
"""The minimum pause after a poll, as a multiple of its duration. Thousands of traces add up to several megabytes."""

ReadTimes = Callable[[Sequence[Connector]], Awaitable[Mapping[Part, float] | None]]
"""A function that returns the start times of the states seen in the first poll, or None if they cannot be read yet."""


ReadMembers = Callable[[Sequence[Connector]], Awaitable[tuple[Connector, ...]]]
"""A function that returns the connectors with their departed workers marked."""


async def _as_told(connectors: Sequence[Connector]) -> tuple[Connector, ...]:
    """Return the connectors unchanged. This is the default `ReadMembers`."""
    return tuple(connectors)


async def _unknown(connectors: Sequence[Connector]) -> Mapping[Part, float]:
    """Return no state start times. This is the default `ReadTimes`."""
    del connectors
    return {}


class ConnectorWatch:
    """A poller that lists one worker's connectors and publishes a snapshot when they change.

    `pace` multiplies the poll interval.
    """

    def __init__(
        self,
        worker: Worker,
        take: Callable[[ConnectorsView], None],
        read_times: ReadTimes = _unknown,
        read_members: ReadMembers = _as_told,
    ) -> None:
        self._worker = worker
        self._take = take
        self._read_times = read_times
        self._read_members = read_members
        self._times = StateTimes()
        self._dating: asyncio.Task[None] | None = None
        self._view = ConnectorsView()
        self.pace = 1.0

    async def run(self) -> None:
        """Poll until cancelled, regardless of worker errors."""
        self._take(self._view)
        try:
            while True:
                asked_at = time.monotonic()
                view = await self._look()
                if view != self._view:
                    self._view = view
                    self._take(view)
                took_s = 0.0 if view.reason is not None else time.monotonic() - asked_at
                await asyncio.sleep(max(PERIOD_S * self.pace - took_s, _REST * took_s))
        finally:
            if self._dating is not None:
                self._dating.cancel()

    async def _look(self) -> ConnectorsView:
        """List the connectors once. On failure, return the previous snapshot with the error added."""
        try:
            found = await self._read_members(await self._worker.connectors())
            if self._dating is None:
                self._dating = asyncio.create_task(self._learn_times(found))
            return ConnectorsView(self._times.dated(found, time.time()), None)
        except AdapterError as error:
            reason = str(error)
        except Exception as error:
            log.exception("failed to list connectors")
            reason = f"unexpected {type(error).__name__}; see the log"
        since = self._view.since if self._view.reason is not None else time.time()
        return replace(self._view, reason=reason, since=since)

    async def _learn_times(self, found: Sequence[Connector]) -> None:
        """Load the start times of the initial states for the next poll to show.

        This can take several seconds, so it runs once in the background.
        """
        told = await self._read_times(found)
        if told is None:
            self._dating = None
        else:
            self._times.learn(told)


class ConnectorWatches:
    """A set of independent pollers, one per worker, whose snapshots are merged. A hung worker delays only its own."""

    def __init__(
        self,
        workers: Sequence[Worker],
        take: Callable[[ConnectorsView], None],
        read_times: ReadTimes = _unknown,
        read_members: ReadMembers = _as_told,
    ) -> None:
        self._take = take
        self._views = [ConnectorsView() for _ in workers]
        self._pairs = Pairs()
        self._watches = [
            ConnectorWatch(worker, partial(self._told, place), read_times, read_members)
            for place, worker in enumerate(workers)
        ]

    async def run(self) -> None:
        """Run all pollers until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for watch in self._watches:
                tasks.create_task(watch.run())

    def set_pace(self, factor: float) -> None:
        """Multiply the poll interval of every poller by `factor`."""
        for watch in self._watches:
            watch.pace = factor

    def _told(self, place: int, view: ConnectorsView) -> None:
        """Store one worker's snapshot and publish the merged result."""
        self._views[place] = view
        self._take(view if len(self._views) == 1 else joined(self._views, self._pairs))


class Pairs:
    """A record of which workers belong to the same Connect cluster, which Kafka Connect does not report.

    Two workers are paired once they list the same connectors at the same time. A later difference may only mean
    that one list is older, so it does not separate them.
    """

    def __init__(self) -> None:
        self._found: set[tuple[int, int]] = set()

    def one_of_each(self, views: Sequence[ConnectorsView]) -> list[ConnectorsView]:
        """Update the pairing and return one snapshot per Connect cluster, preferring workers that respond."""
        for pair in combinations(range(len(views)), 2):
            one, other = (views[place] for place in pair)
            if not one.connectors or not other.connectors:
                continue
            both_answer = one.reason is None and other.reason is None
            if tell_the_same(one.connectors, other.connectors):
                self._found.add(pair)
            elif both_answer and not share_any(one.connectors, other.connectors):
                self._found.discard(pair)
        chosen: list[int] = []
        for place in sorted(range(len(views)), key=lambda place: views[place].reason is not None):
            if not any((min(place, known), max(place, known)) in self._found for known in chosen):
                chosen.append(place)
        return [views[place] for place in sorted(chosen)]


def joined(views: Sequence[ConnectorsView], pairs: Pairs | None = None) -> ConnectorsView:
    """Merge the workers' snapshots into one, with the errors of any unresponsive workers.

    `pairs` carries over the worker grouping from earlier snapshots.
    """
    told = (pairs or Pairs()).one_of_each(views)
    known = [view.connectors for view in told if view.connectors is not None]
    silent = [view for view in views if view.reason is not None]
    return ConnectorsView(
        told_apart(tuple(chain.from_iterable(known))) if known else None,
        "; ".join(str(view.reason) for view in silent) or None,
        min((view.since for view in silent), default=0.0),
        is_whole=bool(silent) and all(view.reason is None for view in told),
    )
