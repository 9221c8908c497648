"""Inspects the partitions with the most lag: their next record, open transaction, retention and size."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from operator import attrgetter
from typing import Any, Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.requests.describe_producers import describe_producers
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.topic_configs import describe_topic_configs
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.groups.why.facts import OpenTransaction, PartitionFacts
from ktui.adapters.groups.why.unread_records import NextRecordResult, read_next, read_next_since
from ktui.adapters.transactions.diagnosis import PartitionProducer, diagnose
from ktui.adapters.transactions.verdict import TransactionStatus

MAX_INSPECTED_PARTITIONS: Final = 20
"""The maximum number of partitions that are inspected in detail."""
REFRESH_INTERVAL_S: Final = 10.0
"""The interval between reads of the next record in a partition where the group makes progress."""
_VERDICT_TTL_S: Final = 5.0
"""The time for which the verdict on an open transaction is reused."""
_RETENTION_TTL_S: Final = 60.0
_POSITION_LOOKUP_S: Final = 10.0
"""The time after a rebalance in which a member may still look up its starting offset."""
_EXTERNAL_OFFSETS_S: Final = 300.0
"""A group that commits nothing on a topic for this long stores its offsets elsewhere, since
`max.poll.interval.ms` removes a stuck member.
"""
_OPEN: Final = frozenset({TransactionStatus.LIVE, TransactionStatus.COMPLETING})
_AGE: Final = "retention.ms"
_SIZE: Final = "retention.bytes"
_SEGMENT: Final = "segment.bytes"
_POLICY: Final = "cleanup.policy"


class _ReadPosition(NamedTuple):
    """A group's position in a partition, with the last stable offset at that time."""

    committed: int
    stable: int


class _BlockingTransaction(NamedTuple):
    """A cached lookup of the open transaction that holds a partition at a given last stable offset."""

    stable: int
    seen_at: float
    transaction: OpenTransaction | None
    checked_at: float
    """The time of the verdict, which can change while the last stable offset stays the same."""


class PartitionInspector:
    """An inspector of a group's most lagging partitions that requests only what changed since the last poll."""

    def __init__(self, pool: BrokerPool, *, timeout_s: float) -> None:
        self._client = KafkaClient(pool, timeout_s=timeout_s)
        self._committed: dict[TopicPartition, int | None] = {}
        self._next: dict[TopicPartition, tuple[_ReadPosition, NextRecordResult]] = {}
        self._read_at: dict[TopicPartition, float] = {}
        self._transactions: dict[TopicPartition, _BlockingTransaction] = {}
        self._retention: dict[str, RetentionLimits] = {}
        self._retention_read_at = -_RETENTION_TTL_S
        self._retention_topics: set[str] = set()
        """The topics whose retention was last requested."""
        self._retention_errors: dict[str, FailureReason] = {}
        """The reasons why the retention of some topics is unknown."""
        self._sizes: dict[TopicPartition, tuple[float, int | None]] = {}
        self._started_at: float | None = None
        self._never_committed: set[str] = set()
        """The topics whose offsets the group does not store in Kafka."""
        self._first_since_start: dict[TopicPartition, tuple[float, NextRecordResult]] = {}

    async def inspect(
        self, snapshot: ClusterSnapshot, parts: Sequence[PartitionFacts], held_from: float | None
    ) -> tuple[list[PartitionFacts], Mapping[str, FailureReason]]:
        """Return the partitions with details added to the most lagging ones, and the reasons for any failed reads.

        `held_from` is the time since which the assignments have been unchanged.
        """
        self._prune_caches({part.key for part in parts})
        lagging = await run_steps(_lagging_partitions(parts))
        chosen = lagging[:MAX_INSPECTED_PARTITIONS]
        unknown: dict[str, FailureReason] = {}
        skipped = sum(part.lag > 0 for part in lagging[MAX_INSPECTED_PARTITIONS:])
        if skipped:
            unknown["records"] = FailureReason(
                f"{skipped} more lagging {'partition was' if skipped == 1 else 'partitions were'} not inspected"
            )
        self._started_at = None if held_from is None else held_from + _POSITION_LOOKUP_S
        is_settled = time.time() - (held_from or 0) > _EXTERNAL_OFFSETS_S
        committed = {part.topic for part in parts if part.committed is not None}
        self._never_committed = {part.topic for part in chosen} - committed if is_settled else set()
        await self._read_retention(snapshot, {part.topic for part in chosen}, unknown)
        found = await asyncio.gather(*(self._inspect_partition(snapshot, part, unknown) for part in chosen))
        by_key = {part.key: part for part in found}
        return [by_key.get(part.key, part) for part in parts], unknown

    def _prune_caches(self, keys: set[TopicPartition]) -> None:
        """Drop the cached data of all partitions except `keys`, since topics come and go during monitoring."""
        caches: tuple[dict[TopicPartition, Any], ...] = (
            self._committed, self._next, self._read_at, self._transactions, self._sizes, self._first_since_start
        )  # fmt: skip
        for cache in caches:
            for key in cache.keys() - keys:
                del cache[key]

    async def _inspect_partition(
        self, snapshot: ClusterSnapshot, part: PartitionFacts, unknown: dict[str, FailureReason]
    ) -> PartitionFacts:
        """Add the next record, retention and blocking transaction to a partition's facts. Errors go to `unknown`."""
        retention_s = self._retention.get(part.topic, RetentionLimits()).for_s
        known = self._next.get(part.key)
        before = self._committed.get(part.key)
        self._committed[part.key] = part.committed
        is_fresh = time.monotonic() - self._read_at.get(part.key, -REFRESH_INTERVAL_S) < REFRESH_INTERVAL_S
        if known is not None and before != part.committed and is_fresh:
            found = known[1]  # The group is progressing, so a recent result is good enough.
            return replace(part, unread=found.record, busy_key=found.busy_key, retention_s=retention_s)
        topic = snapshot.topics.get(part.topic)
        if topic is None:
            return part
        leader = column(topic.table, Column.LEADER)[part.index]
        try:
            found = await self._next_record(topic, part)
        except AdapterError as error:
            unknown[f"records of {part.topic}"] = FailureReason.from_error(error)
            return part
        part = replace(part, unread=found.record, busy_key=found.busy_key, retention_s=retention_s)
        if found.unknown is not None:
            unknown[f"records of {part.topic}"] = FailureReason(found.unknown)
            return part
        if part.committed is None and found.record is not None:
            return await self._with_assumed_start(topic, part, unknown)
        if found.record is not None or part.stable is None or part.end is None:
            return await self._with_fullness(leader, part, unknown)
        if part.stable == part.end:
            return replace(part, is_read_up=True)
        try:
            blocker = await self._blocking_transaction(snapshot, leader, part)
            held_s = time.monotonic() - blocker.seen_at
            transaction = blocker.transaction
            if transaction is not None:
                # A record's timestamp is set by its producer: one that is missing or in the future must not hide it.
                first_seen = time.time() - held_s
                transaction = transaction._replace(since=min(transaction.since or first_seen, first_seen))
            return replace(part, transaction=transaction, held_s=held_s)
        except AdapterError as error:
            unknown[f"open transaction on {part.topic}-{part.index}"] = FailureReason.from_error(error)
            return part

    async def _with_assumed_start(
        self, topic: Topic, part: PartitionFacts, unknown: dict[str, FailureReason]
    ) -> PartitionFacts:
        """Add the first record that a member without commits must receive, whatever `auto.offset.reset` says.

        That is the first record written after the member started.
        """
        first = part.unread
        since = self._started_at
        assert first is not None
        without_record = replace(part, unread=None, busy_key=None)
        if since is None or part.topic in self._never_committed:
            return without_record
        if first.at is not None and first.at >= since:
            return replace(part, begins_at=first.offset)
        known = self._first_since_start.get(part.key)
        if known is None or known[0] != since:
            try:
                known = (
                    since,
                    await read_next_since(self._reader(topic, read_committed=True), part.index, since),
                )
            except AdapterError as error:
                unknown[f"records of {part.topic}"] = FailureReason.from_error(error)
                return without_record
        record = known[1].record
        if record is None:
            return without_record
        self._first_since_start[part.key] = known
        return replace(without_record, unread=record, begins_at=record.offset, may_have_begun_before=True)

    def _reader(self, topic: Topic, *, read_committed: bool) -> PartitionReader:
        return PartitionReader(self._client, topic, read_committed=read_committed)

    async def _next_record(self, topic: Topic, part: PartitionFacts) -> NextRecordResult:
        """Return the next record that the group will consume, from the cache if its position is unchanged."""
        assert part.stable is not None
        position = _ReadPosition(max(part.position or 0, part.start or 0), part.stable)
        known = self._next.get(part.key)
        if known is not None and (known[0] == position or (known[0][0] == position[0] and known[1].record)):
            return known[1]
        reader = self._reader(topic, read_committed=position.committed <= position.stable)
        found = await read_next(reader, part.index, position.committed)
        self._next[part.key] = (position, found)
        self._read_at[part.key] = time.monotonic()
        return found

    async def _blocking_transaction(
        self, snapshot: ClusterSnapshot, leader: int, part: PartitionFacts
    ) -> _BlockingTransaction:
        """Return the open transaction that blocks the partition, reusing a recent lookup if possible."""
        assert part.stable is not None
        known = self._transactions.get(part.key)
        if known is not None and known.stable != part.stable:
            known = None
        if known is not None and time.monotonic() - known.checked_at < _VERDICT_TTL_S:
            return known
        up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
        links = {broker: self._client.link(ApiKey.LIST_TRANSACTIONS, broker) for broker in up}
        link = self._client.link(ApiKey.DESCRIBE_PRODUCERS, leader)
        found = await find_oldest_open_transaction(link, links, part.topic, part.index)
        now = time.monotonic()
        self._transactions[part.key] = _BlockingTransaction(
            part.stable, now if known is None else known.seen_at, found, now
        )
        return self._transactions[part.key]

    async def _read_retention(
        self, snapshot: ClusterSnapshot, topics: set[str], unknown: dict[str, FailureReason]
    ) -> None:
        """Refresh the topics' cached retention settings if due, and add any errors to `unknown`.

        Known settings are refreshed occasionally, because they can change. Failed reads are retried sooner.
        """
        age_s = time.monotonic() - self._retention_read_at
        broker = next(
            (candidate.id for candidate in snapshot.brokers if candidate.state is BrokerState.UP), None
        )
        is_due = topics - self._retention_topics or age_s >= (
            REFRESH_INTERVAL_S if self._retention_errors else _RETENTION_TTL_S
        )
        if topics and is_due and broker is not None:
            self._retention_read_at = time.monotonic()
            self._retention_topics = topics
            self._retention_errors = {}
            link = self._client.link(ApiKey.DESCRIBE_CONFIGS, broker)
            try:
                response = await fetch_retention_limits(link, sorted(topics))
            except AdapterError as error:
                self._retention_errors["retention"] = FailureReason.from_error(error)
            else:
                self._retention = {
                    topic: found for topic, found in response.items() if isinstance(found, RetentionLimits)
                }
                self._retention_errors = {
                    f"retention of {topic}": FailureReason.from_error(found)
                    for topic, found in response.items()
                    if isinstance(found, RequestError)
                }
        unknown |= self._retention_errors

    async def _with_fullness(
        self, leader: int, part: PartitionFacts, unknown: dict[str, FailureReason]
    ) -> PartitionFacts:
        """Add how close the partition is to its size limit, if the group's position is among the oldest records."""
        max_bytes = self._retention.get(part.topic, RetentionLimits()).most_bytes
        if max_bytes is None or not part.is_among_oldest:
            return part
        requested_at, size = self._sizes.get(part.key, (-REFRESH_INTERVAL_S, None))
        if time.monotonic() - requested_at >= REFRESH_INTERVAL_S:
            link = self._client.link(ApiKey.DESCRIBE_LOG_DIRS, leader)
            try:
                size = await fetch_replica_size(link, *part.key)
            except AdapterError as error:
                unknown[f"size of {part.topic}-{part.index}"] = FailureReason.from_error(error)
            self._sizes[part.key] = time.monotonic(), size
        return part if size is None else replace(part, fullness=size / max_bytes)


def _lagging_partitions(parts: Sequence[PartitionFacts]) -> Steps[list[PartitionFacts]]:
    """Return the partitions that have lag, may have skipped records or await their first commit, largest lag first."""
    found = []
    pace = StepTimer()
    for part in parts:
        if part.lag or part.jump or _awaits_first_commit(part):
            found.append(part)
        if pace.is_over():
            yield
            pace.restart()
    return sorted(found, key=attrgetter("lag"), reverse=True)


def _awaits_first_commit(part: PartitionFacts) -> bool:
    """Return whether the partition is assigned and has records, but no committed offset."""
    return part.committed is None and part.owner is not None and (part.end or 0) > (part.start or 0)


# Open transactions that block a partition's consumers
async def find_oldest_open_transaction(
    leader: Link, coordinators: Mapping[int, Link] | Sequence[Link], topic: str, partition: int
) -> OpenTransaction | None:
    """Return the oldest open transaction of the partition, or None if it has ended. Raises AdapterError.

    `coordinators` are all brokers by ID. Without the IDs, a transaction can never be shown to be hanging.
    """
    producers = (await describe_producers(leader, {topic: [partition]}))[topic, partition]
    if isinstance(producers, RequestError):
        raise producers
    open_producers = [
        (candidate.open_since_offset, candidate)
        for candidate in producers
        if candidate.open_since_offset is not None
    ]
    if not open_producers:
        return None
    offset, producer = min(open_producers)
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


# Retention by age and by partition size
class RetentionLimits(NamedTuple):
    """A topic's retention time and size. Each is None if it does not apply or is unknown."""

    for_s: float | None = None
    most_bytes: int | None = None
    """`retention.bytes` plus one segment, because the excess is deleted only in whole segments."""


async def fetch_retention_limits(
    link: Link, topics: Sequence[str]
) -> dict[str, RetentionLimits | RequestError]:
    """Fetch the retention limits of each topic, or its error. Raises AdapterError."""
    configs = await describe_topic_configs(link, topics, (_AGE, _SIZE, _SEGMENT, _POLICY))
    return {
        topic: values
        if isinstance(values, RequestError)
        else parse_retention_limits({k: entry.value or "" for k, entry in values.items()})
        for topic, values in configs.items()
    }


def parse_retention_limits(settings: Mapping[str, str]) -> RetentionLimits:
    """Return the retention limits for a topic's effective configs."""
    if not topic_settings(settings).has_retention:
        return RetentionLimits()
    age_ms, size, segment = (int(settings.get(key) or -1) for key in (_AGE, _SIZE, _SEGMENT))
    return RetentionLimits(
        age_ms / 1000 if age_ms >= 0 else None, size + max(0, segment) if size >= 0 else None
    )


async def fetch_replica_size(link: Link, topic: str, partition: int) -> int | None:
    """Return the size in bytes of the partition's replica on this broker, or None if it has none. Raises
    AdapterError.
    """
    response = await describe_log_dirs(link, {topic: [partition]})
    return response.replica_bytes.get(topic, {}).get(partition)
