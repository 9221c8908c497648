"""The rules for compacted topics that do not shrink."""

from collections.abc import Container, Iterator
from typing import Final

from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.topics.review.facts import LARGE_TOPIC_BYTES, ClusterFacts, TopicFacts
from ktui.adapters.topics.review.log_config import LogConfig
from ktui.adapters.topics.review.model import Finding, FindingKind, Footprint, LargePartition, UnevenReplicas

_BLOATED_SEGMENTS: Final = 10
"""The size in segments above which an offsets partition is bloated. A working cleaner leaves only a few."""
_EXCESS_SEGMENTS: Final = 2
"""The segments by which replicas may differ, because each broker rolls and cleans its log at its own time."""


def find_compaction_problems(facts: TopicFacts, cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield the reasons why a compacted topic holds more than the latest record of each key."""
    if (config := facts.config) is None or not config.is_compacted:
        return
    findings = [*_find_blocked(facts, cluster.sizes), *_find_stalled_cleaner(facts, cluster.sizes, config)]
    yield from findings
    explained = {index for finding in findings for index in finding.footprint.by_partition}
    if facts.name == OFFSETS_TOPIC:
        yield from _find_bloated(facts, cluster.sizes, config, explained)
    elif not explained:
        yield from _find_not_due(facts, cluster, config)


def may_await_compaction(facts: TopicFacts, cluster: ClusterFacts) -> bool:
    """Return whether the topic is large although no partition has filled a segment, which is never compacted."""
    config = facts.config
    if config is None or not config.is_compacted or facts.is_managed or any(facts.starts.values()):
        return False
    largest = facts.largest_partition_bytes(cluster.sizes)
    if largest is None or largest >= config.segment_bytes:
        return False
    return facts.footprint(cluster.sizes).known_bytes >= LARGE_TOPIC_BYTES


def _find_blocked(facts: TopicFacts, sizes: DiskSizes) -> Iterator[Finding]:
    """Yield a finding if transactions keep the cleaner from advancing past the last stable offset."""
    if facts.blocking:
        # The offsets before the transaction are sparse, so their number says nothing about its share of the bytes.
        footprint = facts.footprint(sizes, sorted(facts.blocking))
        transaction = facts.blocking[footprint.largest]
        where = transaction.partition, transaction.start_offset
        yield Finding(
            facts.name, FindingKind.COMPACTION_BLOCKED, footprint, transaction, facts.config, *where
        )


def _find_stalled_cleaner(facts: TopicFacts, sizes: DiskSizes, config: LogConfig) -> Iterator[Finding]:
    """Yield a finding if in-sync replicas differ in size by more than the timing of their cleaners explains."""
    excess: dict[int, dict[int, int]] = {}
    smallest: dict[int, int] = {}
    for index in facts.starts:
        in_sync = partition_at(facts.topic.table, index).isr
        by_broker = {b: size for b in in_sync if (size := sizes.of_replica(b, facts.name, index)) is not None}
        least = min(by_broker.values(), default=0)
        # A healthy replica grows until its dirty ratio is reached, and only then is it compacted.
        larger = {
            broker: size - least
            for broker, size in by_broker.items()
            if size * min(0.5, 1 - config.dirty_ratio) > least
            and size - least > _EXCESS_SEGMENTS * config.segment_bytes
        }
        if larger:
            excess[index] = larger
            smallest[index] = least
    if not excess:
        return
    footprint = Footprint({index: sum(larger.values()) for index, larger in excess.items()}, True)
    partition = footprint.largest
    worst = max(excess[partition], key=excess[partition].__getitem__)
    others = sorted({broker for larger in excess.values() for broker in larger} - {worst})
    least = smallest[partition]
    evidence = UnevenReplicas((worst, *others), least + excess[partition][worst], least)
    yield Finding(facts.name, FindingKind.CLEANER_STALLED, footprint, evidence, config, partition)


def _find_bloated(
    facts: TopicFacts, sizes: DiskSizes, config: LogConfig, explained: Container[int]
) -> Iterator[Finding]:
    """Yield a finding for the oversized partitions of `__consumer_offsets` that no other finding explains."""
    bloated = {
        index: size
        for index in facts.starts
        if (size := facts.leader_bytes(sizes, index) or 0) > _BLOATED_SEGMENTS * config.segment_bytes
        and index not in explained
    }
    if bloated:
        footprint = facts.footprint(sizes, bloated)
        evidence = LargePartition(bloated[footprint.largest])
        yield Finding(facts.name, FindingKind.OFFSETS_BLOATED, footprint, evidence, config, footprint.largest)


def _find_not_due(facts: TopicFacts, cluster: ClusterFacts, config: LogConfig) -> Iterator[Finding]:
    """Yield a finding if a large topic is still entirely in its first segments."""
    is_young = bool(facts.oldest) and all(
        record.offset == 0 and cluster.now_ms - record.timestamp_ms < config.segment_ms
        for record in facts.oldest.values()
    )
    if is_young and may_await_compaction(facts, cluster):
        evidence = LargePartition(facts.largest_partition_bytes(cluster.sizes) or 0)
        footprint = facts.footprint(cluster.sizes)
        yield Finding(
            facts.name, FindingKind.COMPACTION_NOT_DUE, footprint, evidence, config, is_reclaimable=False
        )
