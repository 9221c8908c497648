"""Which voters count towards the majority. Before Kafka 3.3, their leader reports no times."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot, Quorum, QuorumReplica
from ktui.adapters.restarts.majority import controller_quorum


def test_only_a_voter_with_a_current_log_counts() -> None:
    voters = (
        QuorumReplica(1, 10**6, 0, None),
        QuorumReplica(2, 10**6, 0, None),
        QuorumReplica(3, 0, 10**6, None),
    )
    assert controller_quorum(ClusterSnapshot(quorum=Quorum(1, 1, 10**6, voters, ()))).able == {1, 2}


@pytest.mark.parametrize(("age_s", "able"), [(1.9, {1, 2}), (2.0, {1, 2}), (2.1, {1})])
def test_voter_counts_as_caught_up_for_two_seconds(age_s, able) -> None:
    voters = tuple(replace(QuorumReplica(node, 5, 0, None), caught_up_age_s=age_s) for node in (1, 2))
    assert controller_quorum(ClusterSnapshot(quorum=Quorum(1, 1, 5, voters, ()))).able == able
