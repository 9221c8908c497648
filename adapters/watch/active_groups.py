"""Saves the groups' histories across restarts, to distinguish crashed consumers from abandoned groups."""

import asyncio
import time
from collections.abc import Callable
from math import inf
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.steps import Steps, run_steps
from ktui.adapters.groups.activity.ledger import ActivityLedger
from ktui.adapters.groups.activity.stored import decode_ledger, encode_ledger
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.model import LastActive
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.watch.state_store import WatchStateStore

FILE: Final = "groups"
UPDATE_INTERVAL_S: Final = 5.0
SAVE_INTERVAL_S: Final = 60.0
"""The interval between writes of the file while no group starts or stops."""


class ActiveGroups:
    """The file that holds the ledger of group histories, which the group poller updates."""

    def __init__(self, memory: WatchStateStore) -> None:
        self._store = memory
        self.ledger = (
            memory.read(FILE, lambda stored: decode_ledger(stored, _clock_offset_s())) or ActivityLedger()
        )
        self._saved: object = None if self.ledger.records else {}
        self._saved_at = -inf
        self._saved_revision = self.ledger.revision

    async def run(self, state: Callable[[], ClusterState]) -> None:
        """Save the ledger whenever that is due, until cancelled."""
        while True:
            newest = state()
            now = time.time()
            if self._is_due(now):
                self._follow(newest.groups, newest.snapshot, now)
                await asyncio.to_thread(self._save, await run_steps(self._encode(now)))
            await asyncio.sleep(UPDATE_INTERVAL_S)

    def _follow(self, view: GroupsSnapshot, snapshot: ClusterSnapshot, now: float) -> None:
        """Update the ledger from a snapshot, for callers whose poller does not share it."""
        live = (
            each
            for each in view.details.values()
            if each.description is not None and each.description.is_live
        )
        self.ledger.remember(
            {
                each.name: LastActive(each.last_member_at, each.assigned_topics)
                for each in live
                if each.last_member_at
            }
        )
        self.ledger.drop_deleted(view, Availability(snapshot).is_offline, now)

    def _is_due(self, now: float) -> bool:
        return self.ledger.revision != self._saved_revision or not 0 <= now - self._saved_at < SAVE_INTERVAL_S

    def _encode(self, now: float) -> Steps[dict[str, object]]:
        self._saved_at = now
        self._saved_revision = self.ledger.revision
        return encode_ledger(self.ledger, now, _clock_offset_s())

    def _save(self, document: object) -> None:
        if document == self._saved or self._store.write(FILE, document):
            self._saved = document
        else:
            self._saved_at = -inf


def _clock_offset_s() -> float:
    return time.time() - time.monotonic()
