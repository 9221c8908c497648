"""Determines which KRaft controllers are caught up with the leader's log, and which are lagging."""

from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot, QuorumReplica

MAX_VOTER_LAG_S: Final = 5.0
"""The time within which a replica must have had the whole log to count as caught up."""
MAX_VOTER_LAG_RECORDS: Final = 100
"""The maximum lag in records for a replica to count as caught up, used if its time lag is unknown."""


def is_caught_up(replica: QuorumReplica) -> bool | None:
    """Return whether a quorum replica is caught up with the leader's log, or None if that is unknown."""
    if replica.caught_up_age_s is not None:
        return replica.caught_up_age_s <= MAX_VOTER_LAG_S
    return None if replica.lag_records is None else replica.lag_records <= MAX_VOTER_LAG_RECORDS


def has_current_log(snapshot: ClusterSnapshot, replica: QuorumReplica) -> bool | None:
    """Return whether a quorum replica is caught up, or None if that is unknown.

    Unlike `is_caught_up`, this returns False if the leader has not heard from the replica since it was elected,
    unless the election was very recent.
    """
    caught_up = is_caught_up(replica)
    leader = snapshot.controller
    if caught_up is None and replica.log_end_offset is None and leader is not None:
        is_new = leader.since is not None and snapshot.taken_at - leader.since <= MAX_VOTER_LAG_S
        return None if is_new else False
    return caught_up


def lagging_voters(snapshot: ClusterSnapshot) -> tuple[QuorumReplica, ...]:
    """Return the voters that lag behind the leader's log, because they are down, cut off or too slow."""
    quorum = snapshot.quorum
    if quorum is None:
        return ()
    others = (voter for voter in quorum.voters if voter.id != quorum.leader_id)
    return tuple(voter for voter in others if has_current_log(snapshot, voter) is False)
