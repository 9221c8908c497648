"""The rule for skewed partitions. It counts recent records, because sizes mislead after partitions were added.

A topic is `skewed` if one partition receives at least twice the mean, with at least 100 records per partition. This
must hold for the last hour, the last day and the last five minutes, as far as each has enough records. If
`retention.bytes` has deleted records of the last hour, the period that all partitions retain takes its place.
"""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.records.key_stats.skew import is_skewed
from ktui.adapters.records.key_stats.write_window import MIN_RECORDS_PER_PARTITION
from ktui.adapters.topics.review.facts import ClusterFacts, TopicFacts
from ktui.adapters.topics.review.model import DAY_MS, HOUR_MS, MINUTE_MS, Finding, FindingKind, Skew

SHORT_WINDOW_MS: Final = 5 * MINUTE_MS


def may_be_skewed(facts: TopicFacts, cluster: ClusterFacts) -> bool:
    """Return whether the last hour leaves a suspicion that the other windows must confirm."""
    recent = facts.windows[HOUR_MS]
    count = facts.topic.partition_count
    if facts.is_managed or count < 2:
        return False
    written = sum(facts.ends[index] - record.offset for index, record in recent.items())
    if written < MIN_RECORDS_PER_PARTITION * count:
        return False
    skew = _measure(facts, cluster, HOUR_MS)
    return skew is None or is_skewed(skew.share, count)


def retained_since(facts: TopicFacts, cluster: ClusterFacts) -> int | None:
    """Return the time since which no partition has lost records to `retention.bytes`, if that is in the last hour."""
    if facts.config is None or facts.config.retention_bytes is None:
        return None
    trimmed = [
        record.timestamp_ms + 1  # Deleted records may share the first one's millisecond.
        for index, record in facts.windows[HOUR_MS].items()
        if 0 < facts.starts[index] == record.offset <= facts.ends[index] - MIN_RECORDS_PER_PARTITION
    ]
    return max(trimmed) if trimmed and max(trimmed) < cluster.now_ms else None


def find_skew(facts: TopicFacts, cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield a finding if one partition is much busier than the mean in every window that can be measured.

    The day rules out a burst from a sticky partitioner. The last minutes rule out partitions that were just added.
    """
    if SHORT_WINDOW_MS not in facts.windows or not may_be_skewed(facts, cluster):
        return
    windows_ms = (facts.retained_ms or HOUR_MS, SHORT_WINDOW_MS, DAY_MS)
    measured = (_measure(facts, cluster, window_ms) for window_ms in windows_ms)
    skews = [skew for skew in measured if skew is not None]
    if skews and all(is_skewed(skew.share, len(skew.records)) for skew in skews):
        skew = skews[0]
        footprint = facts.footprint(cluster.sizes, [skew.busiest])
        yield Finding(
            facts.name, FindingKind.SKEWED, footprint, skew, facts.config, skew.busiest, is_reclaimable=False
        )


def _measure(facts: TopicFacts, cluster: ClusterFacts, window_ms: int) -> Skew | None:
    """Count each partition's records in a window, or return None if there are too few or they cannot be counted."""
    records = [0] * facts.topic.partition_count
    for index, record in facts.windows[window_ms].items():
        # Records of the window may have been deleted, and a future timestamp matches every window.
        if 0 < facts.starts[index] == record.offset or cluster.is_future(record.timestamp_ms):
            return None
        records[index] = max(0, facts.ends[index] - record.offset)
    return (
        Skew(window_ms, tuple(records)) if sum(records) >= MIN_RECORDS_PER_PARTITION * len(records) else None
    )
