"""Tells the quorum replicas of one node apart.

Kafka identifies a replica by its node ID and its directory ID. A node that returns with an empty disk is therefore
a new replica. The leader keeps listing the old one: an observer for five minutes, and a voter until it is removed.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace
from math import inf
from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot, Quorum, QuorumReplica
from ktui.adapters.cluster.problems.quorum_lag import MAX_VOTER_LAG_S

MAX_FETCH_AGE_S: Final = 5.0
"""The time within which a running node fetches the metadata log. It normally does so twice per second."""
_MIN_RESTART_S: Final = 2.0
"""Two replicas whose last fetches are closer than this are two processes with the same node ID."""


def is_dynamic(quorum: Quorum) -> bool:
    """Return whether the voters can be changed (kraft.version=1). Only then do they have directory IDs."""
    return any(voter.directory_id is not None for voter in quorum.voters)


def has_vacancy(quorum: Quorum) -> bool:
    """Return whether a dynamic quorum has an even number of voters, as it does halfway through a replacement."""
    return is_dynamic(quorum) and len(quorum.voters) % 2 == 0


def replicas_of(quorum: Quorum, node: int) -> list[QuorumReplica]:
    """Return the voter and the observers that have this node ID, the one that fetched last first."""
    return sorted((each for each in (*quorum.voters, *quorum.observers) if each.id == node), key=_fetch_age_s)


def replacement_of(quorum: Quorum, replica: QuorumReplica) -> QuorumReplica | None:
    """Return the replica on the node's new disk, or None if this replica's disk has not been replaced."""
    newest = next(iter(replicas_of(quorum, replica.id)), replica)
    is_other_disk = None not in (replica.directory_id, newest.directory_id) and newest is not replica
    return newest if is_other_disk and _fetch_age_s(newest) + _MIN_RESTART_S < _fetch_age_s(replica) else None


def replaced_voters(quorum: Quorum) -> Iterator[QuorumReplica]:
    """Yield the voters whose node has returned with another disk. They can never vote again."""
    return (voter for voter in quorum.voters if replacement_of(quorum, voter) is not None)


def is_fetching(quorum: Quorum, node: int) -> bool | None:
    """Return whether a node fetches the metadata log from the leader, or None if the leader reports no times."""
    newest = next(iter(replicas_of(quorum, node)), None)
    if newest is None or newest.fetch_age_s is None:
        return False if newest is None or newest.log_end_offset is None else None
    return newest.fetch_age_s <= MAX_FETCH_AGE_S


def has_lost_majority(quorum: Quorum) -> bool:
    """Return whether so many voters have stopped fetching that they could have elected another leader."""
    followers = (voter for voter in quorum.voters if voter.id != quorum.leader_id)
    return 2 * sum(is_fetching(quorum, voter.id) is False for voter in followers) > len(quorum.voters)


def with_combined_observers(quorum: Quorum, combined: Collection[tuple[int, str | None]]) -> Quorum:
    """Return the quorum with the observers that have these node IDs and directory IDs marked as combined nodes."""
    if not combined:
        return quorum
    observers = (
        replace(each, is_combined=(each.id, each.directory_id) in combined) for each in quorum.observers
    )
    return replace(quorum, observers=tuple(observers))


def controllers_to_add(snapshot: ClusterSnapshot) -> Iterator[int]:
    """Yield the running controllers that do not vote, although the quorum lacks a voter."""
    quorum = snapshot.quorum
    if quorum is None or not snapshot.brokers_loaded:
        return
    for node in sorted({each.id for each in quorum.observers} - {each.id for each in quorum.voters}):
        current, *previous = replicas_of(quorum, node)
        is_controller = current.is_combined or snapshot.broker(node) is None
        if (
            is_controller
            and is_fetching(quorum, node)
            and (has_vacancy(quorum) or (previous and is_dynamic(quorum)))
        ):
            yield node


def _fetch_age_s(replica: QuorumReplica) -> float:
    return inf if replica.fetch_age_s is None else replica.fetch_age_s


def just_failed_voters(snapshot: ClusterSnapshot) -> frozenset[int]:
    """Return the combined nodes whose broker has just failed. The quorum still reports their voters as caught up."""
    if snapshot.quorum is None:
        return frozenset()
    since = snapshot.taken_at - 2 * MAX_VOTER_LAG_S
    failed = [each.id for each in snapshot.brokers if (each.outage_since or since) > since]
    return frozenset([voter.id for voter in snapshot.quorum.voters if voter.id in failed])
