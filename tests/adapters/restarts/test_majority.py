"""Which voters count towards the majority if their leader reports no times, as before Kafka 3.3."""

from __future__ import annotations

from ktui.adapters.cluster.model import ClusterSnapshot, Quorum, QuorumReplica
from ktui.adapters.restarts.majority import controller_quorum


def test_only_a_voter_with_a_current_log_counts() -> None:
    voters = (
        QuorumReplica(1, 10**6, 0, None),
        QuorumReplica(2, 10**6, 0, None),
        QuorumReplica(3, 0, 10**6, None),
    )
    assert controller_quorum(ClusterSnapshot(quorum=Quorum(1, 1, 10**6, voters, ()))).able == {1, 2}
