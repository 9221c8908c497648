"""Recognizes standby groups: MirrorMaker syncs their offsets, so they are not expected to have consumers."""

from collections.abc import Mapping
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.mirror_topics import DEFAULT_SEPARATOR, remote_topic
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot

_SYNC_DELAY_S: Final = 600.0
"""How long after a checkpoint MirrorMaker may commit it to the group. The default interval is one minute."""


class GroupActivity(NamedTuple):
    """The offsets of a group without members, and what is known about its last consumers."""

    committed: Mapping[TopicPartition, int | None]
    read_at: float = 0.0
    active_at: float = 0.0
    """The last time at which it is known to have had consumers."""

    @classmethod
    def of(cls, detail: GroupDetail) -> GroupActivity:
        committed = {(part.topic, part.index): part.committed for part in detail.partitions or ()}
        active_at = max(detail.last_member_at or 0.0, (detail.stopped_at or 0.0) - _SYNC_DELAY_S)
        return cls(committed, detail.read_at or 0.0, active_at)


class Checkpointed(NamedTuple):
    """The checkpoints of one group."""

    source: str
    offsets: Mapping[TopicPartition, float]
    """The translated offsets. One that may have been superseded is infinite."""
    at: float = inf
    """When the newest one was written."""
    read_at: float = inf
    is_complete: bool = True
    """False if the part of the topic that was skipped may have checkpoints for other partitions."""
    was_passed: bool = False
    """Whether the group was already beyond them when they were read."""
    separator: str = DEFAULT_SEPARATOR

    def is_passed_by(self, group: GroupActivity) -> bool:
        """Return whether the group has an offset beyond these checkpoints, which MirrorMaker never commits."""
        default = -1 if self.is_complete else inf
        return any(
            offset is not None and offset > self.offsets.get(key, default)
            for key, offset in group.committed.items()
        )

    def is_standby(self, group: GroupActivity) -> bool:
        """Return whether only MirrorMaker moves the group's offsets."""
        # After a failover, its consumers ran here later than the source's did, and their absence is an outage.
        if self.at < group.active_at or self.was_passed:
            return False
        # Offsets that were read later may come from a newer checkpoint.
        if group.read_at <= self.read_at and self.is_passed_by(group):
            return False
        # In an active-active setup, the group also consumes local topics, and must have members.
        others = {topic for topic, _ in group.committed} - {topic for topic, _ in self.offsets}
        return all(topic.startswith(remote_topic(self.source, "", self.separator)) for topic in others)


type CheckpointedGroups = Mapping[str, Checkpointed]


def lacks_consumers(detail: GroupDetail) -> bool:
    """Return whether the group is reported as having no consumers, unless it turns out to be a standby."""
    return not has_members(detail) and (detail.status is LagStatus.STOPPED or bool(detail.lost))


def as_standby(detail: GroupDetail, checkpointed: CheckpointedGroups) -> GroupDetail:
    """Return the group as a standby if only MirrorMaker moves its offsets, and otherwise unchanged."""
    found = checkpointed.get(detail.name)
    if found is None or not detail.partitions or has_members(detail):
        return detail
    if not found.is_standby(GroupActivity.of(detail)):
        return detail
    parts = (
        replace(part, status=LagStatus.OK) if part.status in (LagStatus.STOPPED, None) else part
        for part in detail.partitions
    )
    return replace(detail, partitions=tuple(parts), standby_of=found.source)


class StandbyMarker:
    """Marks the standby groups in successive snapshots. Whatever has not changed stays the same object."""

    def __init__(self) -> None:
        self._view = self._result = EMPTY_GROUPS
        self._checkpointed: CheckpointedGroups = {}

    def mark(self, view: GroupsSnapshot, checkpointed: CheckpointedGroups) -> GroupsSnapshot:
        if not checkpointed:
            return view
        if view is not self._view or checkpointed is not self._checkpointed:
            before = self._view.details if checkpointed is self._checkpointed else {}
            marked = {
                name: self._result.details[name]
                if before.get(name) is detail
                else as_standby(detail, checkpointed)
                for name in checkpointed
                if (detail := view.details.get(name)) is not None
            }
            self._result = replace(view, details={**view.details, **marked})
            self._view = view
            self._checkpointed = checkpointed
        return self._result
