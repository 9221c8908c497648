"""Pure functions that derive the verdicts on stopping nodes from a cluster snapshot."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import chain
from typing import Final

from ktui.adapters.brokers.safe_to_stop.majority import (
    CONTROLLERS_UNKNOWN,
    ControllerQuorum,
    controller_quorum,
)
from ktui.adapters.brokers.safe_to_stop.model import (
    MissingEvidence,
    NodeRole,
    Precondition,
    ReasonKind,
    StopAssessment,
    StopVerdict,
    UnsafeReason,
)
from ktui.adapters.brokers.safe_to_stop.outages import split_outages
from ktui.adapters.brokers.safe_to_stop.preconditions import (
    VERIFIED,
    Blocks,
    ProbeResults,
    check_broker,
    check_cluster,
    unverified_blocks,
)
from ktui.adapters.brokers.safe_to_stop.survey import StopSurvey, merge_reasons, sort_by_severity
from ktui.adapters.cluster.broker_shares import EMPTY_SHARE
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.problems.node_states import NodeCondition, brokers_in
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits

_NO_LISTENER: Final = "the broker is running, but lacks ktui's listener; connect through another one"


def assess_stop(
    snapshot: ClusterSnapshot,
    nodes: Collection[int] | None = None,
    *,
    responding: Collection[int] | None = None,
    margin: int = 0,
    evidence: ProbeResults | None = None,
    limits: ProblemLimits = NO_LIMITS,
) -> StopAssessment:
    """Assess whether these nodes may be stopped together or, if `nodes` is None, whether each may be stopped alone.

    `responding` are the brokers that respond now. `margin` is the number of in-sync replicas to keep above min
    ISR, where a topic has enough. `limits` names the topics whose outage is accepted. Without `responding` and
    `evidence`, the result is a preview from the snapshot: its blocks are real, but a yes must be confirmed by a
    `StopCheck` before it is shown.
    """
    controllers = controller_quorum(snapshot)
    known = node_ids(snapshot)
    requested = known if nodes is None else frozenset(nodes)
    stopped = _stopped_nodes(snapshot, controllers)
    running = (requested & known) - stopped
    stop_of = {node: running if nodes is not None else frozenset((node,)) for node in running}
    verdicts = [
        StopVerdict(node, _node_role(snapshot, controllers, node), is_away=True)
        for node in requested & stopped
    ]
    # During a controller election, no node reports who the controllers are.
    unknown_blocks = (controllers.general or CONTROLLERS_UNKNOWN,)
    verdicts += [StopVerdict(node, NodeRole.CONTROLLER, unknown_blocks) for node in requested - known]
    verdicts += _assess_running_nodes(snapshot, controllers, stop_of, responding, margin, evidence, limits)
    verdicts.sort(key=lambda verdict: (verdict.role is NodeRole.CONTROLLER, verdict.id))
    return StopAssessment(tuple(verdicts), nodes is not None)


def _assess_running_nodes(
    snapshot: ClusterSnapshot,
    controllers: ControllerQuorum,
    stop_of: Mapping[int, frozenset[int]],
    responsive: Collection[int] | None,
    margin: int,
    evidence: ProbeResults | None,
    limits: ProblemLimits,
) -> Iterator[StopVerdict]:
    """Yield a verdict for each running node. `stop_of` maps a node to all nodes that stop with it."""
    up = frozenset(broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP)
    responding = up if responsive is None else up.intersection(responsive)
    survey = StopSurvey(stop_of, responding, margin)
    survey.scan(snapshot.topics)
    harms = survey.reasons()
    has_lists = survey.has_replica_lists
    cluster_checks = check_cluster(snapshot, controllers, responding, evidence)
    unlisted = brokers_in(snapshot, NodeCondition.NO_LISTENER)
    silent = (up - responding) | unlisted
    for node, stop in stop_of.items():
        checks = dict(cluster_checks)
        node_harms = _with_silent(harms.get(node, ()), silent)
        checked: set[Precondition] = set()
        if snapshot.broker(node) is not None:
            checks |= check_broker(
                snapshot, node, up - responding - stop, evidence, has_replica_lists=has_lists
            )
            checks[Precondition.METADATA] += _stale_broker_blocks(snapshot, stop)
            if node in unlisted:
                checks[Precondition.METADATA] += unverified_blocks(MissingEvidence.METADATA, _NO_LISTENER)
            checked.add(Precondition.PARTITIONS)
        is_voter = node in controllers.voters and controllers.leader is not None
        if is_voter:
            checked.add(Precondition.QUORUM)
            if controllers.general is None and (lost := controllers.majority_loss(stop)) is not None:
                node_harms.append(lost)
        avoidable = (reason for reason, is_unavoidable in node_harms if not is_unavoidable)
        outages = (reason for reason, is_unavoidable in node_harms if is_unavoidable)
        unaccepted, accepted = split_outages(outages, snapshot, limits)
        yield StopVerdict(
            id=node,
            role=_node_role(snapshot, controllers, node),
            blocks=sort_by_severity(chain(avoidable, unaccepted, *checks.values())),
            warnings=sort_by_severity(accepted),
            leaders=snapshot.shares.get(node, EMPTY_SHARE).leaders,
            one_from_refusing=survey.one_from_refusing[node],
            one_from_offline=survey.one_from_offline[node],
            is_active=node == _active_controller_id(snapshot, controllers),
            controllers_left=controllers.voter_counts_without(stop) if is_voter else None,
            checked=frozenset((*checks, *checked)),
        )


def _stale_broker_blocks(snapshot: ClusterSnapshot, stop: frozenset[int]) -> Blocks:
    """Return a block if a remaining broker misses the controller's updates, and so could not take over as leader."""
    stale = tuple(sorted(brokers_in(snapshot, NodeCondition.CUT_OFF) - stop))
    controller = snapshot.controller if snapshot.mode is Mode.ZOOKEEPER else None
    if not stale or (controller is not None and stop == {controller.id}):
        return VERIFIED  # The next controller may reach every broker.
    return (
        UnsafeReason(ReasonKind.UNKNOWN, waits_for=stale, unseen=MissingEvidence.METADATA, is_so_now=True),
    )


def _with_silent(
    harms: Iterable[tuple[UnsafeReason, bool]], silent: frozenset[int]
) -> list[tuple[UnsafeReason, bool]]:
    """Mark the harms that wait for one of these brokers."""
    return [
        (replace(reason, awaits_response=not silent.isdisjoint(reason.waits_for)), is_unavoidable)
        for reason, is_unavoidable in harms
    ]


def with_blocks(assessment: StopAssessment, blocks: Iterable[UnsafeReason]) -> StopAssessment:
    """Return the assessment with these blocks added to every verdict."""
    added = tuple(blocks)
    verdicts = (
        replace(verdict, blocks=merge_reasons((*verdict.blocks, *added))) for verdict in assessment.verdicts
    )
    return replace(assessment, verdicts=tuple(verdicts))


def node_ids(snapshot: ClusterSnapshot) -> frozenset[int]:
    """Return the IDs of all brokers and of the controllers that are currently known."""
    return controller_quorum(snapshot).voters.union(broker.id for broker in snapshot.brokers)


def combine_verdicts(together: StopAssessment) -> StopVerdict:
    """Merge the verdicts of nodes that stop together into one, counting each partition once.

    The result has the ID and role of the first node.
    """
    first = together.verdicts[0]
    blocks = merge_reasons(reason for verdict in together.verdicts for reason in verdict.blocks)
    warnings = merge_reasons(reason for verdict in together.verdicts for reason in verdict.warnings)
    checked = frozenset(precondition for verdict in together.verdicts for precondition in verdict.checked)
    return StopVerdict(first.id, first.role, blocks, warnings, checked=checked)


def _stopped_nodes(snapshot: ClusterSnapshot, controllers: ControllerQuorum) -> frozenset[int]:
    """Return the nodes that are down in every role. A combined node still votes while its broker recovers its logs."""
    if snapshot.is_metadata_frozen or controllers.general is not None:
        # ktui may be on the minority side of a partition, and the silent nodes may be serving.
        return frozenset()
    dedicated = (controllers.silent & controllers.voters) - {broker.id for broker in snapshot.brokers}
    missing = brokers_in(snapshot, NodeCondition.MISSING)
    return dedicated.union(filter(controllers.is_down, missing))


def _active_controller_id(snapshot: ClusterSnapshot, controllers: ControllerQuorum) -> int | None:
    if snapshot.mode is Mode.ZOOKEEPER and snapshot.controller is not None:
        return snapshot.controller.id
    return controllers.leader


def _node_role(snapshot: ClusterSnapshot, controllers: ControllerQuorum, node: int) -> NodeRole:
    """Return whether a node is a broker, a controller or both."""
    if node not in controllers.voters:
        return NodeRole.BROKER
    return NodeRole.CONTROLLER if snapshot.broker(node) is None else NodeRole.BOTH
