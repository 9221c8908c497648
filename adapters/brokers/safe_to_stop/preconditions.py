"""Pure checks of the preconditions for stopping a node.

A check returns `VERIFIED` only when it has positive evidence. Otherwise it returns the reasons that block the
stop.
"""

from collections.abc import Collection, Mapping
from typing import Final

from ktui.adapters.brokers.safe_to_stop.majority import CONTROLLERS_UNKNOWN, ControllerQuorum
from ktui.adapters.brokers.safe_to_stop.model import MissingEvidence, Precondition, ReasonKind, UnsafeReason
from ktui.adapters.cluster.broker_shares import EMPTY_SHARE
from ktui.adapters.cluster.model import (
    HIDDEN_TOPICS,
    NO_TOPICS_RETURNED,
    NO_ZOOKEEPER,
    ClusterSnapshot,
    Mode,
)
from ktui.adapters.polling.mode_and_log_dirs import ReassignmentsPoller
from ktui.frozen import frozen

type Blocks = tuple[UnsafeReason, ...]
VERIFIED: Final[Blocks] = ()


@frozen
class ProbeResults:
    """The results of the precondition checks that need their own requests (`probes.py`)."""

    topics: Blocks
    zookeeper: Blocks
    is_migrating: bool = False
    """Whether brokers that all run in ZooKeeper mode are configured to follow a KRaft controller."""


def unverified_blocks(
    what: MissingEvidence, detail: str | None = None, *, is_permanent: bool = False
) -> Blocks:
    """Return the block for a precondition that lacks evidence."""
    return (UnsafeReason(ReasonKind.UNKNOWN, unseen=what, detail=detail, is_permanent=is_permanent),)


def zookeeper_down_blocks(detail: str | None = None) -> Blocks:
    """Return the block for a ZooKeeper that does not respond."""
    return (UnsafeReason(ReasonKind.NO_ZOOKEEPER, is_so_now=True, detail=detail),)


def uses_zookeeper(snapshot: ClusterSnapshot) -> bool:
    """Return whether any broker still depends on ZooKeeper."""
    return snapshot.mode in (Mode.ZOOKEEPER, Mode.MIGRATING)


def check_cluster(
    snapshot: ClusterSnapshot,
    controllers: ControllerQuorum,
    responding: Collection[int],
    evidence: ProbeResults | None,
) -> Mapping[Precondition, Blocks]:
    """Check what every stop needs: complete metadata, and a control plane that can move leaders."""
    checks = {
        Precondition.METADATA: _check_metadata(snapshot),
        Precondition.CONTROLLER: _check_controller(snapshot, controllers, responding),
    }
    if uses_zookeeper(snapshot):
        checks[Precondition.ZOOKEEPER] = _check_zookeeper(snapshot, evidence)
    return checks


def check_broker(
    snapshot: ClusterSnapshot,
    broker: int,
    silent: Collection[int],
    evidence: ProbeResults | None,
    *,
    has_replica_lists: bool,
) -> Mapping[Precondition, Blocks]:
    """Check that the partition data is good enough to judge the stop of a broker.

    `silent` are the other live brokers that did not respond.
    """
    no_response = UnsafeReason(
        ReasonKind.UNKNOWN, waits_for=tuple(sorted(silent)), unseen=MissingEvidence.BROKERS
    )
    no_lists = unverified_blocks(
        MissingEvidence.REPLICAS, "Metadata lists no replicas for some partitions", is_permanent=True
    )
    return {
        Precondition.BROKERS: (no_response,) if silent else VERIFIED,
        Precondition.TOPICS: _check_topic_visibility(snapshot, evidence),
        Precondition.REPLICA_LISTS: VERIFIED if has_replica_lists else no_lists,
        Precondition.REASSIGNMENTS: _check_reassignments(snapshot, broker),
    }


def _check_metadata(snapshot: ClusterSnapshot) -> Blocks:
    """Return a block unless the cluster's metadata was loaded completely."""
    is_complete = snapshot.brokers_loaded and snapshot.is_loaded and not snapshot.is_partial
    return VERIFIED if is_complete else unverified_blocks(MissingEvidence.METADATA)


def _check_controller(
    snapshot: ClusterSnapshot, controllers: ControllerQuorum, responsive: Collection[int]
) -> Blocks:
    """Return a block unless the cluster is known to have a working active controller."""
    if controllers.general is not None:
        return (controllers.general,)
    if controllers.leader is not None:
        return VERIFIED
    if snapshot.mode is not Mode.ZOOKEEPER:
        detail = "the brokers report neither KRaft nor ZooKeeper mode"
        return unverified_blocks(MissingEvidence.CONTROLLERS, detail, is_permanent=True)
    # Brokers keep naming the last controller after it has died, so it has to respond itself.
    responds = snapshot.controller is not None and snapshot.controller.id in responsive
    return VERIFIED if responds else (CONTROLLERS_UNKNOWN,)


def _check_zookeeper(snapshot: ClusterSnapshot, evidence: ProbeResults | None) -> Blocks:
    """Return a block if the snapshot shows that ZooKeeper is down, or if the probe did not verify it."""
    for failure in snapshot.faults:
        if (failure.what, failure.where) == NO_ZOOKEEPER:
            return zookeeper_down_blocks(failure.reason)
    return VERIFIED if evidence is None else evidence.zookeeper


def _check_topic_visibility(snapshot: ClusterSnapshot, evidence: ProbeResults | None) -> Blocks:
    """Return a block if some topics are, or may be, hidden from the principal."""
    if evidence is not None and evidence.topics:
        return evidence.topics
    for failure in snapshot.faults:
        if (failure.what, failure.where) in (HIDDEN_TOPICS, NO_TOPICS_RETURNED):
            return unverified_blocks(MissingEvidence.TOPICS, failure.reason)
    return VERIFIED


def _check_reassignments(snapshot: ClusterSnapshot, broker: int) -> Blocks:
    """Return a block if the broker has out-of-sync replicas and the reassignments could not be listed.

    Without out-of-sync replicas the list is not needed, because no replica is being added.
    """
    share = snapshot.shares.get(broker, EMPTY_SHARE)
    if share.in_sync < share.replicas:
        for failure in snapshot.faults:
            if failure.what == ReassignmentsPoller.what:
                return unverified_blocks(MissingEvidence.REASSIGNMENTS, failure.reason)
    return VERIFIED
