"""Keeps each group's history until the group is deleted, whatever happens to its cached offsets."""

from collections.abc import Callable, Mapping
from math import inf
from typing import Final

from ktui.adapters.groups.activity.record import GroupRecord
from ktui.adapters.groups.activity.unstarted import Unstarted
from ktui.adapters.groups.model import (
    GroupDescription,
    GroupListing,
    LastActive,
)
from ktui.adapters.groups.snapshot import GroupsSnapshot

DELETED_AFTER_S: Final = 300.0
"""The time for which the history of a group outlives its place in the group list."""
_LAGS_DELETED_AFTER_S: Final = 15.0
"""The same for its lag timeline, which a new group of the same name must not inherit."""


class ActivityLedger:
    """The histories of all groups. It is used from one thread."""

    def __init__(self) -> None:
        self.records: dict[str, GroupRecord] = {}
        self.revision = 0
        """A number that changes when a group gains its first member, loses its last one or is deleted."""
        self._absent_since: dict[str, float] = {}

    def of(self, name: str) -> GroupRecord:
        """Return a group's record, and create it if necessary."""
        if name not in self.records:
            self.records[name] = GroupRecord()
        return self.records[name]

    def follow_members(
        self,
        name: str,
        described: GroupDescription | None,
        listed: GroupListing | None,
        read_at: float,
        now: float,
    ) -> None:
        """Record a report from `read_at`, in seconds since the epoch. `now` is the monotonic time."""
        record = self.of(name)
        before = record.presence
        record.presence = record.presence.after(described, listed, read_at)
        has_members = record.presence.has_members
        if has_members and before.has_members is False:
            record.interruptions.note_return(now)
        record.interruptions.note_members(described.members if described else (), now)
        record.interruptions.is_empty = has_members is False
        self.revision += has_members != before.has_members

    def clear_progress(self) -> None:
        """Discard the timing of all commits, because the clock that measured it has stood still."""
        for record in self.records.values():
            record.unstarted = Unstarted()
            record.progress = {}

    def last_active(self) -> dict[str, LastActive]:
        """Return when each group was last seen with members."""
        return {
            name: LastActive(record.presence.seen_at, record.presence.topics)
            for name, record in self.records.items()
            if record.presence.seen_at is not None
        }

    def remember(self, last_active: Mapping[str, LastActive]) -> None:
        """Add sightings of members that were made elsewhere, unless later ones are known."""
        for name, (at, topics) in last_active.items():
            record = self.of(name)
            self.revision += record.presence.seen_at is None
            if at > (record.presence.seen_at or -inf):
                record.presence = record.presence._replace(seen_at=at, topics=topics)

    def drop_deleted(self, view: GroupsSnapshot, is_offline: Callable[[str], bool], now: float) -> None:
        """Delete the records of groups that a complete list has omitted for `DELETED_AFTER_S`."""
        is_complete = view.is_listed and not view.stale_coordinators
        absent = self.records.keys() - view.by_name.keys() if is_complete else set()
        self._absent_since = {
            name: self._absent_since.get(name, now) for name in absent if not is_offline(name)
        }
        for name, since in self._absent_since.items():
            if now - since >= DELETED_AFTER_S:
                del self.records[name]
                self.revision += 1
            elif now - since >= _LAGS_DELETED_AFTER_S:
                self.records[name].lags = ()
