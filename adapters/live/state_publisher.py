"""Combines the events of a cluster's sources into one `ClusterState`, of which only the latest is kept.

For a large cluster this takes a few tenths of a second. The console does it on a worker thread, so that no
response has to wait and the work need not be split up. One state is built at a time, from all updates received
so far.
"""

import asyncio
import logging
import time
from collections.abc import Callable, Sequence
from dataclasses import field
from functools import partial
from math import inf
from typing import Final, Protocol

from ktui.adapters.brokers.latency.model import NOT_MEASURED, LatencySnapshot
from ktui.adapters.cluster.events import ClusterEvent, SourceName, Stamp
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.common.gc_tuning import (
    CONSOLE_MIN_OBJECTS_TO_FREEZE,
    freeze_allocations,
    freeze_loaded_objects,
)
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.adapters.connectors.model import CONNECT_NOT_CONFIGURED, ConnectorsSnapshot
from ktui.adapters.events.event_group import EMPTY_TIMELINE, TimelineSnapshot
from ktui.adapters.events.timeline import Timeline
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.groups.standby import StandbyMarker
from ktui.adapters.groups.waiting import WaitingGroups
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.live.snapshot_publisher import BATCH_S as BATCH_S
from ktui.adapters.live.snapshot_publisher import COALESCE_S, SnapshotPublisher
from ktui.adapters.mirror.incoming import NO_FLOWS, IncomingFlows
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.transactions.model import NOT_SCANNED, TransactionsSnapshot
from ktui.frozen import frozen

log = logging.getLogger(__name__)

RESYNC_DELAY_S: Final = 2.0
"""The delay after an internal error before the full state is requested again. Each further failure doubles it."""
MAX_RESYNC_DELAY_S: Final = 60.0


@frozen
class ClusterState:
    """Everything that the UI shows about a cluster: metadata, rates, groups, timeline, connectors and problems.

    A part that has not changed is the same object as in the previous state.
    """

    snapshot: ClusterSnapshot = field(default_factory=ClusterSnapshot)
    rates: RatesSnapshot = EMPTY_RATES
    groups: GroupsSnapshot = EMPTY_GROUPS
    timeline: TimelineSnapshot = EMPTY_TIMELINE
    connectors: ConnectorsSnapshot = CONNECT_NOT_CONFIGURED
    problems: ProblemsSnapshot = NOT_CHECKED
    """All current problems, derived from the other parts."""
    transactions: TransactionsSnapshot = NOT_SCANNED
    latency: LatencySnapshot = NOT_MEASURED
    flows: IncomingFlows = NO_FLOWS

    def is_same(self, other: ClusterState) -> bool:
        """Return whether every part is the same object in both states."""
        return (
            self.snapshot is other.snapshot
            and self.rates is other.rates
            and self.groups is other.groups
            and self.timeline is other.timeline
            and self.connectors is other.connectors
            and self.problems is other.problems
            and self.transactions is other.transactions
            and self.latency is other.latency
            and self.flows is other.flows
        )

    def is_only_later(self, before: ClusterState) -> bool:
        """Return whether everything except the snapshot is unchanged, apart from times and response times."""
        return (
            self.groups is before.groups
            and self.timeline is before.timeline
            and self.connectors is before.connectors
            and self.problems is before.problems
            and self.transactions is before.transactions
            and self.latency.is_like(before.latency)
            and self.rates.is_like(before.rates)
        )


type StateCallback = Callable[[ClusterState], None]


class StateListener(Protocol):
    """A listener that receives the events and rates behind each cluster state, and then the state itself."""

    def events(self, events: Sequence[ClusterEvent]) -> None:
        """Receive a batch of events after it has been applied."""

    def rates(self, view: RatesSnapshot) -> None:
        """Receive new throughput rates."""

    def on_state(self, state: ClusterState) -> None:
        """Receive the cluster state after the events that produced it. It may be the same object as before."""


@frozen
class _PendingUpdates:
    """The updates that have arrived since the last cluster state was started."""

    events: Sequence[ClusterEvent]
    rates: RatesSnapshot
    groups: GroupsSnapshot
    connectors: ConnectorsSnapshot
    transactions: TransactionsSnapshot
    seen_at: float
    latency: LatencySnapshot
    flows: IncomingFlows


class StatePublisher(SnapshotPublisher):
    """An event sink for all sources that builds the cluster state and publishes it at most every 50 ms.

    It runs on the sources' event loop.
    """

    reducer: TimelineReducer

    def __init__(
        self,
        on_state: StateCallback = lambda state: None,
        *,
        screen: ScreenPriority | None = None,
        is_beside: bool = False,
    ) -> None:
        """Set `is_beside` to build states on a worker thread, so that the event loop does not wait for them."""
        screen = screen or ScreenPriority()
        super().__init__(reducer=TimelineReducer(screen=screen))
        self.problems = ProblemDetector(screen)
        self.state = ClusterState()
        self._on_state = on_state
        self._listeners: list[StateListener] = []
        self._rates = self.state.rates
        self._groups = self.state.groups
        self._connectors = self.state.connectors
        self._transactions = self.state.transactions
        self._waiting_groups = WaitingGroups()
        self._latency = self.state.latency
        self._flows = self.state.flows
        self._standby = StandbyMarker()
        self._uses_worker_thread = is_beside
        self._is_building = False
        """Whether the worker thread is building a state. Only that thread may use the reducer until it finishes."""
        self._deferred: list[Callable[[], None]] = []
        self._timeline_timer: asyncio.TimerHandle | None = None
        self._resync_timer: asyncio.TimerHandle | None = None
        self._resync_delay_s = RESYNC_DELAY_S
        self._resynced_at = -inf
        self._problem_timer: asyncio.TimerHandle | None = None

    @property
    def timeline(self) -> Timeline:
        return self.reducer.timeline

    def set_limits(self, limits: ProblemLimits) -> None:
        """Apply the profile's limits to the list of problems."""
        self.problems.limits = limits

    def listen(self, listener: StateListener) -> None:
        """Add a listener for events, rates and cluster states."""
        self._listeners.append(listener)

    def remove_listener(self, listener: StateListener) -> None:
        self._listeners = [other for other in self._listeners if other is not listener]

    def take_rates(self, view: RatesSnapshot) -> None:
        """Store new rates, pass them to the listeners, and schedule a new cluster state.

        In an idle console, they wait for the state of the next broker poll, but never for more than one tick.
        """
        before = self._rates
        self._rates = view
        for listener in self._listeners:
            listener.rates(view)
        if not (self._uses_worker_thread and self.state.rates is before and view.is_only_later(before)):
            self._schedule_update()

    def take_groups(self, view: GroupsSnapshot) -> None:
        """Store new consumer group data and schedule a new cluster state."""
        self._groups = view
        self._schedule_update()

    def take_connectors(self, view: ConnectorsSnapshot) -> None:
        """Store new connector data and schedule a new cluster state."""
        self._connectors = view
        self._schedule_update()

    def take_transactions(self, view: TransactionsSnapshot) -> None:
        """Store the result of a transaction scan and schedule a new cluster state."""
        self._transactions = view
        self._schedule_update()

    def take_latency(self, view: LatencySnapshot) -> None:
        """Store the brokers' latency. The console builds a state every second, so only a verdict needs one now."""
        before = self._latency
        self._latency = view
        has_verdict = view.slow_brokers or before.slow_brokers or not view.is_like(before)
        if has_verdict or not self._uses_worker_thread:
            self._schedule_update()

    def take_flows(self, view: IncomingFlows) -> None:
        self._flows = view
        self._schedule_update()

    def run_with_reducer(self, work: Callable[[], None]) -> None:
        """Run a short function that needs the reducer, either now or when the state being built is finished."""
        if self._is_building:
            self._deferred.append(work)
        else:
            work()

    def _schedule_update(self) -> None:
        """Schedule the next cluster state, unless one is already scheduled or being built."""
        is_due = self._is_due
        self._is_due = True
        if not (is_due or self._is_building):
            loop = asyncio.get_running_loop()
            loop.call_at(max(loop.time() + COALESCE_S, self._next_at), self._run_scheduled_update)

    def _run_scheduled_update(self) -> None:
        """Build the next state if one is due, on the worker thread if enabled. Retry shortly while `is_held`."""
        if self._is_building or not self._is_due or self._postpone_if_held():
            return
        if self._uses_worker_thread:
            updates = self._take_pending_updates()
            self._is_due = False
            self._is_building = True
            future = daemon_thread.start(partial(self._build_state, updates), "ktui-state")
            future.add_done_callback(partial(self._on_state_built, updates))
        else:
            self.flush()

    def flush(self) -> None:
        """Build a cluster state from the pending events now, and publish it if it has changed."""
        updates = self._take_pending_updates()
        self._is_due = False
        self._publish(updates, *self._build_state(updates))

    def _on_state_built(
        self, updates: _PendingUpdates, future: asyncio.Future[tuple[ClusterState, bool] | Exception]
    ) -> None:
        """Run the deferred work and publish the worker thread's result, then schedule the next state if one is due."""
        self._is_building = False
        if future.cancelled():
            return
        if isinstance(outcome := future.result(), Exception):
            log.error("failed to build the cluster state", exc_info=outcome)
            outcome = self.state, False
        deferred = self._deferred
        self._deferred = []
        try:
            for work in deferred:
                work()
            self._publish(updates, *outcome)
        finally:
            if self._is_due:
                asyncio.get_running_loop().call_at(self._next_at, self._run_scheduled_update)

    def _take_pending_updates(self) -> _PendingUpdates:
        """Remove the pending events, and return them with the latest state of the other parts."""
        events = self._pending_events
        self._pending_events = []
        return _PendingUpdates(
            events=events,
            rates=self._rates,
            groups=self._groups,
            connectors=self._connectors,
            transactions=self._transactions,
            seen_at=time.time(),
            latency=self._latency,
            flows=self._flows,
        )

    @freeze_allocations(least=CONSOLE_MIN_OBJECTS_TO_FREEZE)
    def _build_state(self, updates: _PendingUpdates) -> tuple[ClusterState, bool]:
        """Return the next cluster state, and whether all events were applied.

        This can run on any thread, because it does not use the event loop.
        """
        reducer = self.reducer
        before = self.state
        is_complete = True
        try:
            connectors = updates.connectors.connectors
            if connectors is not None and connectors is not before.connectors.connectors:
                reducer.timeline.connectors_changed(Stamp(SourceName.POLL, updates.seen_at), connectors)
            if updates.events:
                reducer.apply(updates.events)
            else:
                reducer.settle()
        except Exception:
            log.exception("failed to apply metadata updates")
            is_complete = False
        snapshot = reducer.snapshot
        timeline = reducer.timeline.view
        groups = updates.groups
        transactions = updates.transactions
        self.problems.slow_brokers = updates.latency.slow_brokers
        self.problems.flows = updates.flows
        try:
            groups = self._standby.mark(groups, updates.flows.checkpointed)
            transactions = self._waiting_groups.attach(transactions, groups, snapshot)
            problems = self.problems.check(
                snapshot, groups, updates.connectors, transactions, now=updates.seen_at
            )
        except Exception:
            log.exception("failed to check for problems")
            problems = before.problems.outdated()
        state = ClusterState(
            snapshot=snapshot,
            rates=updates.rates,
            groups=groups,
            timeline=timeline,
            connectors=updates.connectors,
            problems=problems,
            transactions=transactions,
            latency=updates.latency,
            flows=updates.flows,
        )
        return before if state.is_same(before) else precompute_totals(state), is_complete

    def _publish(self, updates: _PendingUpdates, state: ClusterState, is_complete: bool) -> None:
        """Notify the listeners, publish the state if it is new, and schedule a resync if events were lost."""
        loop = asyncio.get_running_loop()
        before = self.state
        self._next_at = loop.time() + BATCH_S
        if not is_complete and self._resync_timer is None:
            has_failed_again = loop.time() - self._resynced_at < MAX_RESYNC_DELAY_S
            backoff = Backoff(RESYNC_DELAY_S, MAX_RESYNC_DELAY_S)
            self._resync_delay_s = backoff.after(self._resync_delay_s if has_failed_again else 0.0)
            self._resync_timer = loop.call_later(self._resync_delay_s, self._resync)
        self._schedule_timeline_flush()
        self._schedule_problem_check()
        for listener in self._listeners:
            if updates.events:
                listener.events(updates.events)
            listener.on_state(state)
        if state is before:
            return
        self.state = state
        if state.snapshot.is_loaded and not before.snapshot.is_loaded:
            freeze_loaded_objects()
        self._on_state(state)

    def _schedule_problem_check(self) -> None:
        """Schedule a new state for when the problems change through time alone, even if no event arrives."""
        if self._problem_timer is not None:
            self._problem_timer.cancel()
        delay_s = self.problems.changes_at - time.time()
        self._problem_timer = None
        if delay_s < inf:
            self._problem_timer = asyncio.get_running_loop().call_later(
                max(0.0, delay_s), self._schedule_update
            )

    def _resync(self) -> None:
        """Discard the stored topics and have the sources report everything again.

        Sources report only changes, so after a lost event a partition would otherwise keep showing its old
        leader.
        """
        self._resynced_at = asyncio.get_running_loop().time()
        self._resync_timer = None
        self.run_with_reducer(self.reducer.forget_topics)
        self.on_lost()

    def _schedule_timeline_flush(self) -> None:
        """Schedule a new state for when the timeline's buffered entries are due, even if no event arrives."""
        due = self.reducer.timeline.due
        if due is not None and self._timeline_timer is None:
            delay_s = max(0.0, due - time.monotonic())
            self._timeline_timer = asyncio.get_running_loop().call_later(delay_s, self._on_timeline_due)

    def _on_timeline_due(self) -> None:
        """Schedule a new state, so that the timeline releases its buffered entries."""
        self._timeline_timer = None
        self._schedule_update()


def precompute_totals(state: ClusterState) -> ClusterState:
    """Compute and cache the totals over all topics on this thread, so that the UI does not wait for them."""
    topics = state.snapshot.topics
    _ = topics.partition_count, topics.health, topics.shares, len(topics)
    return state
