"""Describes the topics that dead letters are sent back to, and chooses each record's partition."""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field, replace
from itertools import islice
from typing import Final

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.target_configs import known_configs, read_target_configs
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.dlq.dead_letter import times_sent_back
from ktui.adapters.dlq.topic_log import TopicLog
from ktui.adapters.records.partitioning.learner import (
    PartitionerFit,
    PartitionerLearner,
    PartitionGrowthDetector,
)
from ktui.adapters.records.partitioning.partitioners import DEFAULT_PARTITIONER, partition_for_key
from ktui.adapters.records.record import Record
from ktui.adapters.records.writing.timestamp_limits import TimestampLimits
from ktui.frozen import frozen

_SAMPLE_SIZE: Final = 32
_DEEP_SAMPLE_SIZE: Final = 1_000
"""The offsets per partition that are read if a partitioner would be guessed. A few hot keys can fill a small sample."""
_DEEP_SAMPLE_PARTITIONS: Final = 64


@frozen
class TargetTopic:
    """A topic that dead letters are sent to, with its limits and partitioner at planning time."""

    topic: TopicDescription
    largest_batch: int | None = None
    """The topic's max.message.bytes, or None if its configs could not be read."""
    is_compacted: bool | None = None
    """Whether the topic is compacted, or None if its configs could not be read."""
    partitioner: str | None = None
    """The partitioner that the samples establish, or that the user named; None if it is unknown."""
    is_sampled: bool = True
    """Whether the topic's records could be read. If not, nothing is known about its keys."""
    has_unsampled_keys: bool = True
    """Whether the topic may have keys that `samples` lacks."""
    is_unreadable: bool = False
    """Whether the Read permission is known to be missing."""
    is_unwritable: bool = False
    """Whether the Write permission is known to be missing."""
    guess: str | None = DEFAULT_PARTITIONER
    """The likeliest partitioner where none is established; None if the samples contradict all of them."""
    samples: Mapping[bytes, int] = field(default_factory=dict)
    """The partition of the newest record of each sampled key."""
    grown_from: int | None = None
    """The earlier partition count that explains where the dead letters came from, if there is one."""
    timestamp_limits: TimestampLimits = field(default_factory=TimestampLimits)
    configs: Mapping[str, str] | Unread = field(default_factory=dict)

    @property
    def may_be_compacted(self) -> bool:
        return self.is_compacted is not False

    @property
    def compaction_clause(self) -> str:
        """Return `is compacted`, or `may be compacted` if the cleanup policy is unknown."""
        return "is compacted" if self.is_compacted else "may be compacted"

    def with_samples(self, newest: Sequence[Record]) -> TargetTopic:
        """Return a copy with what the topic's newest records, newest first, reveal about its partitioner."""
        count = len(self.topic.partitions)
        samples = sampled_keys(newest)
        fit = best_fit(samples, count)
        if fit is not None and fit.is_certain:
            return replace(self, partitioner=fit.partitioner, samples=samples)
        # Records that ktui sent back prove nothing, but a resumed run should place keys as the last run did.
        guess = fit and (best_fit(_partitions_by_key(newest) | samples, count) or fit)
        return replace(self, guess=guess and guess.partitioner, samples=samples)

    def growth(self) -> PartitionGrowthDetector | None:
        """Return a search for the topic's earlier partition count, seeded with the samples.

        Returns None if no partitioner is known or guessed.
        """
        name = self.partitioner or self.guess
        if name is None:
            return None
        growth = PartitionGrowthDetector(name, len(self.topic.partitions))
        for key, partition in self.samples.items():
            growth.observe(partition, key)
        return growth

    def has_partition(self, partition: int | None) -> bool:
        return partition is not None and partition < len(self.topic.partitions)

    def partition_for(self, key: bytes | None, came_from: int | None, turn: int) -> int | None:
        """Return the source partition, or the key's partition if there is none or the topic has grown.

        Return None if the key must decide and the samples contradict every partitioner.
        """
        count = len(self.topic.partitions)
        name = self.partitioner or self.guess
        if self.has_partition(came_from) and not self._predates_growth(key, came_from):
            return came_from
        if key is None:
            return turn % count
        if self.partitioner is None and self.grown_from is None and key in self.samples:
            return self.samples[key]
        return None if name is None else partition_for_key(name, key, count)

    def is_guess(self, key: bytes | None, came_from: int | None) -> bool:
        """Return whether `partition_for` relies on a partitioner that is not established."""
        is_by_key = key is not None and not self.has_partition(came_from) and len(self.topic.partitions) > 1
        return is_by_key and self.partitioner is None and key not in self.samples

    def _predates_growth(self, key: bytes | None, source_partition: int | None) -> bool:
        """Return whether the key mapped to its source partition under the topic's earlier partition count."""
        name = self.partitioner or self.guess
        if not key or name is None or self.grown_from is None:
            return False
        return partition_for_key(name, key, self.grown_from) == source_partition


async def inspect_target(admin: BrokerAdmin, topic: TopicDescription) -> TargetTopic:
    """Build a `TargetTopic` from the configs, permissions and newest records that can be read in a short time."""
    configs, newest, permissions = await asyncio.gather(
        read_target_configs(admin, topic.name),
        best_effort(_sample_newest_records(admin, topic)),
        best_effort(admin.authorized_operations(SubjectKind.TOPIC, topic.name)),
    )
    values = known_configs(configs)
    largest = values.get("max.message.bytes", "")
    denied = (
        ()
        if permissions is UNKNOWN or permissions is None
        else {AclOperation.READ, AclOperation.WRITE} - permissions
    )
    target = TargetTopic(
        topic,
        int(largest) if largest.isdecimal() else None,
        topic_settings(values).is_compacted,
        is_sampled=newest is not UNKNOWN,
        is_unreadable=AclOperation.READ in denied,
        is_unwritable=AclOperation.WRITE in denied,
        timestamp_limits=TimestampLimits.from_configs(values),
        configs=configs,
    )
    return target if newest is UNKNOWN else target.with_samples(newest)


async def resample_target(admin: BrokerAdmin, target: TargetTopic) -> TargetTopic:
    """Return the target with a larger sample of its keys. Raises AdapterError."""
    log = TopicLog(admin, target.topic)
    spans = {partition: span for partition, span in (await log.spans()).items() if span}
    sampled = {one: spans[one][-_DEEP_SAMPLE_SIZE:] for one in islice(spans, _DEEP_SAMPLE_PARTITIONS)}
    keys = [record._replace(value=None) async for record in log.records(sampled)]
    if log.faults:
        return target
    return replace(
        target.with_samples(keys[::-1]), has_unsampled_keys=sampled != spans or bool(log.error_messages())
    )


async def _sample_newest_records(admin: BrokerAdmin, topic: TopicDescription) -> Sequence[Record]:
    """Return the topic's newest records, or none if it has only one partition. Raises AdapterError."""
    if len(topic.partitions) == 1:
        return ()
    log = TopicLog(admin, topic)
    newest = await log.newest(_SAMPLE_SIZE)
    if log.faults and not newest:
        raise log.unread_error()
    return newest


def sampled_keys(newest: Iterable[Record]) -> dict[bytes, int]:
    """Return the partition in which the topic's own producers last put each key."""
    return _partitions_by_key(record for record in newest if not times_sent_back(record.headers))


def _partitions_by_key(newest: Iterable[Record]) -> dict[bytes, int]:
    """Return the partition of the newest record for each key, given the records newest first."""
    partitions: dict[bytes, int] = {}
    for record in newest:
        if record.key:
            partitions.setdefault(record.key, record.partition)
    return partitions


def best_fit(samples: Mapping[bytes, int], count: int) -> PartitionerFit | None:
    """Return the partitioner that best explains these keys and their partitions, or None if none does."""
    learner = PartitionerLearner(count)
    for key, partition in samples.items():
        learner.observe(partition, key)
    return learner.best_fit()
