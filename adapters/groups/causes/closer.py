"""The closer questions, for the partitions that a group is furthest behind on."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Any, Final, NamedTuple

from ktui import old_names_of
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.requests.describe_producers import describe_producers
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.topic_configs import describe_topic_configs
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.common.steps import StepPace, Steps, in_steps
from ktui.adapters.groups.causes.facts import OpenTransaction, PartFacts
from ktui.adapters.groups.causes.unread_records import Next, read_next, read_next_since
from ktui.adapters.transactions.diagnosis import PartitionProducer, diagnose
from ktui.adapters.transactions.verdict import TransactionStatus

MOST: Final = 20
"""Partitions that are looked at closer."""
FRESH_S: Final = 10.0
"""How often we read the next record of a partition in which the group makes progress."""
_VERDICT_S: Final = 5.0
"""How long the verdict on an open transaction is reused."""
_KEPT_S: Final = 60.0
_BEGINS_S: Final = 10.0
"""For this long after a rebalance a member may ask where to begin."""
_NEVER_S: Final = 300.0
"""A group that commits nothing for this long keeps its offsets elsewhere: max.poll.interval.ms ends a stuck member."""
_OPEN: Final = frozenset({TransactionStatus.LIVE, TransactionStatus.COMPLETING})
_AGE: Final = "retention.ms"
_SIZE: Final = "retention.bytes"
_SEGMENT: Final = "segment.bytes"
_POLICY: Final = "cleanup.policy"


class _Held(NamedTuple):
    """Where a group stands, and where its partition was stable then."""

    committed: int
    stable: int


class _Holder(NamedTuple):
    """What a partition has waited for since it was stable up to there."""

    stable: int
    seen_at: float
    transaction: OpenTransaction | None
    checked_at: float
    """When the verdict was reached. It can change while the last stable offset stays."""


class PartitionInspector:
    """Asks only for what has changed since the last look."""

    def __init__(self, pool: BrokerPool, *, timeout_s: float) -> None:
        self._client = KafkaClient(pool, timeout_s=timeout_s)
        self._committed: dict[TopicPartition, int | None] = {}
        self._next: dict[TopicPartition, tuple[_Held, Next]] = {}
        self._read_at: dict[TopicPartition, float] = {}
        self._holders: dict[TopicPartition, _Holder] = {}
        self._kept: dict[str, Kept] = {}
        self._kept_at = -_KEPT_S
        self._kept_of: set[str] = set()
        """The topics that were asked about last."""
        self._not_kept: dict[str, str] = {}
        """Why their retention is not known."""
        self._sizes: dict[TopicPartition, tuple[float, int | None]] = {}
        self._begun_at: float | None = None
        self._since: dict[TopicPartition, tuple[float, Next]] = {}

    async def look(
        self, snapshot: ClusterSnapshot, parts: Sequence[PartFacts], held_from: float | None
    ) -> tuple[list[PartFacts], Mapping[str, str]]:
        """The same with what was found; and what could not be read, with the reason.

        `held_from`: since when the members have what they have.
        """
        self._forget_others({part.key for part in parts})
        behind = await in_steps(_behind(parts))
        chosen = behind[:MOST]
        unknown: dict[str, str] = {}
        left = sum(part.lag > 0 for part in behind[MOST:])
        if left:
            unknown["records"] = (
                f"{left} more lagging {'partition was' if left == 1 else 'partitions were'} not inspected"
            )
        self._begun_at = None if held_from is None else held_from + _BEGINS_S
        if all(part.committed is None for part in parts) and time.time() - (held_from or 0) > _NEVER_S:
            self._begun_at = None
        await self._read_retention(snapshot, {part.topic for part in chosen}, unknown)
        found = await asyncio.gather(*(self._closer(snapshot, part, unknown) for part in chosen))
        by_key = {part.key: part for part in found}
        return [by_key.get(part.key, part) for part in parts], unknown

    def _forget_others(self, keys: set[TopicPartition]) -> None:
        """Topics come and go while a group is watched."""
        notes: tuple[dict[TopicPartition, Any], ...] = (
            self._committed, self._next, self._read_at, self._holders, self._sizes, self._since
        )  # fmt: skip
        for some in notes:
            for key in some.keys() - keys:
                del some[key]

    async def _closer(self, snapshot: ClusterSnapshot, part: PartFacts, unknown: dict[str, str]) -> PartFacts:
        retention_s, known = self._kept.get(part.topic, Kept()).for_s, self._next.get(part.key)
        before, self._committed[part.key] = self._committed.get(part.key), part.committed
        is_fresh = time.monotonic() - self._read_at.get(part.key, -FRESH_S) < FRESH_S
        if known is not None and before != part.committed and is_fresh:
            found = known[1]  # It moves: where it was a moment ago is good enough.
            return replace(part, unread=found.record, busy_key=found.busy_key, retention_s=retention_s)
        topic = snapshot.topics.get(part.topic)
        if topic is None:
            return part
        leader = column(topic.table, Column.LEADER)[part.index]
        try:
            found = await self._next_record(topic, part)
        except AdapterError as error:
            unknown[f"records of {part.topic}"] = str(error)
            return part
        part = replace(part, unread=found.record, busy_key=found.busy_key, retention_s=retention_s)
        if found.unknown is not None:
            unknown[f"records of {part.topic}"] = found.unknown
            return part
        if part.committed is None and found.record is not None:
            return await self._begun(topic, part, unknown)
        if found.record is not None or part.stable is None or part.end is None:
            return await self._with_size(leader, part, unknown)
        if part.stable == part.end:
            return replace(part, is_read_up=True)
        try:
            holder = await self._holder(snapshot, leader, part)
            held_s, transaction = time.monotonic() - holder.seen_at, holder.transaction
            if transaction is not None:
                # A record's timestamp is set by its producer: one that is missing or in the future must not hide it.
                first_seen = time.time() - held_s
                transaction = transaction._replace(since=min(transaction.since or first_seen, first_seen))
            return replace(part, transaction=transaction, held_s=held_s)
        except AdapterError as error:
            unknown[f"open transaction on {part.topic}-{part.index}"] = str(error)
            return part

    async def _begun(self, topic: Topic, part: PartFacts, unknown: dict[str, str]) -> PartFacts:
        """With the first record that its member gets whatever auto.offset.reset says: that came since it began."""
        first, since = part.unread, self._begun_at
        assert first is not None
        nothing = replace(part, unread=None, busy_key=None)
        if since is None:
            return nothing
        if first.at is not None and first.at >= since:
            return replace(part, begins_at=first.offset)
        known = self._since.get(part.key)
        if known is None or known[0] != since:
            try:
                known = (
                    since,
                    await read_next_since(self._reader(topic, read_committed=True), part.index, since),
                )
            except AdapterError as error:
                unknown[f"records of {part.topic}"] = str(error)
                return nothing
        came = known[1].record
        if came is None:
            return nothing
        self._since[part.key] = known
        return replace(nothing, unread=came, begins_at=came.offset, may_have_begun_before=True)

    def _reader(self, topic: Topic, *, read_committed: bool) -> PartitionReader:
        return PartitionReader(self._client, topic, read_committed=read_committed)

    async def _next_record(self, topic: Topic, part: PartFacts) -> Next:
        assert part.stable is not None
        place = _Held(max(part.committed or 0, part.start or 0), part.stable)
        known = self._next.get(part.key)
        if known is not None and (known[0] == place or (known[0][0] == place[0] and known[1].record)):
            return known[1]
        reader = self._reader(topic, read_committed=place.committed <= place.stable)
        found = await read_next(reader, part.index, place.committed)
        self._next[part.key], self._read_at[part.key] = (place, found), time.monotonic()
        return found

    async def _holder(self, snapshot: ClusterSnapshot, leader: int, part: PartFacts) -> _Holder:
        assert part.stable is not None
        known = self._holders.get(part.key)
        if known is not None and known.stable != part.stable:
            known = None
        if known is not None and time.monotonic() - known.checked_at < _VERDICT_S:
            return known
        up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
        links = {broker: self._client.link(ApiKey.LIST_TRANSACTIONS, broker) for broker in up}
        link = self._client.link(ApiKey.DESCRIBE_PRODUCERS, leader)
        found = await holder_of(link, links, part.topic, part.index)
        now = time.monotonic()
        self._holders[part.key] = _Holder(part.stable, now if known is None else known.seen_at, found, now)
        return self._holders[part.key]

    async def _read_retention(
        self, snapshot: ClusterSnapshot, topics: set[str], unknown: dict[str, str]
    ) -> None:
        """What is known is asked for again now and then, as it may be changed; what is not, soon."""
        age_s = time.monotonic() - self._kept_at
        broker = next((one.id for one in snapshot.brokers if one.state is BrokerState.UP), None)
        is_due = topics - self._kept_of or age_s >= (FRESH_S if self._not_kept else _KEPT_S)
        if topics and is_due and broker is not None:
            self._kept_at, self._kept_of, self._not_kept = time.monotonic(), topics, {}
            link = self._client.link(ApiKey.DESCRIBE_CONFIGS, broker)
            try:
                told = await kept_by(link, sorted(topics))
            except AdapterError as error:
                self._not_kept["retention"] = str(error)
            else:
                self._kept = {topic: found for topic, found in told.items() if isinstance(found, Kept)}
                self._not_kept = {
                    f"retention of {topic}": str(found)
                    for topic, found in told.items()
                    if isinstance(found, RequestError)
                }
        unknown |= self._not_kept

    async def _with_size(self, leader: int, part: PartFacts, unknown: dict[str, str]) -> PartFacts:
        """Where the group stands among the oldest records, which go when the partition gets too large."""
        most_bytes = self._kept.get(part.topic, Kept()).most_bytes
        if most_bytes is None or not part.is_among_oldest:
            return part
        asked_at, size = self._sizes.get(part.key, (-FRESH_S, None))
        if time.monotonic() - asked_at >= FRESH_S:
            link = self._client.link(ApiKey.DESCRIBE_LOG_DIRS, leader)
            try:
                size = await size_of(link, *part.key)
            except AdapterError as error:
                unknown[f"size of {part.topic}-{part.index}"] = str(error)
            self._sizes[part.key] = time.monotonic(), size
        return part if size is None else replace(part, fullness=size / most_bytes)


def _behind(parts: Sequence[PartFacts]) -> Steps[list[PartFacts]]:
    """The furthest first."""
    found, pace = [], StepPace()
    for part in parts:
        if part.lag or _is_new(part):
            found.append(part)
        if pace.is_over():
            yield
            pace.restart()
    return sorted(found, key=attrgetter("lag"), reverse=True)


def _is_new(part: PartFacts) -> bool:
    """A member has it, nothing was committed, and there are records."""
    return part.committed is None and part.owner is not None and (part.end or 0) > (part.start or 0)


# Whose open transaction holds up the readers of a partition.
async def holder_of(
    leader: Link, coordinators: Mapping[int, Link] | Sequence[Link], topic: str, partition: int
) -> OpenTransaction | None:
    """Return the oldest open transaction of the partition, or None if it has ended. Raises AdapterError.

    `coordinators` are all brokers by ID. Without the IDs, a transaction can never be shown to be hanging.
    """
    told = (await describe_producers(leader, {topic: [partition]}))[topic, partition]
    if isinstance(told, RequestError):
        raise told
    open_ones = [(one.open_since_offset, one) for one in told if one.open_since_offset is not None]
    if not open_ones:
        return None
    offset, producer = min(open_ones)
    if not isinstance(coordinators, Mapping):
        coordinators = dict(enumerate(coordinators, -len(coordinators)))
    diagnosis = await diagnose(coordinators, [PartitionProducer(topic, partition, producer, leader)])
    verdict = diagnosis.verdicts.get((topic, partition, producer.id))
    if verdict is None:
        return None
    known = diagnosis.transactions.get(producer.id)
    name = None if known is None else known.transactional_id
    if known is not None and verdict.status in _OPEN:
        return OpenTransaction(
            producer.id, offset, known.started_at, name, known.timeout_s, verdict, known.state
        )
    # Any start time and timeout at the coordinator belong to another transaction of this producer.
    last_write = producer.last_write_ms / 1000 if producer.last_write_ms >= 0 else None
    return OpenTransaction(producer.id, offset, last_write, name, verdict=verdict)


# When a topic's oldest records are deleted: by their age, and by the size of their partition.
class Kept(NamedTuple):
    """None: they are not deleted by it, or it is not known."""

    for_s: float | None = None
    most_bytes: int | None = None
    """What is above `retention.bytes` goes when it makes up a whole segment."""


async def kept_by(link: Link, topics: Sequence[str]) -> dict[str, Kept | RequestError]:
    """By topic. AdapterError."""
    told = await describe_topic_configs(link, topics, (_AGE, _SIZE, _SEGMENT, _POLICY))
    return {
        topic: values
        if isinstance(values, RequestError)
        else kept({k: one.value or "" for k, one in values.items()})
        for topic, values in told.items()
    }


def kept(settings: Mapping[str, str]) -> Kept:
    """By the values in force."""
    if "delete" not in settings.get(_POLICY, ""):
        return Kept()
    age_ms, size, segment = (int(settings.get(key) or -1) for key in (_AGE, _SIZE, _SEGMENT))
    return Kept(age_ms / 1000 if age_ms >= 0 else None, size + max(0, segment) if size >= 0 else None)


async def size_of(link: Link, topic: str, partition: int) -> int | None:
    """Bytes of its replica on that broker; None: it has none. AdapterError."""
    told = await describe_log_dirs(link, {topic: [partition]})
    return told.replica_bytes.get(topic, {}).get(partition)


__getattr__ = old_names_of(__name__)
