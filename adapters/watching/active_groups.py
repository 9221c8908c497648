"""Remembers across restarts which groups had members, to distinguish crashed consumers from abandoned groups."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from math import inf
from typing import Any, Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.health import ABANDONED_S
from ktui.adapters.groups.model import LastActive
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watching.state_store import WatchStateStore

FILE: Final = "groups"
UPDATE_INTERVAL_S: Final = 5.0
SAVE_INTERVAL_S: Final = 60.0
"""The interval between writes of the file when only timestamps have changed."""
DELETED_AFTER_S: Final = 60.0
"""The time after which a group that no broker lists counts as deleted. A new coordinator lists it sooner."""


class ActiveGroups:
    """A persistent record of the groups that recently had members. `groups` maps each name to its last activity."""

    def __init__(self, memory: WatchStateStore) -> None:
        self._store = memory
        self.groups = memory.read(FILE, _groups_from_json) or {}
        self._saved = self.groups
        self._saved_at = -inf
        self._absent_since: dict[str, float] = {}

    async def run(self, picture: Callable[[], ClusterState]) -> None:
        """Update the record periodically from the latest cluster state, until cancelled."""
        while True:
            newest = picture()
            await asyncio.to_thread(self.update, newest.groups, newest.snapshot, time.time())
            await asyncio.sleep(UPDATE_INTERVAL_S)

    def update(self, view: GroupsSnapshot, snapshot: ClusterSnapshot, now: float) -> None:
        """Add the groups that have members, drop deleted and abandoned ones, and save the result. This blocks
        on disk I/O.
        """
        groups = dict(self.groups)
        for name, detail in view.details.items():
            if detail.seen is not None and detail.seen.is_live and detail.manned_at is not None:
                groups[name] = LastActive(detail.manned_at, detail.assigned_topics)
        availability = Availability(snapshot)
        is_complete = view.is_listed and not view.stale_coordinators
        self._absent_since = {
            name: self._absent_since.get(name, now)
            for name in groups.keys() - view.by_name.keys()
            if is_complete and not availability.is_offline(name)
        }
        self.groups = {
            name: active
            for name, active in groups.items()
            if now - active.at < ABANDONED_S and now - self._absent_since.get(name, now) < DELETED_AFTER_S
        }
        is_due = self.groups.keys() != self._saved.keys() or not 0 <= now - self._saved_at < SAVE_INTERVAL_S
        if is_due and self.groups != self._saved and self._store.write(FILE, _groups_to_json(self.groups)):
            self._saved, self._saved_at = self.groups, now


def _groups_to_json(groups: dict[str, LastActive]) -> object:
    return {name: active._asdict() for name, active in groups.items()}


def _groups_from_json(document: Any) -> dict[str, LastActive]:
    return {
        name: LastActive(
            float(entry["at"]), None if entry["topics"] is None else tuple(map(str, entry["topics"]))
        )
        for name, entry in document.items()
    }
