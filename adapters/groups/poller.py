"""Polls consumer groups continuously: visible ones immediately, and the others in rotation.

Each coordinator is polled independently.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from math import inf
from typing import Final

from ktui.adapters.client.client import LinkPool
from ktui.adapters.client.connections.gate.activity import automatic
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.offsets.wire import MAX_PARTITIONS_PER_REQUEST
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure, broker_location
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.poll_loop import PollLoop
from ktui.adapters.groups.activity.ledger import ActivityLedger
from ktui.adapters.groups.automatic_records import AutomaticRecords
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.consumer_search import TopicConsumerSearch
from ktui.adapters.groups.coordinator_moves import are_moving
from ktui.adapters.groups.first_read import LIST_THEN_UNREAD, unread_groups
from ktui.adapters.groups.group_lists import COORDINATOR_SETTLE_S
from ktui.adapters.groups.health import may_be_stuck, needs_record_timestamps
from ktui.adapters.groups.history.commit_patterns import (
    READ_INTERVAL_S,
    CommitPatternQueue,
    ReadCommitPatterns,
)
from ktui.adapters.groups.jobs import CoordinatorJob, JobKind, Jobs
from ktui.adapters.groups.log_offsets import (
    LeaderRanges,
    Parts,
    fetch_lagging_ranges,
    group_by_leader_async,
    iter_partitions,
    merge_ranges,
    offsets_in_partitions,
)
from ktui.adapters.groups.model import EMPTY_STATES, GroupListing, LastActive
from ktui.adapters.groups.reading import (
    GROUPS_PER_REQUEST,
    GroupReport,
    batches,
    find_topic_consumers,
    read_groups,
)
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.groups.requests.list_groups import list_groups
from ktui.adapters.groups.resting import RestingGroups
from ktui.adapters.groups.schedule import MIN_CYCLE_S, PRIORITY_CYCLE_S, GroupPollSchedule, next_cycle_at
from ktui.adapters.groups.snapshot import NO_INTEREST, GroupInterest, GroupsSnapshot
from ktui.adapters.groups.store import GroupStore

LIST_INTERVAL_S: Final = 10.0
GROUPS_INTERVAL_S: Final = 5.0
CONSUMER_SEARCH_INTERVAL_S: Final = 60.0
RESPONSE_TIMEOUT_S: Final = 5.0
STEP_S: Final = 0.25
IDLE_STEP_S: Final = 1.0
"""The scheduler interval while no group data is visible."""
BACKGROUND_PUBLISH_DELAY_S: Final = 5.0
"""The delay before updates to off-screen groups are published, so that screens do not redraw for each."""
PUBLISH_DELAY_S: Final = 0.05
"""Updates within this time are published together, such as several brokers' lists or a group's offsets and ends."""
MAX_HOLD_S: Final = 1.0
"""How long a poller with a `cycle_s` holds results back for a slower broker."""

_EARLY_S: Final = 0.005
"""The time by which a job may start early, so that the jobs of all brokers share a wake-up."""
_COMMIT_PATTERNS_JOB: Final = CoordinatorJob(JobKind.HABITS, -1)


class GroupPoller(PollLoop):
    """A background poller that keeps a `GroupsSnapshot` up to date.

    `snapshot` returns the current cluster metadata. `view` is the latest result, which is also passed to
    `on_view`.
    """

    def __init__(
        self,
        pool: LinkPool,
        snapshot: Callable[[], ClusterSnapshot],
        on_view: Callable[[GroupsSnapshot], None] = lambda view: None,
        read_habits: ReadCommitPatterns | None = None,
        *,
        is_topic_idle: Callable[[str], bool] = lambda topic: False,
    ) -> None:
        super().__init__()
        self.snapshot = snapshot
        self.pace = 1.0
        self.idle_step_s = IDLE_STEP_S
        self.cycle_s: float | None = None
        """The interval of an unattended poller, which saves CPU time by handling all brokers' responses together."""
        self._held_since: float | None = None
        self._next_job_at = inf
        """The time at which the first of the periodic jobs that were not yet due becomes due."""
        self._next_cycle_at: dict[int, float] = {}
        self._pool = pool
        self._store = GroupStore()
        self._interest = NO_INTEREST
        self._visible: dict[int, list[GroupListing]] = {}
        self._visible_source: tuple[object, object] = (None, None)
        """The group list and the names from which `_visible` was built."""
        self._jobs = Jobs(self._handle_job_failed, self._handle_job_done)
        self._requested: dict[int, set[str]] = {}
        """The groups requested from each coordinator in the current interval."""
        self._pending_ends: dict[int, tuple[set[str], list[Parts]]] = {}
        """The groups and partitions whose end offsets are waiting to be fetched from each leader."""
        self._pending_records: dict[CoordinatorJob, set[str]] = {}
        """Groups whose first unread records are to be read from each leader."""
        self._records = AutomaticRecords(pool, timeout_s=RESPONSE_TIMEOUT_S)
        self.rounds = GroupPollSchedule(MIN_CYCLE_S)
        self._priority_schedule = GroupPollSchedule(PRIORITY_CYCLE_S)
        self._priority_groups: set[str] = set()
        """Off-screen groups that are new or may be stuck. Their members and first unread records are read too."""
        self._resting = RestingGroups(is_topic_idle=is_topic_idle)
        self._consumer_search: TopicConsumerSearch | None = None
        self._on_view = on_view
        self._read_patterns = read_habits
        self._pattern_queue = CommitPatternQueue()
        self._publish_timer: asyncio.TimerHandle | None = None
        self._was_unreachable = False

    @property
    def view(self) -> GroupsSnapshot:
        return self._store.view

    @property
    def is_mid_cycle(self) -> bool:
        """Return whether results of the current cycle are about to be published."""
        return self._held_since is not None or self._expects_responses()

    def _expects_responses(self) -> bool:
        return self._jobs.has_recent(MAX_HOLD_S, JobKind.LIST, JobKind.GROUPS, JobKind.ENDS, JobKind.RECORDS)

    def set_interest(self, wanted: GroupInterest) -> None:
        """Set which group data is visible, and start polling it immediately."""
        if wanted.topic != self._interest.topic:
            self._consumer_search = None if wanted.topic is None else TopicConsumerSearch(wanted.topic)
            self._store.take_readers(None)
            self._jobs.forget(JobKind.READERS)
        self._interest = wanted
        self._store.visible = wanted.groups
        self.hurry()

    def remember(self, last_active: Mapping[str, LastActive]) -> None:
        """Restore the record of which groups an earlier run saw with members."""
        self._store.last_active = dict(last_active)

    def use_ledger(self, ledger: ActivityLedger) -> None:
        """Continue the groups' histories from an earlier connection or process."""
        self._store.use_ledger(ledger)

    def refresh(self) -> None:
        """Poll all visible data again immediately."""
        self._jobs.forget(*JobKind)
        self._next_cycle_at.clear()
        self._resting.clear()
        self.hurry()

    async def run(self) -> None:
        """Poll until cancelled."""
        self._publish()
        try:
            await self._poll_forever()
        finally:
            self._jobs.stop()

    async def _step(self) -> float:
        self._refresh_after_outage()
        self._start_due_jobs()
        await self._publish_held_results()
        return self._step_s()

    def _refresh_after_outage(self) -> None:
        """Poll as soon as the cluster is reachable again, so that failures do not outlast the outage."""
        was_unreachable = self._was_unreachable
        self._was_unreachable = self.snapshot().is_unanswered
        if was_unreachable and not self._was_unreachable:
            self.refresh()

    def _step_s(self) -> float:
        """Return the longest time until the scheduler runs again."""
        now = time.monotonic()
        tick_s = next_cycle_at(now, IDLE_STEP_S) - now  # The other pollers wake up then anyway.
        if self.cycle_s is not None:
            return tick_s
        if self._interest.is_nothing:
            return self.idle_step_s
        if not self.view.is_listed:
            return STEP_S
        batch_s = max(STEP_S, min(self.rounds.wait_s(), self._priority_schedule.wait_s()))
        return min(tick_s, batch_s, self._next_job_at - now)

    async def _publish_held_results(self) -> None:
        """Publish the results of a cycle once it is complete, or has waited long enough for a slow broker."""
        self._store.defers_details = self.cycle_s is not None
        since = self._held_since
        if since is None or (self._expects_responses() and time.monotonic() - since < MAX_HOLD_S):
            return
        await self._store.flush()
        self._held_since = None
        self._pattern_queue.offer(self.view.details.values())
        self._publish()

    def _start_due_jobs(self) -> None:
        """Start every polling job that is due."""
        if self._interest is LIST_THEN_UNREAD and self.view.is_listed:
            self.set_interest(unread_groups(self.view))
        is_idle = self._interest.is_nothing
        self._next_job_at = inf
        if is_idle and not self._priority_groups and time.monotonic() < self.rounds.due_at:
            self._schedule_leader_requests()
            return
        brokers = self._live_broker_ids()
        for gone in self._requested.keys() - set(brokers):
            del self._requested[gone]
            self._jobs.forget_broker(gone)
        for broker in brokers:
            period_s = self.rounds.lasts_s if is_idle else max(LIST_INTERVAL_S, self.cycle_s or 0.0)
            if self._store.awaits_list(broker):
                period_s = COORDINATOR_SETTLE_S
            if self._is_due(CoordinatorJob(JobKind.LIST, broker), period_s):
                self._jobs.start(CoordinatorJob(JobKind.LIST, broker), self._poll_group_list(broker))
            self._schedule_visible_groups(broker)
            self._schedule_consumer_search(broker)
        if self.cycle_s is None:
            self._schedule_background_poll()
        self._schedule_leader_requests()
        self._schedule_commit_patterns()

    def _schedule_background_poll(self) -> None:
        """Start polling the next batch of off-screen groups from the priority schedule and the regular one."""

        def is_free(broker: int) -> bool:
            return not self._jobs.is_running(CoordinatorJob(JobKind.ROUND, broker))

        # Wait for the complete list: a group that is listed later would miss a whole cycle.
        listed = self.view.listed if self.view.is_listed else ()
        priority = [
            group
            for name in sorted(self._priority_groups)
            if (group := self.view.by_name.get(name)) is not None
        ]
        self._priority_groups = {group.name for group in priority}
        schedules = (
            (self._priority_schedule, priority, frozenset[str]()),
            (self.rounds, listed, self._priority_groups),
        )
        for schedule, groups, excluded in schedules:
            batch = schedule.next(groups, self._interest.groups | excluded, is_free, self.pace)
            if schedule is self.rounds:
                batch = [group for group in batch if not self._resting.is_resting(group, schedule.lasts_s)]
            if batch:
                broker = batch[0].coordinator
                schedule.spend(len(batch), self.pace)
                self._jobs.start(
                    CoordinatorJob(JobKind.ROUND, broker),
                    self._poll_background_groups(broker, batch, schedule),
                )

    def _schedule_visible_groups(self, broker: int) -> None:
        """Start reading the broker's visible groups that have not been read in the current interval."""
        job = CoordinatorJob(JobKind.GROUPS, broker)
        if self._jobs.is_running(job):
            return
        requested = self._requested.setdefault(broker, set())
        now = time.monotonic()
        if self.cycle_s is None:
            if self._is_due(job, GROUPS_INTERVAL_S):
                requested.clear()
        elif now >= self._next_cycle_at.get(broker, now):
            self._next_cycle_at[broker] = next_cycle_at(now, self.cycle_s * max(1.0, self.pace))
            requested.clear()
        new = [group for group in self._visible_groups(broker) if group.name not in requested]
        if new:
            requested.update(group.name for group in new)
            self._jobs.start(job, self._poll_visible_groups(broker, new))

    def _schedule_consumer_search(self, broker: int) -> None:
        """Start searching the broker's groups for consumers of the selected topic, if that is due."""
        job = CoordinatorJob(JobKind.READERS, broker)
        readers = self._consumer_search
        if (
            readers is not None
            and self._store.has_list(broker)
            and self._is_due(job, CONSUMER_SEARCH_INTERVAL_S)
        ):
            self._jobs.start(job, self._search_consumers(broker, readers))

    def _schedule_leader_requests(self) -> None:
        """Start the queued requests for end offsets and first unread records on leaders that are idle."""
        if self.cycle_s is not None and self._jobs.has_recent(MAX_HOLD_S, JobKind.GROUPS):
            return  # Each leader then gets one request for the groups of all coordinators.
        for leader in list(self._pending_ends):
            job = CoordinatorJob(JobKind.ENDS, leader)
            if not self._jobs.is_running(job):
                self._jobs.start(job, self._poll_end_offsets(leader, *self._pending_ends.pop(leader)))
        for job in list(self._pending_records):
            if not self._jobs.is_running(job):
                self._jobs.start(job, self._poll_first_unread(job.broker, self._pending_records.pop(job)))

    def _schedule_commit_patterns(self) -> None:
        """Start reading the commit log of the next queued group, if that is due."""
        if self._read_patterns is not None and self._is_due(_COMMIT_PATTERNS_JOB, READ_INTERVAL_S):
            name = self._pattern_queue.next() if self._records.leaves_spare_traffic() else None
            if name is not None:
                self._jobs.start(_COMMIT_PATTERNS_JOB, self._load_commit_patterns(name, self._read_patterns))
        if self._read_patterns is not None and self._pool.gate.budget is not None:
            self._store.set_pending_logs(self._pattern_queue.pending())

    async def _load_commit_patterns(self, name: str, read: ReadCommitPatterns) -> None:
        """Read a group's commit patterns from `__consumer_offsets` and store them."""
        with automatic():  # Its wait for spare budget must not stop the clock of the other jobs.
            patterns = await self._pattern_queue.read(name, read)
        await self._store.write(self._store.commit_patterns_in_steps(name, patterns))

    def _is_due(self, job: CoordinatorJob, period_s: float) -> bool:
        """Return whether the job is not running and its interval has elapsed, and otherwise note when it will."""
        wait_s = period_s * max(1.0, self.pace) - self._jobs.age_s(job)
        if wait_s > _EARLY_S:
            self._next_job_at = min(self._next_job_at, time.monotonic() + wait_s)
        return wait_s <= _EARLY_S and not self._jobs.is_running(job)

    def _live_broker_ids(self) -> list[int]:
        """Return the IDs of all brokers that are not missing."""
        return [b.id for b in self.snapshot().brokers if b.state is not BrokerState.MISSING]

    def _visible_groups(self, broker: int) -> list[GroupListing]:
        """Return the visible groups that the broker coordinates."""
        by_name = self.view.by_name
        names = self._interest.groups
        if self._visible_source[0] is not by_name or self._visible_source[1] is not names:
            self._visible_source = (by_name, names)
            self._visible = {}
            for group in filter(None, map(by_name.get, sorted(names))):
                self._visible.setdefault(group.coordinator, []).append(group)
        return self._visible.get(broker, [])

    def _link(self, broker: int) -> Link:
        """Return a link to the broker on the lane for group requests."""
        return self._pool.link(broker, Lane.GROUPS, timeout_s=RESPONSE_TIMEOUT_S)

    # Job completion

    def _handle_job_done(self, job: CoordinatorJob) -> None:
        """Clear the job's earlier failure and publish its results."""
        self._store.clear_fault(job.kind, broker_location(job.broker))
        self._finish_job(job)

    async def _clear_obsolete_failures(self, broker: int) -> None:
        """Clear a recovered broker's failures for requests that it no longer receives, which would otherwise
        remain forever.
        """
        leads = broker in await self._partitions_by_leader(self._interest.groups)
        still_polled = {
            JobKind.GROUPS: bool(self._visible_groups(broker)),
            JobKind.ENDS: leads,
            JobKind.RECORDS: leads,
            JobKind.READERS: self._consumer_search is not None,
        }
        for kind, is_polled in still_polled.items():
            if not is_polled:
                self._store.clear_fault(kind, broker_location(broker))

    def _handle_job_failed(self, job: CoordinatorJob, reason: str) -> None:
        """Record and publish a job's failure. A failed background poll only skips the broker for this cycle."""
        kind = self._jobs.failure_kinds.get(job)
        fault = ReadFailure(job.kind, broker_location(job.broker), reason, time.time(), kind=kind)
        if job.kind is JobKind.LIST:
            self._store.take_availability(Availability(self.snapshot()))
            self._store.fail_list(job.broker, fault, self._live_broker_ids())
        elif job.kind is JobKind.ROUND:
            self.rounds.skip(job.broker)
            self._priority_schedule.skip(job.broker)
        elif job.kind is not JobKind.ROUND_RECORDS:
            self._store.put_fault(fault)
        self._finish_job(job)

    def _finish_job(self, job: CoordinatorJob) -> None:
        """Wake the scheduler and schedule a publication, with a longer delay after a background poll."""
        self.hurry()
        if self.cycle_s is not None:
            self._held_since = self._held_since or time.monotonic()
        elif job.kind in (JobKind.ROUND, JobKind.ROUND_RECORDS):
            self._publish_within(BACKGROUND_PUBLISH_DELAY_S)
        else:
            self._publish_soon()

    def _publish_soon(self) -> None:
        """Publish the snapshot now if no responses are pending, and otherwise after a short delay."""
        if not self._jobs.are_running and not self._pending_ends:
            self._publish()
        else:
            self._publish_within(PUBLISH_DELAY_S)

    def _publish_within(self, seconds: float) -> None:
        """Schedule a publication in `seconds`, unless an earlier one is already scheduled."""
        loop = asyncio.get_running_loop()
        if self._publish_timer is not None:
            if self._publish_timer.when() <= loop.time() + seconds:
                return
            self._publish_timer.cancel()
        self._publish_timer = loop.call_later(seconds, self._publish)

    def _publish(self) -> None:
        """Pass the current snapshot to the `on_view` callback, and cancel any scheduled publication."""
        if self._publish_timer is not None:
            self._publish_timer.cancel()
            self._publish_timer = None
        self._on_view(self.view)

    # Requests

    async def _poll_group_list(self, broker: int) -> None:
        """List the broker's groups, store them, and give newly appeared groups polling priority."""
        await self._pool.gate.take_turn()
        requested_at = time.monotonic()
        groups = await list_groups(self._link(broker), broker)
        vanished = self._store.vanished(broker, groups)
        moving = vanished if vanished and await are_moving(self._link(broker), vanished) else []
        if self.view.is_listed and self.cycle_s is None:
            self._priority_groups.update(
                group.name for group in groups if group.name not in self.view.by_name
            )
        self._store.take_availability(Availability(self.snapshot()))
        listing = self._store.list_in_steps(broker, groups, self._live_broker_ids(), requested_at)
        await self._store.write(self._store.with_moves(moving, listing))
        self._pattern_queue.keep_only(self.view.by_name)
        if any(fault.broker == broker for fault in self.view.faults):
            await self._clear_obsolete_failures(broker)

    async def _poll_visible_groups(self, broker: int, groups: list[GroupListing]) -> None:
        """Read the members and offsets of visible groups, and queue requests for their end offsets."""
        reports = await self._fetch_visible_reports(broker, groups)
        # Groups that are already published are updated when their end offsets arrive.
        is_new = not reports.keys() <= self.view.details.keys()
        await self._store.write(
            self._store.groups_in_steps(reports, time.time(), shows=is_new, topics=self.snapshot().topics)
        )
        leaders = await self._partitions_by_leader(reports)
        if not leaders:
            await self._store.write(self._store.ends_in_steps(self._store.committed(reports), (), {}, {}))
        for leader, parts in leaders.items():
            names, waiting = self._pending_ends.setdefault(leader, (set(), []))
            names.update(reports)
            waiting.append(parts)

    async def _fetch_visible_reports(
        self, broker: int, groups: list[GroupListing]
    ) -> Mapping[str, GroupReport]:
        """Fetch the groups' reports. While all of them rest, the listing and the offsets show that they are empty."""
        known = {
            each.name: detail.description for each in groups if (detail := self.view.details.get(each.name))
        }

        def are_resting() -> bool:
            # A single group is probably open on its page, where someone may be waiting for a member to join.
            return len(self._interest.groups) > 1 and all(
                (seen := known.get(each.name)) and not seen.is_live and self._resting.is_resting(each, 0.0)
                for each in groups
            )

        if are_resting():
            reports = await self._fetch_reports(broker, groups, with_members=False)
            if are_resting():
                return {name: replace(report, seen=known[name]) for name, report in reports.items()}
        return await self._fetch_reports(broker, groups, with_members=True)

    async def _fetch_reports(
        self, broker: int, groups: list[GroupListing], *, with_members: bool
    ) -> Mapping[str, GroupReport]:
        """Fetch the groups' reports from their coordinator, and trigger a new listing if any group has moved."""
        await self._pool.gate.take_turn()
        reports = await read_groups(
            self._link(broker), groups, self.snapshot().topics, with_members=with_members
        )
        if not with_members and (uncommitted := [g for g in groups if _needs_members(g, reports[g.name])]):
            reports |= await read_groups(self._link(broker), uncommitted, self.snapshot().topics)
        self._resting.drop_expired()
        for name, report in reports.items():
            self._resting.observe(name, self._store.offsets_of(name), report.offsets or {})
        if any(report.has_moved for report in reports.values()):
            self._jobs.forget(JobKind.LIST)
        # A former coordinator knows nothing about the group, so keep the old data until the new one is ready.
        return {
            name: report
            for name, report in reports.items()
            if not (report.has_moved or report.is_loading) or name not in self.view.details
        }

    async def _partitions_by_leader(self, names: Iterable[str]) -> dict[int, Parts]:
        """Return the partitions of the topics that these groups consume, grouped by leader."""
        keys = await self._store.write(self._store.keys_in_steps(names))
        return await group_by_leader_async(self.snapshot().topics, keys)

    async def _poll_background_groups(
        self, broker: int, groups: list[GroupListing], schedule: GroupPollSchedule
    ) -> None:
        """Read the offsets and lag of a batch of off-screen groups, and publish each group's data together.

        Leaders that do not respond are skipped.
        """
        is_priority = schedule is self._priority_schedule
        reports = await self._fetch_reports(broker, groups, with_members=is_priority)
        await self._store.write(
            self._store.groups_in_steps(
                reports, time.time(), shows=False, has_members=is_priority, topics=self.snapshot().topics
            )
        )
        spent = 0
        for names in _batch_by_partition_count(reports):
            committed = self._store.committed(names)
            leaders = await self._partitions_by_leader(names)
            count = sum(len(indexes) for parts in leaders.values() for indexes in parts.values())
            spent += count
            schedule.requested += count
            schedule.spend(spent, self.pace)
            unchanged = await self._store.write(self._store.unchanged_offsets_in_steps(names))
            responses = await asyncio.gather(
                *(self._try_fetch_ranges(leader, parts, unchanged) for leader, parts in leaders.items())
            )
            requested = iter_partitions(*leaders.values())
            await self._store.write(self._store.ends_in_steps(committed, requested, *merge_ranges(responses)))
            details = [detail for name in names if (detail := self.view.details.get(name)) is not None]
            to_inspect = (
                names
                if is_priority
                else [candidate.name for candidate in details if needs_record_timestamps(candidate)]
            )
            for leader in leaders if to_inspect else ():
                self._queue_records(CoordinatorJob(JobKind.ROUND_RECORDS, leader), to_inspect)
            self._pattern_queue.offer(details)
            self._priority_groups.difference_update(names)
            self._priority_groups.update(detail.name for detail in details if may_be_stuck(detail))

    async def _try_fetch_ranges(
        self, leader: int, parts: Parts, unchanged: Mapping[str, CommittedOffsets]
    ) -> LeaderRanges | None:
        """Fetch the partitions' offset ranges from their leader, or return None if the request fails."""
        try:
            return await fetch_lagging_ranges(self._pool, leader, parts, unchanged.values())
        except AdapterError:
            return None

    async def _poll_end_offsets(self, leader: int, names: Collection[str], waiting: list[Parts]) -> None:
        """Fetch and store the queued end offsets from one leader, then queue fetches of first unread records."""
        parts = (await group_by_leader_async(self.snapshot().topics, iter_partitions(*waiting))).get(
            leader, {}
        )
        committed = self._store.committed(names)
        keys = iter_partitions(*waiting)
        unchanged = await self._store.write(self._store.unchanged_offsets_in_steps(names))
        try:
            ranges = await fetch_lagging_ranges(self._pool, leader, parts, unchanged.values())
        except AdapterError:
            await self._store.write(self._store.ends_in_steps(committed, keys, {}, {}))
            raise
        await self._store.write(self._store.ends_in_steps(committed, keys, *ranges))
        visible = self._interest.groups & set(names)
        if self.cycle_s is None:
            self._pattern_queue.offer(self.view.details[name] for name in visible & self.view.details.keys())
        if visible:
            self._queue_records(CoordinatorJob(JobKind.RECORDS, leader), visible)

    def _queue_records(self, job: CoordinatorJob, names: Iterable[str]) -> None:
        """Queue the groups' first unread records for a separate job, so that no poll waits for a fetch."""
        self._pending_records.setdefault(job, set()).update(names)

    async def _poll_first_unread(self, leader: int, names: Collection[str]) -> None:
        """Fetch and store the groups' first unread records from one leader."""
        topics = self.snapshot().topics
        positions = await self._store.write(self._store.offsets_to_fetch_in_steps(names))
        parts = (await group_by_leader_async(topics, (position[:2] for position in positions))).get(
            leader, {}
        )
        leader_positions = await offsets_in_partitions(parts, positions)
        if leader_positions:
            found = await self._records.read(topics, leader, leader_positions)
            await self._store.write(self._store.records_in_steps(names, found))

    async def _search_consumers(self, broker: int, search: TopicConsumerSearch) -> None:
        """Search the broker's groups for consumers of the topic, publishing progress after each batch."""
        known = self.snapshot().topics.get(search.topic)
        indexes = range(0 if known is None else known.partition_count)
        search.begin(broker)
        for batch in batches(self._store.coordinated_by(broker), GROUPS_PER_REQUEST):
            await self._pool.gate.take_turn()
            found, reason = await find_topic_consumers(self._link(broker), batch, search.topic, indexes)
            if search is not self._consumer_search:
                return
            search.add(broker, len(batch), found, reason)
            self._publish_consumers(search)
        search.end(broker)
        self._publish_consumers(search)

    def _publish_consumers(self, search: TopicConsumerSearch) -> None:
        """Store and publish the current result of the search for a topic's consumers."""
        counts = {broker: len(self._store.coordinated_by(broker)) for broker in self._live_broker_ids()}
        self._store.take_readers(search.result(counts))
        self._publish_soon()


def _needs_members(group: GroupListing, report: GroupReport) -> bool:
    """Return whether only the members' assignments can show which topics a group consumes."""
    return report.offsets is not None and not report.offsets and group.state not in EMPTY_STATES


def _batch_by_partition_count(reports: Mapping[str, GroupReport]) -> Iterator[list[str]]:
    """Split the groups into batches of names, ending each batch when it reaches the partition limit of one request."""
    names: list[str] = []
    count = 0
    for name, report in reports.items():
        names.append(name)
        count += len(report.offsets or ())
        if count >= MAX_PARTITIONS_PER_REQUEST:
            yield names
            names = []
            count = 0
    if names:
        yield names
