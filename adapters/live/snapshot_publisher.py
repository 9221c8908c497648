"""Collects the events of a cluster's sources and reduces them in batches.

This is all that a one-shot command needs. `StatePublisher` adds the timeline, rates, groups, connectors and
problems.
"""

import asyncio
from collections.abc import Callable, Sequence
from typing import Final

from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.live.snapshot_reducer import SnapshotReducer
lazy from ktui.adapters.brokers.latency.model import LatencySnapshot
lazy from ktui.adapters.connectors.model import ConnectorsSnapshot
lazy from ktui.adapters.events.timeline import Timeline
lazy from ktui.adapters.groups.snapshot import GroupsSnapshot
lazy from ktui.adapters.mirror.incoming import IncomingFlows
lazy from ktui.adapters.problems.limits import ProblemLimits
lazy from ktui.adapters.rates.snapshot import RatesSnapshot
lazy from ktui.adapters.transactions.model import TransactionsSnapshot

BATCH_S: Final = 0.05
"""The minimum interval between batches. Events that arrive sooner wait for the next batch."""
COALESCE_S: Final = 0.005
"""The delay before the first event after a pause is reduced, so that events right behind it join the batch."""
_HOLD_CHECKS: Final = Backoff(0.002, BATCH_S)
"""The delays after which a postponed batch checks whether it may run. A long hold waits for a broker."""


class SnapshotPublisher:
    """An event sink for all sources that reduces their events in batches and keeps only the latest snapshot.

    It runs on the sources' event loop.
    """

    def __init__(
        self, on_change: Callable[[], None] = lambda: None, reducer: SnapshotReducer | None = None
    ) -> None:
        self.reducer = reducer or SnapshotReducer()
        self.is_held: Callable[[], bool] = lambda: False
        """A callback that returns True while more urgent work should run before the next batch."""
        self.on_lost: Callable[[], None] = lambda: None
        """A callback that asks the sources to report everything again."""
        self._on_change = on_change
        self._pending_events: list[ClusterEvent] = []
        self._is_due = False
        self._holds = 0
        self._next_at = 0.0
        """The loop time before which no further batch is reduced."""
        self._failure: Exception | None = None

    @property
    def timeline(self) -> Timeline | None:
        """Return the history of changes, or None if it is not kept."""
        return None

    def snapshot(self) -> ClusterSnapshot:
        """Return the latest snapshot, which excludes events that are still pending."""
        return self.reducer.snapshot

    def __call__(self, events: Sequence[ClusterEvent]) -> None:
        """Queue events for the next batch."""
        self._pending_events.extend(events)
        if self._pending_events:
            self._schedule_update()

    def set_limits(self, limits: ProblemLimits) -> None:
        """Ignore the profile's limits: no problems are tracked here."""

    def take_rates(self, view: RatesSnapshot) -> None:
        """Ignore rates, which are not part of a snapshot."""

    def take_groups(self, view: GroupsSnapshot) -> None:
        """Ignore groups, which are not part of a snapshot."""

    def take_connectors(self, view: ConnectorsSnapshot) -> None:
        """Ignore connectors, which are not part of a snapshot."""

    def take_transactions(self, view: TransactionsSnapshot) -> None:
        """Ignore transactions, which are not part of a snapshot."""

    def take_latency(self, view: LatencySnapshot) -> None:
        """Ignore latency, which is not part of a snapshot."""

    def take_flows(self, view: IncomingFlows) -> None:
        """Ignore MirrorMaker's flows, which are not part of a snapshot."""

    def run_with_reducer(self, work: Callable[[], None]) -> None:
        """Run a short function that needs exclusive access to the reducer."""
        work()

    def flush(self) -> None:
        """Reduce the pending events now. Re-raises any earlier reducer error, because events were lost with it."""
        self._reduce()
        if self._failure is not None:
            raise self._failure

    def _schedule_update(self) -> None:
        """Schedule the next batch, unless one is already scheduled."""
        if not self._is_due:
            loop = asyncio.get_running_loop()
            self._is_due = True
            loop.call_at(max(loop.time() + COALESCE_S, self._next_at), self._run_scheduled_update)

    def _run_scheduled_update(self) -> None:
        """Reduce the scheduled batch, or retry shortly while `is_held` returns True."""
        if self._is_due and not self._postpone_if_held():
            self._reduce()

    def _postpone_if_held(self) -> bool:
        """Schedule another attempt at the batch if it is held, and return whether it is."""
        if not self.is_held():
            self._holds = 0
            return False
        asyncio.get_running_loop().call_later(_HOLD_CHECKS.delay_s(self._holds), self._run_scheduled_update)
        self._holds += 1
        return True

    def _reduce(self) -> None:
        """Apply the pending events, and call `on_change` if the snapshot changed. An error is stored for `flush`."""
        events = self._pending_events
        self._pending_events = []
        self._is_due = False
        before = self.reducer.snapshot
        try:
            self.reducer.apply(events)
        except Exception as error:  # noqa: BLE001 - a timer has no caller, so `flush` raises it
            self._failure = error
        self._next_at = asyncio.get_running_loop().time() + BATCH_S
        if self.reducer.snapshot is not before:
            self._on_change()
