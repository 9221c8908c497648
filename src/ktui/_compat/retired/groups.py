"""Released definitions from `groups`."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ktui._adapters.groups.lag import Sample, Samples, evaluate_status
from ktui._adapters.groups.model import GroupDetail, GroupPartition, LagStatus


def assigned_partitions(detail: GroupDetail) -> Sequence[GroupPartition]:
    """Return the partitions that the group's members consume.

    If the assignments are unknown, return all partitions of a group that has members.
    """
    parts, description = detail.parts or (), detail.seen
    if description is None or any(member.assigned is None for member in description.members):
        return parts if detail.manned_at == detail.read_at else ()
    return [part for part in parts if part.member is not None]


def progressing_partitions(detail: GroupDetail) -> Sequence[GroupPartition]:
    """Return the group's partitions that are not stalled, regardless of who its members are."""
    return [part for part in detail.parts or () if part.standing is None]


def evaluate_samples(
    samples: Iterable[Sample], *, is_held: bool, behind_s: float | None = None, waits: bool = False
) -> LagStatus | None:
    """Return the lag status for a window of samples, oldest first, or None if they cover too little time."""
    samples = list(samples)
    return (
        evaluate_status(Samples.of(samples), is_held=is_held, behind_s=behind_s, waits=waits)
        if samples
        else None
    )
