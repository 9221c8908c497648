"""Polls one group, once or repeatedly, and combines each result with earlier ones into `GroupFacts`."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from operator import itemgetter
from typing import Final, TypeVar

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Fault
from ktui.adapters.cluster.partitions import Column, column, partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NotSupported, RequestError
from ktui.adapters.common.steps import StepPace, Steps, in_steps
from ktui.adapters.groups.causes.closer import PartitionInspector
from ktui.adapters.groups.causes.facts import BrokerTrouble, GroupFacts, OffsetMove, PartFacts, Roster
from ktui.adapters.groups.causes.history import MemberHistory, PartHistory, names
from ktui.adapters.groups.causes.offsets import Bounds, bounds, past_ends
from ktui.adapters.groups.causes.unsettled import LONGEST_S, is_unsettled
from ktui.adapters.groups.ends import Parts, by_leaders
from ktui.adapters.groups.model import GroupListed, GroupType, Member
from ktui.adapters.groups.one_look import GroupReader, no_such_group
from ktui.adapters.groups.past.commits import Commits
from ktui.adapters.groups.past.log_reading import ReadLimits, read_past
from ktui.adapters.groups.past.model import GroupPast
from ktui.adapters.groups.past.partition_of import OFFSETS, partition_of
from ktui.adapters.groups.reading import GroupTold, read_groups
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets

T = TypeVar("T")

SILENT_S: Final = 12.0
"""A broker that is unresponsive for less than this time may only be busy or restarting."""
PERIOD_S: Final = 1.0
"""The interval between polls."""
UNSEEN_S: Final = 20.0
"""The gap between polls after which the commit log is read again. Otherwise missed commits would appear new."""
_MEMBERS: Final = "members"
_OFFSETS: Final = "offsets"
_THE_PAST: Final = "group history"
_PAST: Final = ReadLimits(most_bytes=16 << 20, most_s=3.0)


@dataclass
class _Look:
    """The data collected so far during one poll."""

    now: float
    snapshot: ClusterSnapshot
    owners: Mapping[TopicPartition, Member] = field(default_factory=dict)
    bounds: dict[TopicPartition, Bounds] = field(default_factory=dict)
    troubles: list[BrokerTrouble] = field(default_factory=list)
    is_awaited: bool = False


class Inspection:
    """An ongoing inspection that collects facts about one group. `snapshot` returns the latest cluster metadata."""

    def __init__(
        self, pool: BrokerPool, snapshot: Callable[[], ClusterSnapshot], group: str, *, timeout_s: float
    ) -> None:
        self.group = group
        self._pool = pool
        self._client = KafkaClient(pool, timeout_s=timeout_s)
        self._snapshot = snapshot
        self._timeout_s = timeout_s
        self._listed: GroupListed | None = None
        self._began_at = self._looked_at = time.time()
        self._commits_from = self._began_at
        """The time from which all commits are known."""
        self._parts: dict[TopicPartition, PartHistory] = {}
        self._members = MemberHistory()
        self._unknown: dict[str, str] = {}
        self._silent_since: dict[tuple[int | None, bool], float] = {}
        """The time when each broker stopped responding, keyed by its ID and whether it was queried as the
        coordinator.
        """
        self._closer = PartitionInspector(pool, timeout_s=timeout_s)

    async def look(self) -> GroupFacts:
        """Poll the group and return its facts. Raises AdapterError if it does not exist or no broker lists it."""
        look = _Look(time.time(), self._snapshot())
        if self._listed is None or look.now - self._looked_at > UNSEEN_S:
            self._listed = await self._find(look)
            if self._listed is not None:
                await self._read_past(await self._ask_coordinator(look, self._listed))
                look.now = time.time()
        told = None if self._listed is None else await self._ask_coordinator(look, self._listed)
        group = self._listed
        if group is None or told is None:
            return GroupFacts(
                self.group,
                look.now,
                watched_s=look.now - self._began_at,
                troubles=tuple(look.troubles),
                is_awaited=look.is_awaited,
            )
        keys = await in_steps(self._take(look, told))
        await self._ask_leaders(look, keys)
        await self._ask_again(look, group, told)
        parts: Sequence[PartFacts] = await in_steps(self._made_parts(look, told, keys))
        parts, unknown = await self._closer.look(look.snapshot, parts, self._members.changed_at)
        seen, self._looked_at = told.seen, time.time()
        return GroupFacts(
            self.group,
            look.now,
            watched_s=look.now - self._began_at,
            knows_past=_THE_PAST not in self._unknown,
            state=None if seen is None else seen.state,
            moving_since=self._members.moving_since,
            commits_without_members=group.type is GroupType.CLASSIC and not group.protocol,
            members=() if seen is None else seen.members,
            rosters=tuple(self._members.rosters),
            parts=tuple(parts),
            troubles=tuple(look.troubles),
            is_awaited=look.is_awaited,
            unknown={**self._unknown, **unknown},
            is_partial=told.is_partial,
        )

    async def until_settled(
        self, longest_s: float = LONGEST_S, *, waits: Callable[[], None] = lambda: None
    ) -> GroupFacts:
        """Poll every second until the diagnosis is conclusive or `longest_s` has passed, and return the facts.

        `waits` is called once if more than one poll is needed. Raises AdapterError.
        """
        facts = await self.look()
        if is_unsettled(facts) and longest_s:
            waits()
        while is_unsettled(facts) and facts.watched_s < longest_s:
            await asyncio.sleep(PERIOD_S)
            facts = await self.look()
        return facts

    # The coordinator

    async def _find(self, look: _Look) -> GroupListed | None:
        """Return the group's listing, or None if its coordinator has failed. Raises RequestError if it does not
        exist.
        """
        reader = GroupReader(self._pool, look.snapshot, timeout_s=self._timeout_s)
        found = (await reader.list_all()).get(self.group)
        if found is None:
            trouble = coordinator_trouble(look.snapshot, self.group, reader.faults)
            if trouble is None:
                raise no_such_group(self.group, reader.faults)
            if trouble.part is not None or not self._may_be_busy(look, trouble.broker, is_coordinator=True):
                look.troubles.append(trouble)
        return found

    async def _read_past(self, told: GroupTold | None) -> None:
        """Load the commits and members from before the first poll. If they cannot be read, only polls provide
        history.

        `report` holds the offsets from before the log was read. Those that are not in the log are older than
        it.
        """
        past = await read_past(self._pool, self.group, limits=_PAST)
        if past.whole_from is None:
            self._unknown[_THE_PAST] = past.reason or "no history could be read"
            return
        self._unknown.pop(_THE_PAST, None)
        self._commits_from = past.whole_from / 1000
        self._members.take_past(past_rosters(past), past_sessions(past))
        await in_steps(self._take_past(past, {} if told is None else told.offsets or {}))

    def _take_past(self, past: GroupPast, offsets: CommittedOffsets) -> Steps[None]:
        """Rebuild each partition's commit history from the commit log and the current offsets."""
        pace = StepPace()
        for key in past.commits.keys() | offsets.keys():
            before = self._parts.get(key)
            history = self._parts[key] = PartHistory(self._commits_from)
            if key in past.commits:
                history.take_past(past_moves(past.commits[key]))
            else:
                history.take_committed(self._commits_from, offsets[key].offset)
            if before is not None:
                history.watched_from = (
                    before.watched_from if before.committed == history.committed else time.time()
                )
            if pace.is_over():
                yield
                pace.restart()

    async def _ask_coordinator(self, look: _Look, group: GroupListed) -> GroupTold | None:
        """Return the coordinator's report on the group, or None if the request fails.

        If it fails or the group has moved, the next poll looks up the coordinator again.
        """
        link = self._client.link(ApiKey.DESCRIBE_GROUPS, group.coordinator)
        told = await self._asked(look, group.coordinator, read_groups(link, [group], look.snapshot.topics))
        one = None if told is None else told.get(group.name)
        if one is None or one.has_moved:
            self._listed = None
            look.is_awaited |= one is not None  # The next poll queries the new coordinator.
        elif one.seen is not None:
            return replace(one, seen=self._members.with_sessions(one.seen))
        return one

    def _take(self, look: _Look, told: GroupTold) -> Steps[set[TopicPartition]]:
        """Add the coordinator's report to the history, and return the partitions that are committed or assigned."""
        for what in (_MEMBERS, _OFFSETS):
            self._unknown.pop(what, None)
        if told.reason is not None:
            self._unknown[_OFFSETS if told.is_partial else _MEMBERS] = told.reason
        keys = set(told.offsets or ())
        if told.seen is not None:
            self._members.take(look.now, told.seen)
            look.owners = told.seen.owners()
            keys |= look.owners.keys()
        if told.seen is not None and told.offsets is not None:
            for gone in self._parts.keys() - keys:
                del self._parts[gone]
        pace = StepPace()
        for key in keys:
            committed = (told.offsets or {}).get(key)
            seen_from = self._commits_from if committed is None else look.now
            history = self._parts.setdefault(key, PartHistory(seen_from))
            history.take_committed(look.now, None if committed is None else committed.offset)
            if pace.is_over():
                yield
                pace.restart()
        return keys

    async def _ask_again(self, look: _Look, group: GroupListed, told: GroupTold) -> None:
        """Fetch the committed offsets again if they appear to be before the log start, to rule out a false loss.

        A client that deletes what it has read, as Kafka Streams does, commits first and so only appears to lose
        records.
        """
        offsets = told.offsets or {}
        overtaken = [
            key for key, bound in look.bounds.items() if key in offsets and offsets[key].offset < bound.start
        ]
        again = await self._ask_coordinator(look, group) if overtaken else None
        newer = {} if again is None else again.offsets or {}
        for key in overtaken:
            if key in newer and newer[key].offset >= look.bounds[key].start:
                look.bounds[key] = look.bounds[key]._replace(start=offsets[key].offset)

    # The leaders

    async def _ask_leaders(self, look: _Look, keys: set[TopicPartition]) -> None:
        """Fetch the partitions' offsets from all their leaders, and record the partitions that have no leader."""
        leaders = await by_leaders(look.snapshot.topics, keys)
        await asyncio.gather(*(self._ask_leader(look, leader, parts) for leader, parts in leaders.items()))
        look.troubles += leaderless(look.snapshot, keys)

    async def _ask_leader(self, look: _Look, leader: int, parts: Parts) -> None:
        """Fetch the start, end and last stable offsets from one leader, and the past end offsets of new partitions."""
        link = self._client.link(ApiKey.LIST_OFFSETS, leader)
        keys = [(topic, index) for topic, indexes in parts.items() for index in indexes]
        told = await self._asked(look, leader, bounds(link, parts), keys)
        if told is None:
            return
        look.bounds |= told
        now = time.time()
        new = await in_steps(self._take_ends(now, told))
        if new:
            asked = {topic: [i for i in indexes if (topic, i) in new] for topic, indexes in parts.items()}
            before = await self._asked(look, leader, past_ends(link, asked, now, told), keys)
            for key, moves in (before or {}).items():
                self._parts[key].take_past_ends(moves)

    def _take_ends(self, now: float, told: Mapping[TopicPartition, Bounds]) -> Steps[set[TopicPartition]]:
        """Add the end offsets to the history, and return the partitions that had none before."""
        new, pace = set(), StepPace()
        for key, bound in told.items():
            history = self._parts[key]
            if not history.ends:
                new.add(key)
            history.take_end(OffsetMove(now, bound.end))
            if pace.is_over():
                yield
                pace.restart()
        return new

    async def _asked(
        self, look: _Look, broker: int, question: Awaitable[T], parts: list[TopicPartition] | None = None
    ) -> T | None:
        """Await a request and return its result, or record the failure and return None.

        A lasting lack of response is recorded as an issue of `parts`, or of the whole group if `parts` is None.
        """
        try:
            answer = await question
            self._silent_since.pop((broker, parts is None), None)
            self._unknown.pop(f"offsets from broker {broker}", None)
            return answer
        except (NotSupported, RequestError) as error:
            self._unknown[f"offsets from broker {broker}"] = str(error)
            return None
        except AdapterError as error:
            if self._may_be_busy(look, broker, is_coordinator=parts is None):
                return None
            since = next((one.since for one in look.snapshot.brokers if one.id == broker), None)
            of: Sequence[TopicPartition | None] = parts or [None]
            look.troubles += [BrokerTrouble(broker, str(error), since, part) for part in of]
            return None

    def _may_be_busy(self, look: _Look, broker: int | None, *, is_coordinator: bool) -> bool:
        """Note that a broker did not respond, and return whether it is too early to count that as a failure.

        One missed response is not enough.
        """
        now = time.time()
        is_young = now - self._silent_since.setdefault((broker, is_coordinator), now) < SILENT_S
        look.is_awaited |= is_young
        return is_young

    def _made_parts(self, look: _Look, told: GroupTold, keys: set[TopicPartition]) -> Steps[list[PartFacts]]:
        """Build the facts of these partitions incrementally, sorted by topic and index."""
        parts, pace = [], StepPace()
        for key in sorted(keys):
            parts.append(self._part(look, told, key))
            if pace.is_over():
                yield
                pace.restart()
        return parts

    def _part(self, look: _Look, told: GroupTold, key: TopicPartition) -> PartFacts:
        """Build one partition's facts from the current poll and its history."""
        committed, history = (told.offsets or {}).get(key), self._parts[key]
        start, end, stable = look.bounds.get(key, (None, None, None))
        return PartFacts(
            *key,
            None if committed is None else committed.offset,
            start,
            end,
            stable,
            look.owners.get(key),
            moves=tuple(history.moves),
            seen_from=history.seen_from,
            ends=tuple(history.ends),
            watched_s=look.now - max(self._began_at, history.watched_from),
        )


# Conversion of commit log entries to the types that polling produces
def past_moves(commits: Commits) -> Iterator[OffsetMove]:
    """Convert logged commits to `OffsetMove` values, oldest first, skipping deletions."""
    return (OffsetMove(one.at_ms / 1000, one.offset) for one in commits if one.offset is not None)


def past_rosters(past: GroupPast) -> list[Roster]:
    """Return a roster for each generation whose members are known."""
    return [
        Roster(one.at_ms / 1000, names(one.members)) for one in past.generations if one.members is not None
    ]


def past_sessions(past: GroupPast) -> dict[str, float]:
    """Return each past member's session timeout in seconds, by member ID."""
    return {
        member.id: member.session_s
        for one in past.generations
        for member in one.members or ()
        if member.session_s is not None
    }


# Unavailable brokers that a group needs, according to the cluster metadata
def leaderless(snapshot: ClusterSnapshot, keys: Collection[TopicPartition]) -> Iterator[BrokerTrouble]:
    """Yield an issue for each of these partitions that has no leader, naming its unavailable replica."""
    for name, some in groupby(sorted(keys), itemgetter(0)):
        topic = snapshot.topics.get(name)
        if topic is None:
            continue
        leaders = column(topic.table, Column.LEADER)
        for _, index in some:
            if index < len(leaders) and leaders[index] < 0:
                yield _without_leader(snapshot, topic, index)


def _without_leader(snapshot: ClusterSnapshot, topic: Topic, index: int) -> BrokerTrouble:
    """Build the issue for a leaderless partition, blaming the replica that went down last, if any."""
    key = topic.name, index
    replicas = partition_at(topic.table, index).replicas
    missing = [
        broker for broker in snapshot.brokers if broker.id in replicas and broker.state is not BrokerState.UP
    ]
    if not missing:
        return BrokerTrouble(None, "no replica is eligible to be leader", None, key)
    latest = max(missing, key=lambda broker: broker.since or 0)
    return BrokerTrouble(latest.id, "it hosts the partition and is unavailable", latest.since, key)


def coordinator_trouble(
    snapshot: ClusterSnapshot, group: str, faults: Sequence[Fault]
) -> BrokerTrouble | None:
    """Return the coordinator failure that explains why no broker lists the group, or None if there is none.

    Either its partition of `__consumer_offsets` has no leader, or that leader does not respond.
    """
    topic = snapshot.topics.get(OFFSETS)
    if topic is None or not topic.partition_count:
        return None
    index = partition_of(group, topic.partition_count)
    leader = column(topic.table, Column.LEADER)[index]
    if leader < 0:
        return _without_leader(snapshot, topic, index)
    reason = next((fault.reason for fault in faults if fault.where == f"broker {leader}"), None)
    since = next((broker.since for broker in snapshot.brokers if broker.id == leader), None)
    return None if reason is None else BrokerTrouble(leader, reason, since)
