"""Builds the per-partition state of a group from its offsets, assignments and lag samples.

The work is incremental, because a group may have thousands of partitions.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from operator import itemgetter
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, StepTimer, sorted_in_steps, step_chunks
from ktui.adapters.groups.lag import LagSeries, downgrade_busy_stalls
from ktui.adapters.groups.model import (
    EMPTY_STATES,
    GroupListing,
    GroupPartition,
    GroupType,
    Member,
    PartitionsWithTotals,
    with_totals,
)
from ktui.adapters.groups.off_by_one import detect_off_by_one
from ktui.adapters.groups.ranges import OffsetRangeCache
from ktui.adapters.groups.reading import GroupReport

_KEY: Final = itemgetter(0, 1)


def build_group_partitions(
    report: GroupReport,
    listed: GroupListing | None,
    series: Mapping[TopicPartition, LagSeries],
    ranges: OffsetRangeCache,
) -> Steps[PartitionsWithTotals | None]:
    """Build the group's partitions with their lag and status, sorted by topic and index.

    Returns None if they have not been read. `report` is the coordinator's report.
    """
    description = report.seen
    offsets = report.offsets or {}
    has_members = (
        description.is_live if description is not None else listed is None or listed.state not in EMPTY_STATES
    )
    if description is None and (report.offsets is None or (has_members and not offsets)):
        return None  # Assignments are only known once the members have been described.
    # Without assignments, the owner of each partition is unknown.
    has_assignments = description is not None and all(
        member.assigned is not None for member in description.members
    )
    keys = list(offsets)
    owners = dict[TopicPartition, Member]()
    for chunk in step_chunks(() if description is None else description.assignments()):
        keys += {key for key, _ in chunk if key not in offsets and key not in owners}
        owners.update(chunk)
        yield
    keys = yield from sorted_in_steps(keys, _KEY)
    is_shared = listed is not None and listed.type is GroupType.SHARE
    reaches_end = is_shared or (yield from detect_off_by_one(list(series.values())))
    parts = []
    pace = StepTimer()
    for key in keys:
        owner = owners.get(key)
        known = series.get(key)
        if key in offsets and known is not None and key in ranges.ends:
            # Use the sampled offset: a newer commit would show no lag against an older end offset.
            is_assigned = owner is not None or (has_members and not has_assignments)
            part = known.part(key, owner, ranges, is_held=is_assigned, reaches_end=reaches_end)
            parts.append(part if known.share_start is None else replace(part, committed=known.share_start))
        else:
            committed = offsets[key].offset if key in offsets else None
            parts.append(_partition_without_lag(key, committed, owner, ranges, report.hidden))
        if pace.is_over():
            yield
            pace.restart()
    adjusted = yield from downgrade_busy_stalls(
        parts, lambda part: series[part.topic, part.index].has_backlog
    )
    return (yield from with_totals(adjusted))


def _partition_without_lag(
    key: TopicPartition,
    committed: int | None,
    owner: Member | None,
    ranges: OffsetRangeCache,
    hidden: Collection[str],
) -> GroupPartition:
    """Build a `GroupPartition` that has offsets and an owner, but no lag or status."""
    end = ranges.ends.get(key)
    start = ranges.starts.get(key)
    return GroupPartition(*key, committed, end, owner, start=start, is_hidden=key[0] in hidden)
