"""Finds the verdicts in a snapshot. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from ktui.adapters.cluster.broker_shares import NOTHING
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.stopping.majority import CONTROLLERS_UNSEEN, Controllers, controllers_of
from ktui.adapters.stopping.model import Judgement, Reason, ReasonKind, Role, Unseen, Verdict
from ktui.adapters.stopping.survey import Survey, merged, worst_first


def judge(
    snapshot: ClusterSnapshot,
    nodes: Collection[int] | None = None,
    *,
    answering: Collection[int] | None = None,
    margin: int = 0,
) -> Judgement:
    """May these nodes be stopped together; None: may each node of the cluster be stopped by itself.

    `answering`: the brokers that answer now; None: all that are up. `margin`: how many more copies than the minimum
    have to stay in sync, where a topic has enough.
    """
    controllers = controllers_of(snapshot)
    known = node_ids(snapshot)
    asked = known if nodes is None else frozenset(nodes)
    away = _away(snapshot, controllers)
    running = (asked & known) - away
    stop_of = {node: running if nodes is not None else frozenset((node,)) for node in running}
    up = frozenset(broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP)
    heard = up if answering is None else up.intersection(answering)
    survey = Survey(stop_of, heard, margin)
    survey.look_at(snapshot.topics)
    reasons = survey.reasons()
    nobody_decides = [] if controllers.general is None else [(controllers.general, False)]
    verdicts = [Verdict(node, _role(snapshot, controllers, node), is_away=True) for node in asked & away]
    # While the controllers elect a leader, nobody tells who they are.
    not_known = (controllers.general or CONTROLLERS_UNSEEN,)
    verdicts += [Verdict(node, Role.CONTROLLER, not_known) for node in asked - known]
    for node, stop in stop_of.items():
        found = [*reasons.get(node, ()), *nobody_decides]
        if snapshot.broker(node) is not None:
            found.extend((reason, False) for reason in _unseen(snapshot, up - heard - stop))
        is_voter = node in controllers.voters and controllers.leader is not None
        if is_voter and (lost := controllers.without(stop)) is not None:
            found.append(lost)
        verdicts.append(
            Verdict(
                node,
                _role(snapshot, controllers, node),
                worst_first(reason for reason, is_unavoidable in found if not is_unavoidable),
                worst_first(reason for reason, is_unavoidable in found if is_unavoidable),
                snapshot.shares.get(node, NOTHING).leaders,
                survey.one_from_refusing[node],
                survey.one_from_offline[node],
                is_active=node == _active(snapshot, controllers),
                controllers_left=controllers.left_without(stop) if is_voter else None,
            )
        )
    verdicts.sort(key=lambda verdict: (verdict.role is Role.CONTROLLER, verdict.id))
    return Judgement(tuple(verdicts), nodes is not None)


def node_ids(snapshot: ClusterSnapshot) -> frozenset[int]:
    """Brokers, and the controllers that are known now."""
    return controllers_of(snapshot).voters.union(broker.id for broker in snapshot.brokers)


def as_one(together: Judgement) -> Verdict:
    """What the stop of all of them does, with each partition once; it has the id of the first."""
    first = together.verdicts[0]
    blocks = merged(reason for verdict in together.verdicts for reason in verdict.blocks)
    warnings = merged(reason for verdict in together.verdicts for reason in verdict.warnings)
    return Verdict(first.id, first.role, blocks, warnings)


def _away(snapshot: ClusterSnapshot, controllers: Controllers) -> frozenset[int]:
    silent = (controllers.silent & controllers.voters) - {broker.id for broker in snapshot.brokers}
    return silent.union(broker.id for broker in snapshot.brokers if broker.state is BrokerState.MISSING)


def _active(snapshot: ClusterSnapshot, controllers: Controllers) -> int | None:
    if snapshot.mode is Mode.ZOOKEEPER and snapshot.controller is not None:
        return snapshot.controller.id
    return controllers.leader


def _role(snapshot: ClusterSnapshot, controllers: Controllers, node: int) -> Role:
    if node not in controllers.voters:
        return Role.BROKER
    return Role.CONTROLLER if snapshot.broker(node) is None else Role.BOTH


def _unseen(snapshot: ClusterSnapshot, unheard: Collection[int]) -> Iterator[Reason]:
    """What may be wrong with partitions without our knowing."""
    if unheard:
        yield Reason(ReasonKind.UNKNOWN, waits_for=tuple(sorted(unheard)), unseen=Unseen.BROKERS)
    if snapshot.sees_no_topic or snapshot.hides_topics or not snapshot.is_loaded:
        yield Reason(ReasonKind.UNKNOWN, unseen=Unseen.TOPICS)
