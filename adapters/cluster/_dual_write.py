"""Detects the loss of the KRaft controllers while every broker is still in ZooKeeper mode.

Such brokers cannot describe the quorum, and `/controller` keeps naming a KRaft controller that has died.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.model import REASSIGNMENTS, ClusterSnapshot, Mode
from ktui.adapters.common.errors import FailureKind

MAX_WRITE_AGE_S: Final = 15.0
"""The age up to which ZooKeeper's copy of the metadata counts as current. It is read every five seconds."""


def without_lost_controller(snapshot: ClusterSnapshot, now: float) -> ClusterSnapshot:
    """Return the snapshot without an active controller, if forwarded requests fail and a second source agrees.

    Either sign alone could be a hung broker, a firewall or a wrong clock.
    """
    is_unobserved = snapshot.mode is Mode.MIGRATING and snapshot.quorum is None
    if not is_unobserved or snapshot.has_no_controller or not _is_forwarding_failing(snapshot):
        return snapshot
    if (reason := _confirmation(snapshot, now)) is None:
        return snapshot
    return replace(snapshot, controller=None, controller_reason=reason, has_no_controller=True)


def _is_forwarding_failing(snapshot: ClusterSnapshot) -> bool:
    """Return whether the brokers respond, except to the request that they forward to the controller."""
    kinds = (fault.kind for fault in snapshot.faults if fault.what == REASSIGNMENTS)
    return not snapshot.is_unanswered and FailureKind.OTHER in kinds


def _confirmation(snapshot: ClusterSnapshot, now: float) -> str | None:
    """Return what else shows that the controllers are lost. An active one writes to ZooKeeper twice per second."""
    written_at = None if snapshot.migration is None else snapshot.migration.copied_at
    if written_at is not None and snapshot._zookeeper_fault is None:
        is_stalled = now - written_at > MAX_WRITE_AGE_S
        return "no KRaft controller responds to brokers or writes to ZooKeeper" if is_stalled else None
    are_all_silent = {probe.answers for probe in snapshot.controllers} == {False}
    return "no KRaft controller responds to brokers or to ktui" if are_all_silent else None
