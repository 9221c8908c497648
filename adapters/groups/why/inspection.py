"""Polls one group, once or repeatedly, and combines each result with earlier ones into `GroupFacts`."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from operator import itemgetter
from typing import Final

from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.partitions import Column, column, partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import AdapterError, NotSupportedError, RequestError
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.log_reader import ReadLimits, read_group_log
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.history.offsets_topic import OFFSETS, partition_of
from ktui.adapters.groups.log_offsets import Parts, group_by_leader_async
from ktui.adapters.groups.model import GroupDescription, GroupListing, GroupType, Member
from ktui.adapters.groups.oneshot import GroupReader, missing_group_error
from ktui.adapters.groups.reading import GroupReport, read_groups
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.groups.uncommitted import find_uncommitted, may_hold_records
from ktui.adapters.groups.why.facts import BrokerIssue, GroupFacts, OffsetMove, PartitionFacts, Roster
from ktui.adapters.groups.why.history import GroupPartitionHistory, MemberHistory, member_identities
from ktui.adapters.groups.why.inconclusive import (
    MAX_INSPECTION_S,
    PartitionPosition,
    is_inconclusive,
    pauses_without_cause,
)
from ktui.adapters.groups.why.inspector import PartitionInspector
from ktui.adapters.groups.why.offsets import PartitionBounds, fetch_bounds, fetch_past_ends

UNRESPONSIVE_GRACE_S: Final = 12.0
"""A broker that is unresponsive for less than this time may only be busy or restarting."""
PERIOD_S: Final = 1.0
"""The interval between polls."""
MAX_POLL_GAP_S: Final = 20.0
"""The gap between polls after which the commit log is read again. Otherwise missed commits would appear new."""
_MEMBERS: Final = "members"
_OFFSETS: Final = "offsets"
_HISTORY: Final = "group history"
_HISTORY_LIMITS: Final = ReadLimits(most_bytes=16 << 20, most_s=3.0)


@dataclass
class _PollState:
    """The data collected so far during one poll."""

    now: float
    snapshot: ClusterSnapshot
    owners: Mapping[TopicPartition, Member] = field(default_factory=dict)
    bounds: dict[TopicPartition, PartitionBounds] = field(default_factory=dict)
    issues: list[BrokerIssue] = field(default_factory=list)
    is_awaited: bool = False


class GroupInspection:
    """An ongoing inspection that collects facts about one group. `snapshot` returns the latest cluster metadata."""

    def __init__(
        self, pool: BrokerPool, snapshot: Callable[[], ClusterSnapshot], group: str, *, timeout_s: float
    ) -> None:
        self.group = group
        self._pool = pool
        self._client = KafkaClient(pool, timeout_s=timeout_s)
        self._snapshot = snapshot
        self._timeout_s = timeout_s
        self._listed: GroupListing | None = None
        self._began_at = self._polled_at = time.time()
        self._has_polled = False
        self._commits_from = self._began_at
        """The time from which all commits are known."""
        self._parts: dict[TopicPartition, GroupPartitionHistory] = {}
        self._open_pauses: set[PartitionPosition] = set()
        self._members = MemberHistory()
        self._unknown: dict[str, FailureReason] = {}
        self._unresponsive_since: dict[tuple[int | None, bool], float] = {}
        """The time when each broker stopped responding, keyed by its ID and whether it was queried as the
        coordinator.
        """
        self._inspector = PartitionInspector(pool, timeout_s=timeout_s)

    async def poll(self) -> GroupFacts:
        """Poll the group and return its facts. Raises AdapterError if it does not exist or no broker lists it."""
        state = _PollState(time.time(), self._snapshot())
        is_first = not self._has_polled
        self._has_polled = True
        if self._listed is None or state.now - self._polled_at > MAX_POLL_GAP_S:
            self._listed = await self._find_group(state)
            if self._listed is not None:
                await self._load_history(await self._query_coordinator(state, self._listed))
                state.now = time.time()
                # On a slow cluster, those reads would use up the time that a stall needs to show.
                if is_first:
                    self._began_at = state.now
        report = None if self._listed is None else await self._query_coordinator(state, self._listed)
        group = self._listed
        if group is None or report is None:
            return GroupFacts(
                self.group,
                state.now,
                watched_s=state.now - self._began_at,
                broker_issues=tuple(state.issues),
                is_awaited=state.is_awaited,
            )
        keys = await run_steps(self._store_report(state, report))
        _, unclaimed = await gather_pair(
            self._query_leaders(state, keys), self._find_unclaimed(state, report)
        )
        await self._recheck_lost_offsets(state, group, report)
        parts: Sequence[PartitionFacts] = await run_steps(
            self._build_all_partition_facts(state, report, keys)
        )
        parts, unknown = await self._inspector.inspect(state.snapshot, parts, self._members.changed_at)
        for part in parts:
            if part.is_read_up:
                self._parts[part.key].read_up_to = part.end or 0
        description = report.seen
        self._polled_at = time.time()
        return GroupFacts(
            self.group,
            state.now,
            watched_s=state.now - self._began_at,
            knows_past=_HISTORY not in self._unknown,
            state=None if description is None else description.state,
            moving_since=self._members.moving_since,
            commits_without_members=group.type is GroupType.CLASSIC and not group.protocol,
            members=() if description is None else description.members,
            rosters=tuple(self._members.rosters),
            partitions=tuple(parts),
            broker_issues=tuple(state.issues),
            is_awaited=state.is_awaited,
            unknown={**self._unknown, **unknown},
            is_partial=report.is_partial,
            is_share_group=group.type is GroupType.SHARE,
            missing_sources=_missing_sources(state.snapshot, description),
            unclaimed=unclaimed,
        )

    async def until_settled(
        self, longest_s: float = MAX_INSPECTION_S, *, waits: Callable[[], None] = lambda: None
    ) -> GroupFacts:
        """Poll every second until the diagnosis is conclusive or `longest_s` has passed, and return the facts.

        `waits` is called once if more than one poll is needed. Raises AdapterError.
        """
        facts = await self.poll()
        if self._needs_more_polls(facts) and longest_s:
            waits()
        while self._needs_more_polls(facts) and facts.watched_s < longest_s:
            await asyncio.sleep(PERIOD_S)
            facts = await self.poll()
        return facts

    def _needs_more_polls(self, facts: GroupFacts) -> bool:
        """Return whether the diagnosis is inconclusive, or a pause for which it once had no cause continues.

        A later finding does not end that wait: a consumer looks stuck for a moment when it turns to the next partition.
        """
        if is_inconclusive(facts):
            return True
        self._open_pauses &= {(part.key, part.committed) for part in facts.partitions}
        self._open_pauses |= pauses_without_cause(facts)
        return bool(self._open_pauses) and facts.watched_s < MAX_INSPECTION_S

    # The coordinator

    async def _find_group(self, state: _PollState) -> GroupListing | None:
        """Return the group's listing, or None if its coordinator has failed. Raises RequestError if it does not
        exist.
        """
        reader = GroupReader(self._pool, state.snapshot, timeout_s=self._timeout_s)
        listed = await reader.search([self.group])
        found = listed.groups.get(self.group)
        if found is None:
            issue = coordinator_issue(state.snapshot, self.group, reader.faults)
            if issue is None:
                raise missing_group_error(self.group, listed)
            if issue.part is not None or not self._may_be_busy(state, issue.broker, is_coordinator=True):
                state.issues.append(issue)
        return found

    async def _load_history(self, report: GroupReport | None) -> None:
        """Load the commits and members from before the first poll. If they cannot be read, only polls provide
        history.

        `report` holds the offsets from before the log was read. Those that are not in the log are older than
        it.
        """
        past = await read_group_log(self._pool, self.group, limits=_HISTORY_LIMITS)
        if past.whole_from is None:
            self._unknown[_HISTORY] = FailureReason(
                past.reason or "no history could be read", past.failure_kind
            )
            return
        self._unknown.pop(_HISTORY, None)
        self._commits_from = past.whole_from / 1000
        self._members.take_past(past_rosters(past), past_sessions(past))
        await run_steps(self._store_past_commits(past, {} if report is None else report.offsets or {}))

    def _store_past_commits(self, past: GroupLog, offsets: CommittedOffsets) -> Steps[None]:
        """Rebuild each partition's commit history from the commit log and the current offsets."""
        pace = StepTimer()
        for key in past.commits.keys() | offsets.keys():
            before = self._parts.get(key)
            history = self._parts[key] = GroupPartitionHistory(
                self._commits_from, self._members.interruptions
            )
            if key in past.commits:
                history.take_past(commits_as_moves(past.commits[key]))
            else:
                history.take_committed(self._commits_from, offsets[key].offset)
            if before is not None:
                history.watched_from = (
                    before.watched_from if before.committed == history.committed else time.time()
                )
            if pace.is_over():
                yield
                pace.restart()

    async def _query_coordinator(self, state: _PollState, group: GroupListing) -> GroupReport | None:
        """Return the coordinator's report on the group, or None if the request fails.

        If it fails or the group has moved, the next poll looks up the coordinator again.
        """
        link = self._client.link(ApiKey.DESCRIBE_GROUPS, group.coordinator)
        reports = await self._try_request(
            state, group.coordinator, read_groups(link, [group], state.snapshot.topics)
        )
        report = None if reports is None else reports.get(group.name)
        state.is_awaited |= report is not None and report.is_loading
        if report is None or report.has_moved:
            self._listed = None
            state.is_awaited |= report is not None  # The next poll queries the new coordinator.
        elif report.seen is not None:
            return replace(report, seen=self._members.with_sessions(report.seen))
        return report

    def _store_report(self, state: _PollState, report: GroupReport) -> Steps[set[TopicPartition]]:
        """Add the coordinator's report to the history, and return the partitions that are committed or assigned."""
        for what in (_MEMBERS, _OFFSETS):
            self._unknown.pop(what, None)
        if report.reason is not None:
            self._unknown[_OFFSETS if report.is_partial else _MEMBERS] = FailureReason(
                report.reason, report.failure_kind
            )
        keys = set(report.offsets or ())
        if report.seen is not None:
            self._members.take(state.now, report.seen)
            state.owners = report.seen.owners()
            keys |= state.owners.keys()
        if report.seen is not None and report.offsets is not None:
            for gone in self._parts.keys() - keys:
                del self._parts[gone]
        pace = StepTimer()
        for key in keys:
            committed = (report.offsets or {}).get(key)
            seen_from = self._commits_from if committed is None else state.now
            history = self._parts.setdefault(
                key, GroupPartitionHistory(seen_from, self._members.interruptions)
            )
            history.take_committed(state.now, None if committed is None else committed.offset)
            if pace.is_over():
                yield
                pace.restart()
        return keys

    async def _recheck_lost_offsets(
        self, state: _PollState, group: GroupListing, report: GroupReport
    ) -> None:
        """Fetch the committed offsets again if they appear to be before the log start, to rule out a false loss.

        A client that deletes what it has read, as Kafka Streams does, commits first and so only appears to lose
        records.
        """
        offsets = report.offsets or {}
        overtaken = [
            key for key, bound in state.bounds.items() if key in offsets and offsets[key].offset < bound.start
        ]
        new_report = await self._query_coordinator(state, group) if overtaken else None
        newer = {} if new_report is None else new_report.offsets or {}
        for key in overtaken:
            if key in newer and newer[key].offset >= state.bounds[key].start:
                state.bounds[key] = state.bounds[key]._replace(start=offsets[key].offset)

    # The leaders

    async def _query_leaders(self, state: _PollState, keys: set[TopicPartition]) -> None:
        """Fetch the partitions' offsets from all their leaders, and record the partitions that have no leader."""
        leaders = await group_by_leader_async(state.snapshot.topics, keys)
        await asyncio.gather(*(self._query_leader(state, leader, parts) for leader, parts in leaders.items()))
        state.issues += leaderless_issues(state.snapshot, keys)

    async def _find_unclaimed(self, state: _PollState, report: GroupReport) -> tuple[TopicPartition, ...]:
        """Return the partitions that have neither an offset nor a member, and may hold records.

        The group may not need them, so a leader that fails here is no cause of its lag.
        """
        topics = state.snapshot.topics
        keys = [key for key in await run_steps(find_uncommitted(report, topics)) if key not in state.owners]
        if not keys:
            return ()
        leaders = LeaderMap(filter(None, map(topics.get, {name for name, _ in keys})))
        ranges = known_values(await self._client.offset_ranges(keys, leaders))
        return tuple(
            key for key in keys if key not in ranges or may_hold_records(ranges[key].first, ranges[key].end)
        )

    async def _query_leader(self, state: _PollState, leader: int, parts: Parts) -> None:
        """Fetch the start, end and last stable offsets from one leader, and the past end offsets of new partitions."""
        link = self._client.link(ApiKey.LIST_OFFSETS, leader)
        keys = [(topic, index) for topic, indexes in parts.items() for index in indexes]
        offsets = await self._try_request(state, leader, fetch_bounds(link, parts), keys)
        if offsets is None:
            return
        state.bounds |= offsets
        now = time.time()
        new = await run_steps(self._store_end_offsets(now, offsets))
        if new:
            new_parts = {topic: [i for i in indexes if (topic, i) in new] for topic, indexes in parts.items()}
            before = await self._try_request(
                state, leader, fetch_past_ends(link, new_parts, now, offsets), keys
            )
            for key, moves in (before or {}).items():
                self._parts[key].take_past_ends(moves)

    def _store_end_offsets(
        self, now: float, offsets: Mapping[TopicPartition, PartitionBounds]
    ) -> Steps[set[TopicPartition]]:
        """Add the end offsets to the history, and return the partitions that had none before."""
        new = set()
        pace = StepTimer()
        for key, bound in offsets.items():
            history = self._parts[key]
            if not history.ends:
                new.add(key)
            history.take_end(OffsetMove(now, bound.end))
            history.take_start(bound.start)
            if pace.is_over():
                yield
                pace.restart()
        return new

    async def _try_request[T](
        self, state: _PollState, broker: int, request: Awaitable[T], parts: list[TopicPartition] | None = None
    ) -> T | None:
        """Await a request and return its result, or record the failure and return None.

        A lasting lack of response is recorded as an issue of `parts`, or of the whole group if `parts` is None.
        """
        try:
            result = await request
            self._unresponsive_since.pop((broker, parts is None), None)
            self._unknown.pop(f"offsets from broker {broker}", None)
            return result
        except (NotSupportedError, RequestError) as error:
            self._unknown[f"offsets from broker {broker}"] = FailureReason.from_error(error)
            return None
        except AdapterError as error:
            if self._may_be_busy(state, broker, is_coordinator=parts is None):
                return None
            since = next(
                (candidate.since for candidate in state.snapshot.brokers if candidate.id == broker), None
            )
            affected: Sequence[TopicPartition | None] = parts or [None]
            state.issues += [BrokerIssue(broker, str(error), since, part) for part in affected]
            return None

    def _may_be_busy(self, state: _PollState, broker: int | None, *, is_coordinator: bool) -> bool:
        """Note that a broker did not respond, and return whether it is too early to count that as a failure.

        One missed response is not enough.
        """
        now = time.time()
        is_recent = (
            now - self._unresponsive_since.setdefault((broker, is_coordinator), now) < UNRESPONSIVE_GRACE_S
        )
        state.is_awaited |= is_recent
        return is_recent

    def _build_all_partition_facts(
        self, state: _PollState, report: GroupReport, keys: set[TopicPartition]
    ) -> Steps[list[PartitionFacts]]:
        """Build the facts of these partitions incrementally, sorted by topic and index."""
        parts = []
        pace = StepTimer()
        for key in sorted(keys):
            parts.append(self._build_partition_facts(state, report, key))
            if pace.is_over():
                yield
                pace.restart()
        return parts

    def _build_partition_facts(
        self, state: _PollState, report: GroupReport, key: TopicPartition
    ) -> PartitionFacts:
        """Build one partition's facts from the current poll and its history."""
        committed = (report.offsets or {}).get(key)
        history = self._parts[key]
        start, end, stable = state.bounds.get(key, (None, None, None))
        part = PartitionFacts(
            *key,
            None if committed is None else committed.offset,
            start,
            end,
            stable,
            state.owners.get(key),
            watched_s=state.now - max(self._began_at, history.watched_from),
            reported_lag=None if committed is None else committed.reported_lag,
        )
        return history.add_to(part, state.now)


def _missing_sources(snapshot: ClusterSnapshot, group: GroupDescription | None) -> tuple[str, ...]:
    """Return the source topics of a streams group that do not exist.

    No ACL can hide them, because a coordinator describes the group only to a principal who may describe them all.
    Any other state than these two shows that the coordinator knows the topics, and that the snapshot is behind.
    """
    if group is None or group.topology is None or group.state not in ("NotReady", "Empty"):
        return ()
    sources = group.topology.sources if snapshot.is_loaded else ()
    return tuple(name for name in sources if snapshot.topics.get(name) is None)


# Conversion of commit log entries to the types that polling produces
def commits_as_moves(commits: Commits) -> Iterator[OffsetMove]:
    """Convert logged commits to `OffsetMove` values, oldest first, skipping deletions."""
    return (OffsetMove(commit.at_ms / 1000, commit.offset) for commit in commits if commit.offset is not None)


def past_rosters(past: GroupLog) -> list[Roster]:
    """Return a roster for each generation whose members are known."""
    return [
        Roster(generation.at_ms / 1000, member_identities(generation.members))
        for generation in past.generations
        if generation.members is not None
    ]


def past_sessions(past: GroupLog) -> dict[str, float]:
    """Return each past member's session timeout in seconds, by member ID."""
    return {
        member.id: member.session_s
        for generation in past.generations
        for member in generation.members or ()
        if member.session_s is not None
    }


# Unavailable brokers that a group needs, according to the cluster metadata
def leaderless_issues(snapshot: ClusterSnapshot, keys: Collection[TopicPartition]) -> Iterator[BrokerIssue]:
    """Yield an issue for each of these partitions that has no leader, naming its unavailable replica."""
    for name, topic_keys in groupby(sorted(keys), itemgetter(0)):
        topic = snapshot.topics.get(name)
        if topic is None:
            continue
        leaders = column(topic.table, Column.LEADER)
        for _, index in topic_keys:
            if index < len(leaders) and leaders[index] < 0:
                yield _leaderless_issue(snapshot, topic, index)


def _leaderless_issue(snapshot: ClusterSnapshot, topic: Topic, index: int) -> BrokerIssue:
    """Build the issue for a leaderless partition, blaming the replica that went down last, if any."""
    key = topic.name, index
    replicas = partition_at(topic.table, index).replicas
    missing = [
        broker for broker in snapshot.brokers if broker.id in replicas and broker.state is not BrokerState.UP
    ]
    if not missing:
        return BrokerIssue(None, "no replica is eligible to be leader", None, key)
    latest = max(missing, key=lambda broker: broker.since or 0)
    return BrokerIssue(latest.id, "it hosts the partition and is unavailable", latest.since, key)


def coordinator_issue(
    snapshot: ClusterSnapshot, group: str, faults: Sequence[ReadFailure]
) -> BrokerIssue | None:
    """Return the coordinator failure that explains why no broker lists the group, or None if there is none.

    Either its partition of `__consumer_offsets` has no leader, or that leader does not respond.
    """
    topic = snapshot.topics.get(OFFSETS)
    if topic is None or not topic.partition_count:
        return None
    index = partition_of(group, topic.partition_count)
    leader = column(topic.table, Column.LEADER)[index]
    if leader < 0:
        return _leaderless_issue(snapshot, topic, index)
    reason = next((fault.reason for fault in faults if fault.broker == leader), None)
    since = next((broker.since for broker in snapshot.brokers if broker.id == leader), None)
    return None if reason is None else BrokerIssue(leader, reason, since)
