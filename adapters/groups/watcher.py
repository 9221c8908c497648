"""Polls consumer groups continuously: visible ones immediately, and the others in rotation.

Each coordinator is polled independently.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.offsets.wire import MOST_PARTITIONS
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Fault
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.book import GroupStore
from ktui.adapters.groups.ends import (
    LeaderRanges,
    Parts,
    by_leaders,
    joined,
    keys_in,
    places_in,
    ranges_of_late,
)
from ktui.adapters.groups.group_lists import SETTLES_S
from ktui.adapters.groups.jobs import CoordinatorJob, JobKind, Jobs
from ktui.adapters.groups.judgement import is_late_since_ever, may_be_stuck
from ktui.adapters.groups.model import GroupListed, LastActive
from ktui.adapters.groups.past.habits import HABITS_S, HabitTurns, ReadHabits
from ktui.adapters.groups.readers import ReadersSoFar
from ktui.adapters.groups.reading import AT_ONCE, GroupTold, batches, read_groups, readers_among
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.groups.requests.list_groups import list_groups
from ktui.adapters.groups.rounds import LATE_ROUND_S, LEAST_ROUND_S, Rounds
from ktui.adapters.groups.unread import read_first_records
from ktui.adapters.groups.view import NOTHING, GroupsView, Wanted

LIST_S: Final = 10.0
GROUPS_S: Final = 5.0
READERS_S: Final = 60.0
ANSWER_S: Final = 5.0
STEP_S: Final = 0.25
IDLE_STEP_S: Final = 1.0
"""The scheduler interval while no group data is visible."""
TOLD_S: Final = 5.0
"""The delay before updates to off-screen groups are published, so that screens do not redraw for each."""
GATHERED_S: Final = 0.05
"""Updates within this time are published together, such as several brokers' lists or a group's offsets and ends."""

_HABITS: Final = CoordinatorJob(JobKind.HABITS, -1)


class GroupWatch:
    """A background poller that keeps a `GroupsSnapshot` up to date.

    `snapshot` returns the current cluster metadata. `view` is the latest result, which is also passed to
    `on_view`.
    """

    def __init__(
        self,
        pool: LinkPool,
        snapshot: Callable[[], ClusterSnapshot],
        on_view: Callable[[GroupsView], None] = lambda view: None,
        read_habits: ReadHabits | None = None,
    ) -> None:
        self.snapshot = snapshot
        self.pace, self.idle_step_s = 1.0, IDLE_STEP_S
        self._pool = pool
        self._book = GroupStore()
        self._wanted = NOTHING
        self._woken = asyncio.Event()
        self._jobs = Jobs(self._failed, self._done)
        self._asked: dict[int, set[str]] = {}
        """The groups requested from each coordinator in the current interval."""
        self._ends: dict[int, tuple[set[str], list[Parts]]] = {}
        """The groups and partitions whose end offsets are waiting to be fetched from each leader."""
        self._unread: dict[int, set[str]] = {}
        """Groups whose first unread records are to be read from each leader."""
        self.rounds = Rounds(LEAST_ROUND_S)
        self._late_rounds = Rounds(LATE_ROUND_S)
        self._late: set[str] = set()
        """Off-screen groups that are new or may be stuck. Their members and first unread records are read too."""
        self._readers: ReadersSoFar | None = None
        self._on_view = on_view
        self._read_habits = read_habits
        self._habit_turns = HabitTurns()
        self._telling: asyncio.TimerHandle | None = None

    @property
    def view(self) -> GroupsView:
        return self._book.view

    def look_at(self, wanted: Wanted) -> None:
        """Set which group data is visible, and start polling it immediately."""
        if wanted.topic != self._wanted.topic:
            self._readers = None if wanted.topic is None else ReadersSoFar(wanted.topic)
            self._book.take_readers(None)
            self._jobs.forget(JobKind.READERS)
        self._wanted = wanted
        self._book.in_sight = wanted.groups
        self._woken.set()

    def remember(self, last_active: Mapping[str, LastActive]) -> None:
        """Restore the record of which groups an earlier run saw with members."""
        self._book.last_active = dict(last_active)

    def refresh(self) -> None:
        """Poll all visible data again immediately."""
        self._jobs.forget(*JobKind)
        self._woken.set()

    async def run(self) -> None:
        """Poll until cancelled."""
        self._tell()
        try:
            while True:
                self._woken.clear()
                self._step()
                try:
                    async with asyncio.timeout(self.idle_step_s if self._wanted.is_nothing else STEP_S):
                        await self._woken.wait()
                except TimeoutError:
                    continue
        finally:
            self._jobs.stop()

    def _step(self) -> None:
        """Start every polling job that is due."""
        is_idle = self._wanted.is_nothing
        if is_idle and not self._late and time.monotonic() < self.rounds.due_at:
            return
        brokers = self._brokers()
        for gone in self._asked.keys() - set(brokers):
            del self._asked[gone]
            self._jobs.forget_broker(gone)
        for broker in brokers:
            period_s = self.rounds.lasts_s if is_idle else LIST_S
            if self._book.awaits_list(broker):
                period_s = SETTLES_S
            if self._is_due(CoordinatorJob(JobKind.LIST, broker), period_s):
                self._jobs.start(CoordinatorJob(JobKind.LIST, broker), self._list(broker))
            self._step_groups(broker)
            self._step_readers(broker)
        self._step_round()
        self._step_ends()
        self._step_habits()

    def _step_round(self) -> None:
        """Start polling the next batch of off-screen groups from the priority schedule and the regular one."""

        def is_free(broker: int) -> bool:
            return not self._jobs.is_running(CoordinatorJob(JobKind.ROUND, broker))

        # Wait for the complete list: a group that is listed later would miss a whole cycle.
        listed = self.view.listed if self.view.is_listed else ()
        late = [group for name in sorted(self._late) if (group := self.view.by_name.get(name)) is not None]
        self._late = {group.name for group in late}
        turns = ((self._late_rounds, late, frozenset[str]()), (self.rounds, listed, self._late))
        for rounds, groups, others in turns:
            some = rounds.next(groups, self._wanted.groups | others, is_free, self.pace)
            if some:
                broker = some[0].coordinator
                rounds.spend(len(some), self.pace)
                self._jobs.start(
                    CoordinatorJob(JobKind.ROUND, broker), self._read_in_turn(broker, some, rounds)
                )

    def _step_groups(self, broker: int) -> None:
        """Start reading the broker's visible groups that have not been read in the current interval."""
        job = CoordinatorJob(JobKind.GROUPS, broker)
        if self._jobs.is_running(job):
            return
        some = self._in_sight(broker)
        asked = self._asked.setdefault(broker, set())
        if self._is_due(job, GROUPS_S):
            asked.clear()
        new = [group for group in some if group.name not in asked]
        if new:
            asked.update(group.name for group in new)
            self._jobs.start(job, self._read(broker, new))

    def _step_readers(self, broker: int) -> None:
        """Start searching the broker's groups for consumers of the selected topic, if that is due."""
        job, readers = CoordinatorJob(JobKind.READERS, broker), self._readers
        if readers is not None and self._book.has_list(broker) and self._is_due(job, READERS_S):
            self._jobs.start(job, self._find(broker, readers))

    def _step_ends(self) -> None:
        """Start the queued requests for end offsets and first unread records on leaders that are idle."""
        for leader in list(self._ends):
            job = CoordinatorJob(JobKind.ENDS, leader)
            if not self._jobs.is_running(job):
                self._jobs.start(job, self._ask_ends(leader, *self._ends.pop(leader)))
        for leader in list(self._unread):
            job = CoordinatorJob(JobKind.RECORDS, leader)
            if not self._jobs.is_running(job):
                self._jobs.start(job, self._read_records(leader, self._unread.pop(leader)))

    def _step_habits(self) -> None:
        """Start reading the commit log of the next queued group, if that is due."""
        if self._read_habits is not None and self._is_due(_HABITS, HABITS_S):
            name = self._habit_turns.next()
            if name is not None:
                self._jobs.start(_HABITS, self._learn_habits(name, self._read_habits))

    async def _learn_habits(self, name: str, read: ReadHabits) -> None:
        """Read a group's commit patterns from `__consumer_offsets` and store them."""
        await self._book.write(self._book.habits_in_steps(name, await self._habit_turns.read(name, read)))

    def _is_due(self, job: CoordinatorJob, period_s: float) -> bool:
        """Return whether the job is not running and its interval, scaled by `pace`, has elapsed."""
        return not self._jobs.is_running(job) and self._jobs.age_s(job) >= period_s * max(1.0, self.pace)

    def _brokers(self) -> list[int]:
        """Return the IDs of all brokers that are not missing."""
        return [b.id for b in self.snapshot().brokers if b.state is not BrokerState.MISSING]

    def _in_sight(self, broker: int) -> list[GroupListed]:
        """Return the visible groups that the broker coordinates."""
        known = (self.view.by_name.get(name) for name in sorted(self._wanted.groups))
        return [group for group in known if group is not None and group.coordinator == broker]

    def _link(self, broker: int) -> Link:
        """Return a link to the broker on the lane for group requests."""
        return self._pool.link(broker, Lane.GROUPS, timeout_s=ANSWER_S)

    # Job completion

    def _done(self, job: CoordinatorJob) -> None:
        """Clear the job's earlier failure and publish its results."""
        self._book.clear_fault(job.kind, f"broker {job.broker}")
        self._go_on(job)

    async def _forgive(self, broker: int) -> None:
        """Clear a recovered broker's failures for requests that it no longer receives, which would otherwise
        remain forever.
        """
        leads = broker in await self._by_leader(self._wanted.groups)
        still_asked = {
            JobKind.GROUPS: bool(self._in_sight(broker)),
            JobKind.ENDS: leads,
            JobKind.RECORDS: leads,
            JobKind.READERS: self._readers is not None,
        }
        for kind, is_asked in still_asked.items():
            if not is_asked:
                self._book.clear_fault(kind, f"broker {broker}")

    def _failed(self, job: CoordinatorJob, reason: str) -> None:
        """Record and publish a job's failure. A failed background poll only skips the broker for this cycle."""
        fault = Fault(job.kind, f"broker {job.broker}", reason, time.time())
        if job.kind is JobKind.LIST:
            self._book.take_availability(Availability(self.snapshot()))
            self._book.fail_list(job.broker, fault, self._brokers())
        elif job.kind is JobKind.ROUND:
            self.rounds.skip(job.broker)
            self._late_rounds.skip(job.broker)
        else:
            self._book.put_fault(fault)
        self._go_on(job)

    def _go_on(self, job: CoordinatorJob) -> None:
        """Wake the scheduler and schedule a publication, with a longer delay after a background poll."""
        self._woken.set()
        if job.kind is JobKind.ROUND:
            self._tell_in(TOLD_S)
        else:
            self._tell_soon()

    def _tell_soon(self) -> None:
        """Publish the snapshot now if no responses are pending, and otherwise after a short delay."""
        if not self._jobs.are_running and not self._ends:
            self._tell()
        else:
            self._tell_in(GATHERED_S)

    def _tell_in(self, seconds: float) -> None:
        """Schedule a publication in `seconds`, unless an earlier one is already scheduled."""
        loop = asyncio.get_running_loop()
        if self._telling is not None:
            if self._telling.when() <= loop.time() + seconds:
                return
            self._telling.cancel()
        self._telling = loop.call_later(seconds, self._tell)

    def _tell(self) -> None:
        """Pass the current snapshot to the `on_view` callback, and cancel any scheduled publication."""
        if self._telling is not None:
            self._telling.cancel()
            self._telling = None
        self._on_view(self.view)

    # Requests

    async def _list(self, broker: int) -> None:
        """List the broker's groups, store them, and give newly appeared groups polling priority."""
        asked_at = time.monotonic()
        groups = await list_groups(self._link(broker), broker)
        if self.view.is_listed:
            self._late.update(group.name for group in groups if group.name not in self.view.by_name)
        self._book.take_availability(Availability(self.snapshot()))
        await self._book.write(self._book.list_in_steps(broker, groups, self._brokers(), asked_at))
        self._habit_turns.keep_only(self.view.by_name)
        if any(fault.where == f"broker {broker}" for fault in self.view.faults):
            await self._forgive(broker)

    async def _read(self, broker: int, groups: list[GroupListed]) -> None:
        """Read the members and offsets of visible groups, and queue requests for their end offsets."""
        told = await self._told(broker, groups, with_members=True)
        # Groups that are already published are updated when their end offsets arrive.
        is_new = not told.keys() <= self.view.details.keys()
        await self._book.write(self._book.groups_in_steps(told, time.time(), shows=is_new))
        leaders = await self._by_leader(told)
        if not leaders:
            await self._book.write(self._book.ends_in_steps(self._book.committed(told), (), {}, {}))
        for leader, parts in leaders.items():
            names, waiting = self._ends.setdefault(leader, (set(), []))
            names.update(told)
            waiting.append(parts)

    async def _told(
        self, broker: int, groups: list[GroupListed], *, with_members: bool
    ) -> Mapping[str, GroupTold]:
        """Fetch the groups' reports from their coordinator, and trigger a new listing if any group has moved."""
        told = await read_groups(
            self._link(broker), groups, self.snapshot().topics, with_members=with_members
        )
        if any(one.has_moved for one in told.values()):
            self._jobs.forget(JobKind.LIST)
        # A former coordinator knows nothing about the group, so keep the old data until the new one is found.
        return {name: one for name, one in told.items() if not one.has_moved or name not in self.view.details}

    async def _by_leader(self, names: Iterable[str]) -> dict[int, Parts]:
        """Return the partitions that these groups have committed or are assigned, grouped by leader."""
        keys = await self._book.write(self._book.keys_in_steps(names))
        return await by_leaders(self.snapshot().topics, keys)

    async def _read_in_turn(self, broker: int, groups: list[GroupListed], rounds: Rounds) -> None:
        """Read the offsets and lag of a batch of off-screen groups, and publish each group's data together.

        Leaders that do not respond are skipped.
        """
        are_late = rounds is self._late_rounds
        told = await self._told(broker, groups, with_members=are_late)
        await self._book.write(
            self._book.groups_in_steps(told, time.time(), shows=False, has_members=are_late)
        )
        spent = 0
        for names in _in_pieces(told):
            committed, leaders = self._book.committed(names), await self._by_leader(names)
            count = sum(len(indexes) for parts in leaders.values() for indexes in parts.values())
            spent += count
            rounds.asked += count
            rounds.spend(spent, self.pace)
            standing = await self._book.write(self._book.standing_in_steps(names))
            answers = await asyncio.gather(
                *(self._ranges(leader, parts, standing) for leader, parts in leaders.items())
            )
            asked = keys_in(*leaders.values())
            await self._book.write(self._book.ends_in_steps(committed, asked, *joined(answers)))
            details = [detail for name in names if (detail := self.view.details.get(name)) is not None]
            closer = names if are_late else [one.name for one in details if is_late_since_ever(one)]
            for leader in leaders if closer else ():
                with suppress(AdapterError):
                    await self._read_records(leader, closer)
            self._habit_turns.offer(details)
            self._late.difference_update(names)
            self._late.update(detail.name for detail in details if may_be_stuck(detail))

    async def _ranges(
        self, leader: int, parts: Parts, standing: Mapping[str, CommittedOffsets]
    ) -> LeaderRanges | None:
        """Fetch the partitions' offset ranges from their leader, or return None if the request fails."""
        try:
            return await ranges_of_late(self._pool, leader, parts, standing.values())
        except AdapterError:
            return None

    async def _ask_ends(self, leader: int, names: Collection[str], waiting: list[Parts]) -> None:
        """Fetch and store the queued end offsets from one leader, then queue fetches of first unread records."""
        parts = (await by_leaders(self.snapshot().topics, keys_in(*waiting))).get(leader, {})
        committed, keys = self._book.committed(names), keys_in(*waiting)
        standing = await self._book.write(self._book.standing_in_steps(names))
        try:
            ranges = await ranges_of_late(self._pool, leader, parts, standing.values())
        except AdapterError:
            await self._book.write(self._book.ends_in_steps(committed, keys, {}, {}))
            raise
        await self._book.write(self._book.ends_in_steps(committed, keys, *ranges))
        shown = self._wanted.groups & set(names)
        self._habit_turns.offer(self.view.details[name] for name in shown & self.view.details.keys())
        if shown:
            self._unread.setdefault(leader, set()).update(shown)

    async def _read_records(self, leader: int, names: Collection[str]) -> None:
        """Fetch and store the groups' first unread records from one leader."""
        topics = self.snapshot().topics
        places = await self._book.write(self._book.places_in_steps(names))
        parts = (await by_leaders(topics, (place[:2] for place in places))).get(leader, {})
        here = await places_in(parts, places)
        if here:
            found = await read_first_records(KafkaClient(self._pool, timeout_s=ANSWER_S), topics, here)
            await self._book.write(self._book.records_in_steps(names, found))

    async def _find(self, broker: int, readers: ReadersSoFar) -> None:
        """Search the broker's groups for consumers of the topic, publishing progress after each batch."""
        known = self.snapshot().topics.get(readers.topic)
        indexes = range(0 if known is None else known.partition_count)
        readers.begin(broker)
        for some in batches(self._book.coordinated_by(broker), AT_ONCE):
            found, reason = await readers_among(self._link(broker), some, readers.topic, indexes)
            if readers is not self._readers:
                return
            readers.add(broker, len(some), found, reason)
            self._take_readers(readers)
        readers.end(broker)
        self._take_readers(readers)

    def _take_readers(self, readers: ReadersSoFar) -> None:
        """Store and publish the current result of the search for a topic's consumers."""
        counts = {broker: len(self._book.coordinated_by(broker)) for broker in self._brokers()}
        self._book.take_readers(readers.told(counts))
        self._tell_soon()


def _in_pieces(told: Mapping[str, GroupTold]) -> Iterator[list[str]]:
    """Split the groups into batches of names, ending each batch when it reaches the partition limit of one request."""
    names: list[str] = []
    count = 0
    for name, one in told.items():
        names.append(name)
        count += len(one.offsets or ())
        if count >= MOST_PARTITIONS:
            yield names
            names, count = [], 0
    if names:
        yield names
