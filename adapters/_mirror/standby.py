"""Recognizes standby groups: MirrorMaker syncs their offsets, so they are not expected to have consumers."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final, NamedTuple, TypeAlias

from ktui.adapters.cluster._mirror_topics import remote_topic
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot

_SYNC_DELAY_S: Final = 600.0
"""How long after a checkpoint MirrorMaker may commit it to the group. The default interval is one minute."""


class Checkpointed(NamedTuple):
    """The flow that translates a group's offsets, the copies that it has done so for, and when it last did."""

    source: str
    topics: frozenset[str]
    at: float


CheckpointedGroups: TypeAlias = Mapping[str, Checkpointed]


def lacks_consumers(detail: GroupDetail) -> bool:
    """Return whether the group is reported as having no consumers, unless it turns out to be a standby."""
    return not has_members(detail) and (detail.status is LagStatus.STOPPED or bool(detail.lost))


def as_standby(detail: GroupDetail, checkpointed: CheckpointedGroups) -> GroupDetail:
    """Return the group as a standby if only MirrorMaker moves its offsets, and otherwise unchanged."""
    found = checkpointed.get(detail.name)
    if found is None or not detail.parts or has_members(detail):
        return detail
    # After a failover, its consumers ran here later than the source's did, and their absence is an outage.
    if found.at < max(detail.manned_at or 0.0, (detail.stopped_at or 0.0) - _SYNC_DELAY_S):
        return detail
    # In an active-active setup, the group also consumes local topics, and must have members.
    prefix = remote_topic(found.source, "")
    if not all(part.topic in found.topics or part.topic.startswith(prefix) for part in detail.parts):
        return detail
    parts = (
        replace(part, status=LagStatus.OK) if part.status in (LagStatus.STOPPED, None) else part
        for part in detail.parts
    )
    return replace(detail, parts=tuple(parts), standby_of=found.source)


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
            self._view, self._checkpointed = view, checkpointed
        return self._result
