"""Serves a simulated world to the group poller, through stub brokers or directly."""

import time
from array import array
from bisect import bisect_left
from collections.abc import Iterable, Mapping
from functools import cache, partial
from itertools import groupby
from typing import Any

import pytest

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.offsets.wire import EARLIEST
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.groups.history.commit_patterns import CommitPattern, GroupCommitPatterns
from ktui.adapters.groups.history.commits import Commits
from ktui.adapters.groups.history.model import Generation, GroupLog
from ktui.adapters.groups.model import (
    Committed,
    GroupDescription,
    GroupListing,
    GroupType,
    Member,
    PartitionOffset,
)
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.unread import FirstRecord
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.connections.stub import ReceivedRequest
from tests.adapters.groups.coordinators import LIST, NO_TAGS, Coordinator, read
from tests.adapters.groups.requests.assignments import assignment
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.broker_faults import cluster
from tests.support.pager.recording import RecordedCluster
from tests.support.pager.world import BROKERS, EPOCH, HOUR, Group, WatcherRun, World, stand_in
from tests.tui.builders import partition, topic


def metadata(world: World, down: int | None, *, shows_offsets_topic: bool) -> ClusterSnapshot:
    def topic_of(group: Group) -> Any:
        replicas = sorted(BROKERS, key=lambda broker: broker != group.home)
        isr = [each for each in replicas if each != down]
        leader = stand_in(group.home, down)
        rows = [partition(index, replicas, isr, leader=leader) for index in range(group.partitions)]
        return topic(group.name, rows, id=None, settings=TopicSettings(min_isr=2))

    topics = [*world.groups.values(), *[Group("__consumer_offsets", 1, 1, 0, 0)] * shows_offsets_topic]
    return cluster(*map(topic_of, topics), states={down: BrokerState.MISSING} if down else {})


async def read_commit_log(world: World, name: str) -> GroupCommitPatterns:
    """Return when each offset was first committed, as far as the last hour shows."""
    group = world.groups[name]
    now = int(time.monotonic())
    hour = range(now - HOUR, now + 1)

    def pattern(index: int, offset: int) -> CommitPattern:
        first = bisect_left(hour, True, key=lambda at: group.committed(at)[index] == offset)
        return CommitPattern(offset, EPOCH + hour[first], group.commit_s)

    return GroupCommitPatterns(
        {(name, index): pattern(index, each) for index, each in enumerate(group.committed(now))}
    )


def _listing(world: World, broker: int) -> tuple[GroupListing, ...]:
    homes = world.coordinated_by(broker, now := time.monotonic())
    own = (group for group in world.groups.values() if group.home in homes and group.exists(now))
    return tuple(
        GroupListing(each.name, broker, GroupType.CLASSIC, "consumer", each.state(now)) for each in own
    )


def _report(group: Group, homes: set[int]) -> GroupReport:
    name = group.name
    now = time.monotonic()
    if group.home not in homes:
        return GroupReport(None, None, "not the coordinator", has_moved=True)
    if not group.exists(now):
        return GroupReport(GroupDescription(name, "Dead", (), ""), {})
    state = group.state(now)
    member = group.phase(now).member
    assigned = {name: tuple(range(group.partitions))} if state == "Stable" else {}
    members = (Member(member, None, "client", "host", assigned),) if member else ()
    offsets = {(name, index): Committed(offset) for index, offset in enumerate(group.committed(now))}
    return GroupReport(GroupDescription(name, state, members, "range"), offsets)


def _offset(group: Group, timestamp: int) -> int:
    return (group.log_start if timestamp == EARLIEST else group.end)(time.monotonic())


class SimulatedBroker(Coordinator):
    """A stub broker that responds with the world's current state."""

    def __init__(self, world: World, broker: int) -> None:
        super().__init__([])
        self._world = world
        self._id = broker
        self.responses[LIST] = self._list_groups

    def _reply(self, request: ReceivedRequest, **values: object) -> bytes:
        self.received.clear()
        return NO_TAGS + response(request.api_key, request.version, values)

    def _report(self, name: str) -> GroupReport:
        return _report(self._world.groups[name], self._world.coordinated_by(self._id, time.monotonic()))

    def _list_groups(self, request: ReceivedRequest) -> bytes:
        kind = {"protocol_type": "consumer", "group_type": "classic"}
        groups = [
            {"group_id": g.name, "group_state": g.state, **kind} for g in _listing(self._world, self._id)
        ]
        return self._reply(request, groups=groups)

    def _describe(self, request: ReceivedRequest) -> bytes:
        return self._reply(request, groups=list(map(self._description, read(request).groups)))

    def _description(self, name: str) -> Mapping[str, Any]:
        if (seen := self._report(name).seen) is None:
            return {"group_id": name, "error_code": ErrorCode.NOT_COORDINATOR}
        members = [
            {"member_id": each.id, "member_assignment": assignment(*(each.assigned or {}).items())}
            for each in seen.members
        ]
        return {"group_id": name, "group_state": seen.state, "protocol_type": "consumer", "members": members}

    def _offsets(self, name: str) -> Mapping[str, Any]:
        if (offsets := self._report(name).offsets) is None:
            return {"group_id": name, "error_code": ErrorCode.NOT_COORDINATOR}
        rows = [{"partition_index": key[1], "committed_offset": each.offset} for key, each in offsets.items()]
        return {"group_id": name, "topics": [{"name": name, "partitions": rows}]}

    def _ends(self, request: ReceivedRequest) -> bytes:
        def rows(group: Group, parts: Iterable[Any]) -> list[object]:
            return [
                {"partition_index": p.partition_index, "offset": _offset(group, p.timestamp)} for p in parts
            ]

        groups = self._world.groups
        topics = [
            {"name": t.name, "partitions": rows(groups[t.name], t.partitions)} for t in read(request).topics
        ]
        return self._reply(request, topics=topics)

    def _records(self, request: ReceivedRequest) -> bytes:
        def row(group: Group, part: Any) -> object:
            end = group.end(time.monotonic())
            offset = part.fetch_offset
            records = batch([SampleRecord(offset, group.timestamp_ms(offset), None, b"", [])])
            return {
                "partition_index": part.partition,
                "high_watermark": end,
                "last_stable_offset": end,
                "records": records,
            }

        topics = [
            {
                "topic": each.topic,
                "partitions": [row(self._world.groups[each.topic], p) for p in each.partitions],
            }
            for each in read(request).topics
        ]
        return self._reply(request, responses=topics)


class WorldCluster:
    """What the brokers of a world report now. `RecordedCluster` has the same methods."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._metadata = cache(partial(metadata, world))
        self.listing = partial(_listing, world)
        self.commit_log = partial(read_commit_log, world)

    def metadata(self, run: WatcherRun) -> ClusterSnapshot:
        return self._metadata(self._world.down(time.monotonic()), shows_offsets_topic=run.reads_commit_log)

    def report(self, broker: int, name: str) -> GroupReport:
        return _report(self._world.groups[name], self._world.coordinated_by(broker, time.monotonic()))

    def offset(self, key: TopicPartition, timestamp: int) -> int:
        return _offset(self._world.groups[key[0]], timestamp)

    def first_record(self, at: PartitionOffset) -> FirstRecord:
        group = self._world.groups[at.topic]
        return FirstRecord(at.offset, group.timestamp_ms(at.offset), group.end(time.monotonic()))

    def stable_end(self, key: TopicPartition) -> int:
        return self._world.groups[key[0]].end(time.monotonic())

    def offset_at(self, key: TopicPartition, at: float) -> int | None:
        """Return the offset of the first record with a timestamp of `at` or later, if there is one."""
        group = self._world.groups[key[0]]
        written_at = at - EPOCH - group.timestamp_shift_s
        return group.end(written_at) if written_at < time.monotonic() else None

    def retention_s(self, name: str) -> float:
        return self._world.groups[name].retention_s

    def group_log(self, name: str) -> GroupLog:
        """Return the last half hour of `__consumer_offsets`, to the second."""
        group = self._world.groups[name]
        now = int(time.monotonic())
        seconds = range(now - HOUR // 2, now + 1)
        rounds = [(1000 * (EPOCH + next(ats)), offsets) for offsets, ats in groupby(seconds, group.committed)]
        times = array("q", (at_ms for at_ms, _ in rounds))
        commits = {
            (name, index): Commits(times, array("q", (offsets[index] for _, offsets in rounds)))
            for index in range(group.partitions)
        }
        generations = tuple(
            Generation(
                1000 * (EPOCH + next(ats)),
                number,
                (Member(member, None, "client", "host", {}),) if member else (),
            )
            for number, (member, ats) in enumerate(groupby(seconds, lambda at: group.phase(at).member), 1)
        )
        return GroupLog(name, commits, generations, times[0] + 1, 1000 * (EPOCH + now))


def bypass_sockets(source: WorldCluster | RecordedCluster, patch: pytest.MonkeyPatch) -> None:
    """Give the poller the stub brokers' responses without encoding them, which would take most of a long run."""

    async def list_groups(link: int, broker: int) -> object:
        return source.listing(broker)

    async def read_batch(broker: int, kind: object, names: Iterable[str], *, with_members: bool) -> object:
        return {name: source.report(broker, name) for name in names}

    async def list_offsets(pool: object, leader: int, parts: Any, timestamp: int, value: Any) -> object:
        keys = ((name, index) for name in parts for index in parts[name])
        return {key: value(source.offset(key, timestamp), time.monotonic()) for key in keys}

    async def read_records(reader: object, topics: object, leader: int, positions: Any) -> object:
        return {at: source.first_record(at) for at in positions}

    for name, replacement in {
        "poller.GroupPoller._link": lambda poller, broker: broker,
        "poller.list_groups": list_groups,
        "reading._read_batch": read_batch,
        "log_offsets._list_offsets": list_offsets,
        "automatic_records.AutomaticRecords.read": read_records,
    }.items():
        patch.setattr(f"ktui.adapters.groups.{name}", replacement)
