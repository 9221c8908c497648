"""Detects the loss of the KRaft controllers while every broker is still in ZooKeeper mode.

Such brokers cannot describe the quorum, and `/controller` keeps naming a KRaft controller that has died.
"""

from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.model import REASSIGNMENTS, VERSIONS, BrokerState, ClusterSnapshot, Mode
from ktui.adapters.common.errors import FailureKind

MAX_WRITE_AGE_S: Final = 15.0
"""The age up to which ZooKeeper's copy of the metadata counts as current. It is read every five seconds."""


def without_lost_controller(snapshot: ClusterSnapshot, now: float) -> ClusterSnapshot:
    """Return the snapshot without an active controller, if forwarded requests fail.

    The controller is only unknown, unless a second source agrees and no hung broker explains the failure. That source
    alone proves nothing: there may be a firewall, a wrong clock, or a controller that writes no no-op records.
    """
    is_unobserved = snapshot.mode is Mode.MIGRATING and snapshot.quorum is None
    if not is_unobserved or snapshot.has_no_controller or not _is_forwarding_failing(snapshot):
        return snapshot
    write_age_s = _write_age_s(snapshot, now)
    if write_age_s is not None and write_age_s <= MAX_WRITE_AGE_S:
        return snapshot
    probes = snapshot.controllers
    are_all_silent = bool(probes) and all(probe.responds is False or probe.is_silent for probe in probes)
    if (write_age_s is not None or are_all_silent) and not _may_have_hung_broker(snapshot):
        evidence = "to ktui" if write_age_s is None else "writes to ZooKeeper"
        reason = f"no KRaft controller responds to brokers or {evidence}"
        return replace(snapshot, controller=None, controller_reason=reason, has_no_controller=True)
    if snapshot.controller is None:
        return snapshot
    options = "--bootstrap-controller" if snapshot.migration else "-z or --bootstrap-controller"
    reason = f"no response from {snapshot.controller.id} through the brokers; pass {options}"
    return replace(snapshot, controller=None, controller_reason=reason)


def _is_forwarding_failing(snapshot: ClusterSnapshot) -> bool:
    """Return whether the brokers respond, except to the request that they forward to the controller."""
    kinds = (fault.kind for fault in snapshot.faults if fault.what == REASSIGNMENTS)
    return not snapshot.is_unanswered and FailureKind.OTHER in kinds


def _may_have_hung_broker(snapshot: ClusterSnapshot) -> bool:
    """Return whether an active broker is silent. One that refuses connections holds up no request."""
    kinds = {fault.broker: fault.kind for fault in snapshot.faults if fault.what == VERSIONS}
    return any(
        broker.silent_since is not None or broker.id in kinds
        for broker in snapshot.brokers
        if broker.state is BrokerState.UP and kinds.get(broker.id) is not FailureKind.REFUSED
    )


def _write_age_s(snapshot: ClusterSnapshot, now: float) -> float | None:
    """Return the time since the controller last wrote to ZooKeeper, or None if that is unknown."""
    written_at = None if snapshot.migration is None else snapshot.migration.copied_at
    if written_at is None or snapshot.zookeeper_fault is not None or written_at > now + MAX_WRITE_AGE_S:
        return None
    return now - written_at
