"""Decides the state of each broker and voter. Problems, screens and `ktui status` all show these values.

`Broker.state` is what the cluster says about a broker. The state here adds what ktui has observed itself.
"""

from collections.abc import Sequence
from dataclasses import replace
from enum import StrEnum
from typing import Final, NamedTuple

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.misreported_brokers import brokers_without_listener, never_reached_brokers
from ktui.adapters.cluster.model import (
    CUT_OFF_FAULT,
    NO_ZOOKEEPER,
    Broker,
    BrokerState,
    ClusterSnapshot,
    ControllerProbe,
    Mode,
    QuorumReplica,
)
from ktui.adapters.cluster.problems.quorum_lag import MAX_VOTER_LAG_S, has_current_log
from ktui.adapters.cluster.problems.quorum_replicas import (
    MAX_FETCH_AGE_S,
    is_fetching,
    just_failed_voters,
    replacement_of,
    replicas_of,
)
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.problems.model import Problem

_FETCH_INTERVAL_S: Final = 1.0
"""The longest time between two metadata fetches of a healthy node."""


class NodeCondition(StrEnum):
    """The state of a broker, or of a voter or observer of the metadata log."""

    UP = "up"
    NOT_RESPONDING = "not-responding"
    """The cluster lists the broker as active, but it does not respond to ktui."""
    CUT_OFF = "cut-off"
    """The broker responds and is listed as active, but it has lost contact with the controller."""
    ISOLATED = "isolated"
    """The broker is up, but does not replicate with its peers. Only the problems reveal this."""
    STALE = "stale"
    """The broker misses metadata updates only because the controller is isolated."""
    NO_LISTENER = "no-listener"
    """The broker is active, but lacks the listener through which ktui connects."""
    FENCED = "fenced"
    SHUTTING_DOWN = "shutting-down"
    MISSING = "missing"
    LEADER = "leader"
    CAUGHT_UP = "caught-up"
    LAGGING = "lagging"
    REPLACED = "replaced"
    """The replica's node has returned with another disk, so this replica will never catch up."""
    RESPONDING = "responding"
    """The voter responds while the quorum has no leader."""
    DOWN = "down"
    """The voter neither follows a leader nor responds."""
    UNREACHABLE = "unreachable"
    """There is no route from this machine to the node, which may be healthy."""
    UNKNOWN = "unknown"


class NodeHealth(NamedTuple):
    """A node's state, and when the node entered it, if that is known."""

    condition: NodeCondition
    since: float | None = None

    @property
    def is_up(self) -> bool:
        return self.condition is NodeCondition.UP


def broker_health(snapshot: ClusterSnapshot, broker: Broker, problems: Sequence[Problem] = ()) -> NodeHealth:
    """Return the state of a broker. Pass the `problems` to display it, since they place the blame for broken links."""
    return _BrokerStates(snapshot, problems).of(broker)


class _BrokerStates:
    """Reads the cluster-wide facts once for all brokers. In an outage, there are several faults per broker to scan."""

    def __init__(self, snapshot: ClusterSnapshot, problems: Sequence[Problem] = ()) -> None:
        self._snapshot = snapshot
        self._without_listener = brokers_without_listener(snapshot.faults)
        self._never_reached = never_reached_brokers(snapshot.faults)
        self._lost_peers = {
            each.subject.broker: each.subject.peers for each in problems if each.subject.peers
        }
        self._is_unknown = snapshot.authentication_fault is not None or snapshot.has_bootstrap_failed
        self._is_unreachable = snapshot.listener_fault is not None
        self._is_unanswered = snapshot.is_unanswered

    def of(self, broker: Broker) -> NodeHealth:
        if broker.id in self._without_listener:
            return NodeHealth(NodeCondition.NO_LISTENER)
        if broker.state is not BrokerState.UP:
            return NodeHealth(NodeCondition(broker.state), broker.outage_since or broker.since)
        health = self._observed(broker)
        controller = self._snapshot.controller
        if health.condition is NodeCondition.CUT_OFF and controller is not None:
            is_victim = broker.id in self._lost_peers.get(controller.id, ())
            return health._replace(condition=NodeCondition.STALE) if is_victim else health
        return (
            NodeHealth(NodeCondition.ISOLATED) if health.is_up and broker.id in self._lost_peers else health
        )

    def _observed(self, broker: Broker) -> NodeHealth:
        """Return what ktui's own connections show about a broker that the cluster lists as active."""
        if self._is_unknown:
            return NodeHealth(NodeCondition.UNKNOWN)
        if self._is_unreachable:
            return NodeHealth(NodeCondition.UNREACHABLE)
        if self._is_unanswered or broker.silent_since is not None:
            return NodeHealth(NodeCondition.NOT_RESPONDING, broker.outage_since)
        if broker.id in self._never_reached:
            return NodeHealth(NodeCondition.UNREACHABLE)
        if (since := cut_off_since(self._snapshot, broker.id)) is not None:
            return NodeHealth(NodeCondition.CUT_OFF, since)
        return NodeHealth(NodeCondition.UP, broker.since)


def cut_off_since(snapshot: ClusterSnapshot, broker: int) -> float | None:
    """Return when ktui found that a running broker has lost the controller, or None if it has not."""
    faults = (fault for fault in snapshot.faults if fault.what == CUT_OFF_FAULT and fault.broker == broker)
    since = next((fault.since for fault in faults), None)
    return None if since is None or _has_rejoined_after(snapshot, broker, since) else since


def _has_rejoined_after(snapshot: ClusterSnapshot, broker: int, at: float) -> bool:
    """Return whether a broker has registered in ZooKeeper again, which outdates an earlier comparison."""
    found = snapshot.broker(broker) if snapshot.mode is Mode.ZOOKEEPER else None
    return (
        found is not None and found.state is BrokerState.UP and found.since is not None and found.since > at
    )


def brokers_in(snapshot: ClusterSnapshot, condition: NodeCondition) -> frozenset[int]:
    """Return the IDs of the brokers that are in this state."""
    states = _BrokerStates(snapshot)
    return frozenset(broker.id for broker in snapshot.brokers if states.of(broker).condition is condition)


def count_brokers_up(snapshot: ClusterSnapshot, problems: Sequence[Problem] = ()) -> int:
    """Return the number of brokers that are displayed as up."""
    states = _BrokerStates(snapshot, problems)
    return sum(states.of(broker).is_up for broker in snapshot.brokers)


def voter_health(snapshot: ClusterSnapshot, voter: QuorumReplica) -> NodeHealth:
    """Return the state of a voter while the quorum has a leader."""
    if snapshot.quorum is not None and voter.id == snapshot.quorum.leader_id:
        return NodeHealth(NodeCondition.LEADER)
    replication = _replication_health(snapshot, voter)
    if replication.condition is NodeCondition.CAUGHT_UP:
        # A combined node votes long before its broker has recovered its logs.
        return NodeHealth(NodeCondition.UNKNOWN) if voter.id in just_failed_voters(snapshot) else replication
    probe = next((probe for probe in snapshot.controllers if probe.id == voter.id), None)
    is_lagging = replication.condition is NodeCondition.LAGGING
    broker = snapshot.broker(voter.id)
    own = NodeHealth(NodeCondition.UNKNOWN) if broker is None else broker_health(snapshot, broker)
    if is_lagging and own.condition is NodeCondition.NOT_RESPONDING:
        return own
    if is_lagging and probe is not None and probe.responds is False and _is_route_open(snapshot, probe):
        return probed_voter_health(snapshot, probe)
    if replication.condition is NodeCondition.REPLACED:
        return replication
    if own.condition is NodeCondition.MISSING and not (probe and probe.responds):
        return NodeHealth(NodeCondition.DOWN, own.since)
    return replication


def probed_voter_health(snapshot: ClusterSnapshot, probe: ControllerProbe) -> NodeHealth:
    """Return the state of a voter from a direct query. A silent combined node has one state for both roles."""
    if probe.responds and probe.is_replaced:
        return NodeHealth(NodeCondition.REPLACED)
    if probe.responds is not False:
        return NodeHealth(NodeCondition.RESPONDING if probe.responds else NodeCondition.UNREACHABLE)
    broker = None if probe.id is None else snapshot.broker(probe.id)
    if broker and (health := broker_health(snapshot, broker)).condition is NodeCondition.NOT_RESPONDING:
        return health
    is_last_broker = brokers_in(snapshot, NodeCondition.UP) == {probe.id}  # Its process is running.
    if is_last_broker or (probe.since is None and not _is_route_open(snapshot, probe)):
        return NodeHealth(NodeCondition.NOT_RESPONDING)
    return NodeHealth(NodeCondition.DOWN, (broker.outage_since if broker else None) or probe.since)


def has_running_controller(snapshot: ClusterSnapshot, broker: Broker) -> bool:
    """Return whether a missing broker is part of a combined node whose controller is up."""
    if broker.since is not None and snapshot.taken_at - broker.since <= 2 * MAX_VOTER_LAG_S:
        return False  # A voter that has just stopped still counts as caught up.
    if snapshot.has_no_controller:
        return any(probe.id == broker.id and probe.responds for probe in snapshot.controllers)
    if snapshot.quorum is None or snapshot.controller is None or snapshot.is_unanswered:
        return False
    return any(voter.id == broker.id and has_current_log(snapshot, voter) for voter in snapshot.quorum.voters)


def has_fetched_while_missing(snapshot: ClusterSnapshot, broker: Broker) -> bool:
    """Return whether a missing broker still fetches the metadata log, which proves that its process runs."""
    if snapshot.quorum is None or snapshot.is_unanswered or not is_fetching(snapshot.quorum, broker.id):
        return False
    age_s = replicas_of(snapshot.quorum, broker.id)[0].fetch_age_s or 0.0
    # The last fetch of a broker that has just stopped is recent too.
    return age_s <= _FETCH_INTERVAL_S and (
        broker.since is None or snapshot.taken_at - broker.since > MAX_FETCH_AGE_S
    )


def observer_health(snapshot: ClusterSnapshot, observer: QuorumReplica) -> NodeHealth:
    """Return the state of an observer. The leader keeps listing a broker for minutes after it has died."""
    replication = _replication_health(snapshot, observer)
    broker = snapshot.broker(observer.id)
    if broker is not None and replication.condition is not NodeCondition.REPLACED:
        health = broker_health(snapshot, broker)
        if health.condition in (NodeCondition.MISSING, NodeCondition.NOT_RESPONDING, NodeCondition.CUT_OFF):
            return health
    return replication


def without_down_controller(snapshot: ClusterSnapshot) -> ClusterSnapshot:
    """Return the snapshot without a controller that is down. Without ZooKeeper, brokers keep naming the last one."""
    controller = snapshot.controller
    if controller is None or controller.source == "quorum":
        return snapshot
    broker = snapshot.broker(controller.id)
    if broker is None or broker.id in brokers_without_listener(snapshot.faults):
        return snapshot
    if snapshot.is_metadata_frozen:
        is_down = broker.state is not BrokerState.UP or broker.silent_since is not None
    else:  # ZooKeeper may be down although ktui cannot tell.
        is_down = broker.state is BrokerState.MISSING and not snapshot.is_unanswered
    if not is_down:
        return snapshot
    return replace(snapshot, controller=None, controller_reason=f"no response from {broker.id}")


def is_zookeeper_suspected(snapshot: ClusterSnapshot) -> bool:
    """Return whether requests that depend on ZooKeeper get no response, and ktui cannot query it directly."""
    if SourceName.ZOOKEEPER in snapshot.sources:
        return False
    is_confirmed = any((fault.what, fault.where) == NO_ZOOKEEPER for fault in snapshot.faults)
    return not is_confirmed and any(
        fault.kind is FailureKind.ZOOKEEPER_SUSPECTED for fault in snapshot.faults
    )


def _is_route_open(snapshot: ClusterSnapshot, probe: ControllerProbe) -> bool:
    """Return whether another controller rules out that a firewall in front of all of them failed this query."""
    return probe.is_confirmed_down or any(other.responds for other in snapshot.controllers)


def _replication_health(snapshot: ClusterSnapshot, replica: QuorumReplica) -> NodeHealth:
    if snapshot.quorum is not None and replacement_of(snapshot.quorum, replica) is not None:
        return NodeHealth(NodeCondition.REPLACED)
    conditions = {True: NodeCondition.CAUGHT_UP, False: NodeCondition.LAGGING, None: NodeCondition.UNKNOWN}
    return NodeHealth(conditions[has_current_log(snapshot, replica)])
