"""Polls Connect workers and publishes their connectors for the cluster state."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain, combinations
from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.poll_loop import PollLoop
from ktui.adapters.connectors.model import (
    Connector,
    ConnectorsSnapshot,
    have_common_connector,
    is_same_listing,
    mark_duplicate_names,
)
from ktui.adapters.connectors.state_times import InstanceId, StateTimes
from ktui.adapters.connectors.worker import ConnectWorker

log = logging.getLogger(__name__)

POLL_INTERVAL_S: Final = 2.0
_IDLE_FACTOR: Final = 3
"""The minimum pause after a poll, as a multiple of its duration. Thousands of traces add up to several megabytes."""
_MIN_HURRIED_PAUSE_S: Final = 1.0
"""The traffic limit does not cover HTTP, and each refresh also allows another attempt with rejected credentials."""

type ReadTimes = Callable[[Sequence[Connector]], Awaitable[Mapping[InstanceId, float] | None]]
"""A function that returns the start times of the states seen in the first poll, or None if they cannot be read yet."""


type ReadMembers = Callable[[Sequence[Connector]], Awaitable[tuple[Connector, ...]]]
"""A function that returns the connectors with their departed workers marked."""


async def _skip_membership_check(connectors: Sequence[Connector]) -> tuple[Connector, ...]:
    """Return the connectors unchanged. This is the default `ReadMembers`."""
    return tuple(connectors)


async def _no_state_times(connectors: Sequence[Connector]) -> Mapping[InstanceId, float]:
    """Return no state start times. This is the default `ReadTimes`."""
    del connectors
    return {}


class ConnectorPoller(PollLoop):
    """A poller that lists one worker's connectors and publishes a snapshot when they change.

    `pace` multiplies the poll interval.
    """

    def __init__(
        self,
        worker: ConnectWorker,
        take: Callable[[ConnectorsSnapshot], None],
        read_times: ReadTimes = _no_state_times,
        read_members: ReadMembers = _skip_membership_check,
    ) -> None:
        super().__init__()
        self._worker = worker
        self._publish = take
        self._read_times = read_times
        self._read_members = read_members
        self._times = StateTimes()
        self._times_task: asyncio.Task[None] | None = None
        self._snapshot = ConnectorsSnapshot()
        self.pace = 1.0

    async def run(self) -> None:
        """Poll until cancelled, regardless of worker errors."""
        self._publish(self._snapshot)
        try:
            await self._poll_forever()
        finally:
            if self._times_task is not None:
                self._times_task.cancel()

    async def _step(self) -> float:
        started_at = time.monotonic()
        snapshot = await self._poll()
        if snapshot != self._snapshot:
            self._snapshot = snapshot
            self._publish(snapshot)
        took_s = 0.0 if snapshot.reason is not None else time.monotonic() - started_at
        self._min_hurried_pause_s = max(_MIN_HURRIED_PAUSE_S, _IDLE_FACTOR * took_s)
        return max(POLL_INTERVAL_S * self.pace - took_s, _IDLE_FACTOR * took_s)

    async def _poll(self) -> ConnectorsSnapshot:
        """List the connectors once. On failure, return the previous snapshot with the error added."""
        try:
            connectors = await self._read_members(await self._worker.connectors())
            if self._times_task is None:
                self._times_task = asyncio.create_task(self._load_state_times(connectors))
            return ConnectorsSnapshot(self._times.observe(connectors, time.time()), None)
        except AdapterError as error:
            reason = str(error)
        except Exception as error:
            log.exception("failed to list connectors")
            reason = f"unexpected {type(error).__name__}; see the log"
        since = self._snapshot.since if self._snapshot.reason is not None else time.time()
        return replace(self._snapshot, reason=reason, since=since)

    async def _load_state_times(self, connectors: Sequence[Connector]) -> None:
        """Load the start times of the initial states for the next poll to show.

        This can take several seconds, so it runs once in the background.
        """
        times = await self._read_times(connectors)
        if times is None:
            self._times_task = None
        else:
            self._times.learn(times)


class ConnectorPollerGroup:
    """A set of independent pollers, one per worker, whose snapshots are merged. A hung worker delays only its own."""

    def __init__(
        self,
        workers: Sequence[ConnectWorker],
        take: Callable[[ConnectorsSnapshot], None],
        read_times: ReadTimes = _no_state_times,
        read_members: ReadMembers = _skip_membership_check,
    ) -> None:
        self._publish = take
        self._snapshots = [ConnectorsSnapshot() for _ in workers]
        self._grouping = WorkerGrouping()
        self._pollers = [
            ConnectorPoller(worker, partial(self._update_snapshot, index), read_times, read_members)
            for index, worker in enumerate(workers)
        ]

    async def run(self) -> None:
        """Run all pollers until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for poller in self._pollers:
                tasks.create_task(poller.run())

    def set_pace(self, factor: float) -> None:
        """Multiply the poll interval of every poller by `factor`."""
        for poller in self._pollers:
            poller.pace = factor

    def _update_snapshot(self, index: int, snapshot: ConnectorsSnapshot) -> None:
        """Store one worker's snapshot and publish the merged result."""
        self._snapshots[index] = snapshot
        self._publish(
            snapshot
            if len(self._snapshots) == 1
            else merge_connector_snapshots(self._snapshots, self._grouping)
        )


class WorkerGrouping:
    """A record of which workers belong to the same Connect cluster, which Kafka Connect does not report.

    Two workers are paired once they list the same connectors at the same time. A later difference may only mean
    that one list is older, so it does not separate them.
    """

    def __init__(self) -> None:
        self._same_cluster: set[tuple[int, int]] = set()

    def one_per_cluster(self, views: Sequence[ConnectorsSnapshot]) -> list[ConnectorsSnapshot]:
        """Update the pairing and return one snapshot per Connect cluster, preferring workers that respond."""
        for pair in combinations(range(len(views)), 2):
            first, second = (views[index] for index in pair)
            if not first.connectors or not second.connectors:
                continue
            both_respond = first.reason is None and second.reason is None
            if is_same_listing(first.connectors, second.connectors):
                self._same_cluster.add(pair)
            elif both_respond and not have_common_connector(first.connectors, second.connectors):
                self._same_cluster.discard(pair)
        chosen: list[int] = []
        for index in sorted(range(len(views)), key=lambda index: views[index].reason is not None):
            if not any((min(index, known), max(index, known)) in self._same_cluster for known in chosen):
                chosen.append(index)
        return [views[index] for index in sorted(chosen)]


def merge_connector_snapshots(
    views: Sequence[ConnectorsSnapshot], pairs: WorkerGrouping | None = None
) -> ConnectorsSnapshot:
    """Merge the workers' snapshots into one, with the errors of any unresponsive workers.

    `pairs` carries over the worker grouping from earlier snapshots.
    """
    per_cluster = (pairs or WorkerGrouping()).one_per_cluster(views)
    known = [snapshot.connectors for snapshot in per_cluster if snapshot.connectors is not None]
    failed = [snapshot for snapshot in views if snapshot.reason is not None]
    return ConnectorsSnapshot(
        mark_duplicate_names(tuple(chain.from_iterable(known))) if known else None,
        "; ".join(str(snapshot.reason) for snapshot in failed) or None,
        min((snapshot.since for snapshot in failed), default=0.0),
        is_whole=bool(failed) and all(snapshot.reason is None for snapshot in per_cluster),
    )
