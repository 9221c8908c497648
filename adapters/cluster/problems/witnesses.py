"""Decides whether ktui, the controller and its peers each see a broker. In a network partition they disagree."""

from collections.abc import Iterable
from typing import NamedTuple

from ktui.adapters.cluster.broker_shares import EMPTY_SHARE
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.problems.node_states import (
    NodeCondition,
    broker_health,
    cut_off_since,
)
from ktui.adapters.cluster.problems.quorum_replicas import is_fetching
from ktui.adapters.problems.model import Problem


class Witnesses(NamedTuple):
    """Whether each party is in contact with a broker, or None if that is unknown."""

    ktui: bool | None
    controller: bool | None
    peers: bool | None


def witnesses_of(snapshot: ClusterSnapshot, broker: Broker, problems: Iterable[Problem]) -> Witnesses:
    """Return who sees a broker. Its registration and its ISRs are no evidence while they cannot change."""
    condition = broker_health(snapshot, broker).condition
    if condition is NodeCondition.UNKNOWN:
        return Witnesses(None, None, None)
    if condition is NodeCondition.NO_LISTENER:
        return Witnesses(False, True, None)
    responds = condition not in (
        NodeCondition.NOT_RESPONDING,
        NodeCondition.UNREACHABLE,
        NodeCondition.MISSING,
    )
    responds |= broker.state is BrokerState.MISSING and cut_off_since(snapshot, broker.id) is not None
    if snapshot.is_metadata_frozen or snapshot.is_unanswered:
        return Witnesses(responds, None, None)
    is_isolated = _is_isolated(broker, problems)
    share = snapshot.shares.get(broker.id, EMPTY_SHARE)
    follows = share.in_sync > share.leaders and condition not in (NodeCondition.CUT_OFF, NodeCondition.FENCED)
    return Witnesses(
        responds, _is_seen_by_controller(snapshot, broker), False if is_isolated else follows or None
    )


def _is_isolated(broker: Broker, problems: Iterable[Problem]) -> bool:
    return any(each.subject.broker == broker.id and each.subject.peers for each in problems)


def _is_seen_by_controller(snapshot: ClusterSnapshot, broker: Broker) -> bool:
    if cut_off_since(snapshot, broker.id) is not None:
        return False
    is_active = broker.state in (BrokerState.UP, BrokerState.SHUTTING_DOWN)
    return is_active or (snapshot.quorum is not None and bool(is_fetching(snapshot.quorum, broker.id)))
