"""Which voters count towards the majority. Before Kafka 3.3, their leader reports no times."""

from dataclasses import replace
from itertools import combinations, product

import pytest

from ktui.adapters.brokers.safe_to_stop.majority import (
    CONTROLLERS_UNKNOWN,
    ControllerQuorum,
    controller_quorum,
)
from ktui.adapters.cluster.model import ClusterSnapshot, ControllerProbe, Mode, Quorum, QuorumReplica
from tests.adapters.brokers.safe_to_stop.verdict_builders import voters
from tests.support.broker_faults import replica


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


def quorum_of(size: int, behind=(), **fields) -> ControllerQuorum:
    nodes = frozenset(range(1, size + 1))
    return ControllerQuorum(nodes, nodes.difference(behind), **fields)


@pytest.mark.parametrize("size", range(1, 7))
def test_majority_is_lost_unless_more_than_half_of_the_voters_remain(size) -> None:
    subsets = [frozenset(nodes) for count in range(4) for nodes in combinations(range(1, size + 1), count)]
    for behind, stopped in product(subsets, subsets[1:]):
        quorum = quorum_of(size, behind)
        left = size - len(behind | stopped)
        assert quorum.voter_counts_without(stopped) == (left, size)
        assert (quorum.majority_loss(stopped) is None) is (left > size / 2)
        assert quorum.majority_loss(frozenset({99})) is None


@pytest.mark.parametrize(
    ("size", "behind", "stopped", "awaited", "is_unavoidable"),
    [
        (1, (), {1}, (), True),
        (2, (), {1}, (), True),
        (2, (), {1, 2}, (), False),
        (2, (), {1, 99}, (), False),
        (2, (2,), {1}, (2,), False),
        (3, (3,), {1}, (3,), False),
        (3, (3,), {1, 2}, (), False),
        (4, (4,), {1}, (4,), False),
        (4, (4,), {1, 2}, (), False),
        (5, (4, 5), {1}, (4, 5), False),
        (5, (5,), {1, 2}, (5,), False),
        (5, (5,), {1, 2, 3}, (), False),
    ],
)
def test_lagging_voter_is_awaited_only_if_it_would_help(
    size, behind, stopped, awaited, is_unavoidable
) -> None:
    quorum = quorum_of(size, behind, replaced=tuple((node, "old") for node in behind))
    reason, unavoidable = quorum.majority_loss(frozenset(stopped))
    assert (reason.waits_for, unavoidable) == (awaited, is_unavoidable)
    assert dict(reason.replaced_voters) == dict.fromkeys(awaited, "old")


@pytest.mark.parametrize(
    ("size", "spare", "helps"), [(1, (8,), False), (1, (8, 9), True), (2, (8,), True), (2, (8, 9), True)]
)
def test_spare_controllers_help_if_they_make_at_least_three_voters(size, spare, helps) -> None:
    reason, is_unavoidable = quorum_of(size, non_voters=spare).majority_loss(frozenset({1}))
    assert (reason.non_voters, is_unavoidable) == (spare if helps else (), not helps)


@pytest.mark.parametrize(
    ("fields", "down"),
    [
        ({}, [3, 4]),
        ({"general": CONTROLLERS_UNKNOWN}, [4]),
        ({"general": CONTROLLERS_UNKNOWN, "silent": {2}}, [2, 4]),
        ({"are_all_known": False}, [3]),
    ],
)
def test_controller_is_down_only_on_evidence(fields, down) -> None:
    assert list(filter(quorum_of(3, (3,), **fields).is_down, range(1, 5))) == down


@pytest.mark.parametrize(
    ("mode", "ids", "are_all_known"),
    [
        (Mode.ZOOKEEPER, (), True),
        (Mode.KRAFT, (), False),
        (Mode.KRAFT, (1,), True),
        (Mode.KRAFT, (1, 2), True),
        (Mode.KRAFT, (1, None), False),
    ],
)
def test_voters_without_a_leader_are_known_only_if_each_is_identified(mode, ids, are_all_known) -> None:
    probes = tuple(ControllerProbe(node, "c:9093", True) for node in ids)
    quorum = controller_quorum(ClusterSnapshot(mode=mode, controllers=probes, has_no_controller=True))
    assert (quorum.voters, quorum.are_all_known, quorum.general.is_so_now) == (
        set(ids) - {None},
        are_all_known,
        True,
    )


@pytest.mark.parametrize("is_unsupported", [False, True])
def test_hidden_quorum_is_permanent_only_if_the_server_cannot_describe_it(
    is_unsupported, monkeypatch
) -> None:
    monkeypatch.setattr(ClusterSnapshot, "is_controller_unsupported", is_unsupported)
    quorum = controller_quorum(ClusterSnapshot(mode=Mode.KRAFT))
    assert (quorum.general.is_permanent, quorum.are_all_known) == (is_unsupported, False)


def test_leader_alone_is_no_majority() -> None:
    nodes = tuple(replica(node, age_s=60) for node in range(3_001, 3_004))
    lost = controller_quorum(
        ClusterSnapshot(quorum=Quorum(3_002, 1, 5, nodes, (replica(3_003, "new"),)))
    ).general
    assert (lost.waits_for, lost.is_so_now, lost.replaced_voters) == (
        (3_001, 3_003),
        True,
        ((3_003, "disk-3003"),),
    )


def test_voter_that_follows_the_leader_is_not_silent_behind_a_firewall() -> None:
    probes = tuple(ControllerProbe(node, "c:9093", node == 101) for node in (101, 102, 103))
    assert controller_quorum(ClusterSnapshot(quorum=voters(0, 0, 9), controllers=probes)).silent == {103}


def test_voter_with_an_unknown_position_does_not_count() -> None:
    nodes = tuple(QuorumReplica(node, None, None, None) for node in (1, 2))
    assert controller_quorum(ClusterSnapshot(quorum=Quorum(1, 1, 5, nodes, ()))).able == {1}
