"""Selects the partitions that a group reads, which alone decide its state, its trend and its problems.

Offsets on a topic that it has dropped remain for days, and their lag only grows.
"""

from collections.abc import Callable
from dataclasses import replace

from ktui.adapters.common.steps import Steps, run_steps_sync, step_chunks
from ktui.adapters.groups.model import GroupDetail, GroupPartition, PartitionsWithTotals, with_totals


def consumed_partitions(detail: GroupDetail) -> tuple[GroupPartition, ...]:
    """Return the assigned partitions, or else those of the last known topics, or else all committed ones."""
    return _cached_selection(detail) or run_steps_sync(select_consumed(detail))


def as_consumed(detail: GroupDetail) -> GroupDetail:
    """Return the group with the totals of the partitions that it reads, or unchanged if it reads none of them."""
    if _cached_selection(detail) is detail.partitions:
        return detail
    parts = consumed_partitions(detail)
    return replace(detail, partitions=parts) if 0 < len(parts) < len(detail.partitions or ()) else detail


def other_partitions(detail: GroupDetail) -> list[GroupPartition]:
    """Return the partitions that have lag although the group does not read them."""
    parts = detail.partitions or ()
    reads = _is_read_by(detail)
    if len(consumed_partitions(detail)) == len(parts):
        return []
    return [part for part in parts if part.lag and not reads(part)]


def select_consumed(detail: GroupDetail) -> Steps[tuple[GroupPartition, ...]]:
    """Compute `consumed_partitions` incrementally. The result is cached, because every cell of a row needs it."""
    if (cached := _cached_selection(detail)) is not None:
        return cached
    parts = detail.partitions or ()
    reads = _is_read_by(detail)
    found = list[GroupPartition]()
    for chunk in step_chunks(parts):
        found += filter(reads, chunk)
        yield
    subset = (yield from with_totals(found)) if len(found) < len(parts) else None
    if isinstance(parts, PartitionsWithTotals):
        parts.selection = detail.description, detail.assigned_topics, subset
    return parts if subset is None else subset


def _cached_selection(detail: GroupDetail) -> tuple[GroupPartition, ...] | None:
    parts = detail.partitions
    if isinstance(parts, PartitionsWithTotals) and parts.selection is not None:
        seen, topics, subset = parts.selection
        if seen is detail.description and topics == detail.assigned_topics:
            return parts if subset is None else subset
    return None


def _is_read_by(detail: GroupDetail) -> Callable[[GroupPartition], bool]:
    seen = detail.description
    topics = frozenset(detail.assigned_topics or ())
    if seen is not None and seen.is_assigned and (not topics or any(each.assigned for each in seen.members)):
        is_waiting = not any(
            each.assigned for each in seen.members
        )  # As in a Streams group that is NotReady.
        subscribed = {topic for each in seen.members for topic in each.subscribed or ()} if is_waiting else ()
        return lambda part: part.member is not None or part.topic in subscribed
    return lambda part: not topics or part.topic in topics
