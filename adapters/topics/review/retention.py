"""The rules for topics that retention does not shrink.

Retention deletes whole segments, oldest first, and stops at the first one that it must keep. A segment is as old
as its largest timestamp.

A future record's bytes count as reclaimable only if the partition's first record is overdue, which is unknown if
that is the future record. The finding has no command, because `retention.bytes` deletes unexpired records, and
clients cannot see where the segment ends.
"""

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.client.types import OffsetAndTimestamp
from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.topics.review.facts import ClusterFacts, TopicFacts
from ktui.adapters.topics.review.log_config import LogConfig
from ktui.adapters.topics.review.model import (
    DAY_MS,
    HOUR_MS,
    ExpiredRecords,
    Finding,
    FindingKind,
    FutureRecords,
    Growth,
    SizeLimit,
)

_CHECK_MARGIN_MS: Final = HOUR_MS
"""The allowance for `log.retention.check.interval.ms` (5 minutes by default), restarts and clock skew."""
_MIN_STOPPED_BYTES: Final = 1 << 20
"""Fewer expired bytes can be a few records with old timestamps in a recent segment."""


def find_retention_problems(facts: TopicFacts, cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield the reasons why the topic holds more than its retention configs suggest."""
    if (config := facts.config) is None or not facts.starts:
        return
    if future := _future_records(facts, cluster):
        yield _future_finding(facts, cluster, future)
    if facts.overdue:
        yield from _find_expired(facts, cluster, config, future)
    # The brokers report only the local part of a tiered topic, while its limits apply to the whole log.
    if not (facts.is_managed or config.is_tiered):
        yield from _find_size_limit(facts, cluster.sizes, config)
        yield from _find_growth(facts, cluster, config)


def find_future_records(facts: TopicFacts, cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield only the finding for future timestamps, which holds even if other searches failed."""
    if facts.starts and (future := _future_records(facts, cluster)):
        yield _future_finding(facts, cluster, future)


def needs_growth(facts: TopicFacts) -> bool:
    """Return whether the rules need the first records of the last day, to measure the topic's growth."""
    config = facts.config
    return config is not None and config.keeps_forever and not (facts.is_managed or config.is_tiered)


def partitions_to_date(facts: TopicFacts, cluster: ClusterFacts) -> list[int]:
    """Return the partitions whose oldest record the rules need. Finding it reads a cold segment.

    On a tiered topic it would read remote storage. Compaction merges segments, so that they span any time.
    """
    config = facts.config
    if config is None or config.retention_ms is None or config.is_tiered or config.is_compacted:
        return []
    if config.segment_ms > config.retention_ms and not facts.is_managed:
        return list(facts.ends)
    name = facts.name
    leaders = column(facts.topic.table, Column.LEADER)
    size_of = cluster.sizes.of_replica
    return [
        index for index in facts.ends if (size_of(leaders[index], name, index) or 0) >= _MIN_STOPPED_BYTES
    ]


def undated_future_partitions(facts: TopicFacts) -> set[int]:
    """Return the partitions with a future record whose oldest record is still needed to show the effect."""
    if facts.config is None or facts.config.is_tiered or facts.config.is_compacted:
        return set()
    return facts.future.keys() - facts.oldest.keys()


def overdue_partitions(facts: TopicFacts, cluster: ClusterFacts) -> dict[int, FindingKind]:
    """Return the partitions whose oldest record is too old, each with the cause that its age suggests."""
    config = facts.config
    if config is None or config.retention_ms is None or config.is_compacted:
        return {}
    overdue = {}
    for index, record in facts.oldest.items():
        age_ms = cluster.now_ms - record.timestamp_ms
        if age_ms > config.retention_ms + config.segment_ms + _CHECK_MARGIN_MS:
            overdue[index] = FindingKind.RETENTION_STOPPED
        elif config.segment_ms > config.retention_ms and age_ms > 2 * config.retention_ms:
            overdue[index] = FindingKind.LONG_SEGMENTS
    return overdue


def _future_records(facts: TopicFacts, cluster: ClusterFacts) -> dict[int, OffsetAndTimestamp]:
    """Return the first future record of each partition.

    A search does not find a record below the log start offset, but its segment still has that timestamp.
    """
    if (
        facts.config is None
        or facts.config.retention_ms is None
        or not (facts.future or facts.max_timestamps)
    ):
        return {}
    deleted = {
        index: OffsetAndTimestamp(-1, timestamp_ms)
        for index, timestamp_ms in facts.max_timestamps.items()
        if cluster.is_future(timestamp_ms)
    }
    return dict(sorted((deleted | facts.future).items()))


def _future_finding(
    facts: TopicFacts, cluster: ClusterFacts, records: Mapping[int, OffsetAndTimestamp]
) -> Finding:
    """Build the finding for records that pin their own segment and all later ones."""
    overdue = overdue_partitions(facts, cluster)
    held = [index for index in records if overdue.get(index) is FindingKind.RETENTION_STOPPED]
    # If a log starts with the future record, every search by time stops there, so the age of the rest is unknown.
    is_dated = all(
        index in facts.oldest and not cluster.is_future(facts.oldest[index].timestamp_ms) for index in records
    )
    holds_expired = bool(held) if held or is_dated else None
    shares = {index: facts.share_from(index, records[index].offset) for index in held or records}
    footprint = facts.partial_footprint(cluster.sizes, shares)
    latest_ms = max([*(record.timestamp_ms for record in records.values()), *facts.max_timestamps.values()])
    evidence = FutureRecords(records, latest_ms, facts.largest_partition_bytes(cluster.sizes), holds_expired)
    partition = footprint.largest
    offset = records[partition].offset if records[partition].offset >= 0 else None
    return Finding(
        topic=facts.name,
        kind=FindingKind.FUTURE_TIMESTAMP,
        footprint=footprint,
        evidence=evidence,
        config=facts.config,
        partition=partition,
        offset=offset,
        is_reclaimable=bool(held),
    )


def _find_expired(
    facts: TopicFacts, cluster: ClusterFacts, config: LogConfig, future: Mapping[int, object]
) -> Iterator[Finding]:
    """Yield a finding for each cause of records that have outlived `retention.ms`."""
    shares: dict[FindingKind, dict[int, float]] = {}
    for index, kind in facts.overdue.items():
        unexpired = facts.unexpired.get(index)
        share = 1.0 if unexpired is None else 1.0 - facts.share_from(index, unexpired.offset)
        expired_bytes = share * (facts.leader_bytes(cluster.sizes, index) or 0)
        if kind is FindingKind.RETENTION_STOPPED:
            is_backfill = unexpired is None and facts.has_grown
            is_confirmed = expired_bytes >= _MIN_STOPPED_BYTES and not is_backfill
        else:
            # The next retention check deletes a log that has expired entirely, and all full segments that have.
            is_confirmed = unexpired is not None and expired_bytes <= 2 * config.segment_bytes
            is_confirmed = is_confirmed and not facts.is_managed
        if is_confirmed and index not in future:
            shares.setdefault(kind, {})[index] = share
    for kind, by_partition in shares.items():
        footprint = facts.partial_footprint(cluster.sizes, by_partition)
        oldest = facts.oldest[footprint.largest]
        evidence = ExpiredRecords(oldest.timestamp_ms, tuple(sorted(set(map(facts.leader, by_partition)))))
        yield Finding(facts.name, kind, footprint, evidence, config, footprint.largest, oldest.offset)


def _find_size_limit(facts: TopicFacts, sizes: DiskSizes, config: LogConfig) -> Iterator[Finding]:
    """Yield a finding if segments are too large for `retention.bytes`, or the limit is too high for the disks."""
    limit = config.retention_bytes
    if limit is None or (largest := facts.largest_partition_bytes(sizes)) is None:
        return
    worst_case = (limit + config.segment_bytes) * facts.replica_count
    if config.segment_bytes > limit and largest > 2 * limit:
        by_leader = {index: facts.leader_bytes(sizes, index) or 0 for index in facts.starts}
        shares = {index: 1 - limit / size for index, size in by_leader.items() if size > limit}
        footprint = facts.partial_footprint(sizes, shares)
        evidence = SizeLimit(largest, worst_case, None)
        yield Finding(facts.name, FindingKind.RETENTION_BYTES, footprint, evidence, config, footprint.largest)
    elif config.retention_ms is None and not config.is_compacted:
        capacity = _capacity_bytes(sizes)
        if capacity is not None and worst_case > capacity:
            footprint = facts.footprint(sizes)
            evidence = SizeLimit(largest, worst_case, capacity)
            yield Finding(
                facts.name, FindingKind.RETENTION_BYTES, footprint, evidence, config, is_reclaimable=False
            )


def _capacity_bytes(sizes: DiskSizes) -> int | None:
    """Return the total size of the volumes of all log directories, or None if any is unknown."""
    volumes = [
        directory.total_bytes for directories in sizes.directories.values() for directory in directories
    ]
    return sum(filter(None, volumes)) if volumes and None not in volumes else None


def _find_growth(facts: TopicFacts, cluster: ClusterFacts, config: LogConfig) -> Iterator[Finding]:
    """Yield a finding if nothing limits the topic's size, and it has grown in the last day."""
    if not config.keeps_forever:
        return
    recent = {
        index: record.offset
        for index, record in facts.windows.get(DAY_MS, {}).items()
        if not cluster.is_future(record.timestamp_ms)
    }
    if recent:
        shares = {index: facts.share_from(index, offset) for index, offset in recent.items()}
        records = sum(max(0, facts.ends[index] - offset) for index, offset in recent.items())
        growth = Growth(records, facts.partial_footprint(cluster.sizes, shares).bytes)
        footprint = facts.footprint(cluster.sizes)
        yield Finding(facts.name, FindingKind.KEPT_FOREVER, footprint, growth, config, is_reclaimable=False)
