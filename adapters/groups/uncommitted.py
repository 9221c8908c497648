"""Finds the partitions of a group's topics in which it has no committed offset.

The group's position there is unknown: it may start at either end, have lost its offset to expiry, or leave the
partition to another group on purpose. Such a partition therefore has no lag. If it holds records, the group's
totals are only lower bounds. `activity/unstarted.py` decides whether a member is stuck on it.
"""

from collections.abc import Iterable
from itertools import filterfalse, repeat

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.steps import Steps, step_chunks
from ktui.adapters.groups.ranges import OffsetRangeCache
from ktui.adapters.groups.reading import GroupReport


def consumed_topics(report: GroupReport) -> Steps[set[str]]:
    """Return the topics of a group's offsets, assignments and Streams sources."""
    names: set[str] = set()
    for chunk in step_chunks(report.offsets or ()):
        names.update(topic for topic, _ in chunk)
        yield
    if report.seen is not None:
        names.update(*(member.assigned or () for member in report.seen.members))
        names.update(report.seen.topology.sources if report.seen.topology else ())
    return names


def find_uncommitted(report: GroupReport, topics: TopicMap) -> Steps[list[TopicPartition]]:
    """Return those partitions in order. Offsets that could not be read do not count as missing."""
    found: list[TopicPartition] = []
    if report.offsets is None:
        return found
    names = yield from consumed_topics(report)
    for topic in filter(None, map(topics.get, sorted(names - report.hidden))):
        for chunk in step_chunks(zip(repeat(topic.name), range(topic.partition_count))):
            found += filterfalse(report.offsets.__contains__, chunk)
            yield
    return found


def may_hold_records(start: int | None, end: int | None) -> bool:
    """Return True unless these offsets show that a partition is empty."""
    return end is None or end > (start or 0)


def without_empty(
    keys: Iterable[TopicPartition], ranges: OffsetRangeCache
) -> Steps[tuple[TopicPartition, ...]]:
    """Return the partitions that may hold records."""
    found: list[TopicPartition] = []
    for chunk in step_chunks(keys):
        found += (key for key in chunk if may_hold_records(ranges.starts.get(key), ranges.ends.get(key)))
        yield
    return tuple(found)
