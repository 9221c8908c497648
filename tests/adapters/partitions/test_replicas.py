"""Draining a broker and changing the replication factor."""

from collections import Counter
from functools import partial

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.partitions.model import ClusterLayout, PartitionState, PlacementPlan, Replicas
from ktui.adapters.partitions.replicas import plan_drain, plan_replication_factor
from tests.adapters.partitions.layouts import after_bytes, build, disk, parse, with_broker, with_partition

OFF_3 = parse("8@1,3 6@2,3 4@3,4 2@1,2 5@1,4", 4)
CORDONED = (disk(1_000, 0, is_cordoned=True),)


def target_replicas(plan: PlacementPlan) -> list[Replicas]:
    return [move.after for move in plan.moves]


def received(plan: PlacementPlan) -> Counter[int]:
    return Counter(broker for move in plan.moves for broker in move.added)


def unreadable(layout: ClusterLayout, *brokers: int) -> ClusterLayout:
    for broker in brokers:
        layout = with_broker(layout, broker, directories=(), stored_bytes=None)
    return layout


def test_drain_moves_an_additional_partition_to_keep_the_remaining_brokers_balanced() -> None:
    plan = plan_drain(OFF_3, 3)
    assert (after_bytes(plan), plan.moved_bytes, len(plan.moves)) == ([17, 16, 0, 17], 20, 4)
    assert plan.notes == (
        "To keep the remaining disks even, the plan also moves 1 partition with no replica on broker 3: t-3.",
    )


def test_broker_drain_leaves_other_topics_and_unselected_partitions_alone() -> None:
    other_topic = with_partition(with_partition(OFF_3, 3, partition=("u", 0)), 4, partition=("u", 1))
    assert {move.partition[0] for move in plan_drain(other_topic, 3).moves} == {"t"}
    assert plan_drain(OFF_3, 3, {("t", index) for index in range(3)}).moved_bytes == 18
    assert [move.partition for move in plan_drain(OFF_3, 3, {("t", 1)}).moves] == [("t", 1)]


def test_drain_leaves_an_existing_imbalance_between_other_brokers_alone() -> None:
    assert target_replicas(plan_drain(parse("100@1 " + "5@2 " * 40, 3), 1)) == [(3,)]


def test_cordoned_broker_receives_no_replicas() -> None:
    layout = with_broker(parse("10@1 10@1 50@2", 3), 3, directories=CORDONED)
    assert target_replicas(plan_drain(layout, 1)) == [(2,), (2,)]
    assert target_replicas(plan_replication_factor(layout, 2)) == [(1, 2), (1, 2), (2, 1)]
    with pytest.raises(ConfigError, match="remaining brokers are cordoned or offline"):
        plan_replication_factor(layout, 3)


@pytest.mark.slow
def test_placement_of_many_small_replicas_respects_the_disk_limit() -> None:
    layout = build([(1, (1,))] * 500 + [(100, (3,))], {1: 1_000, 2: 1_000, 3: 1_000})
    layout = with_broker(layout, 2, directories=(disk(1_000, 800),))
    assert received(plan_drain(layout, 1)) == {2: 50, 3: 450}


def test_drain_is_refused_if_the_replicas_do_not_fit_within_the_disk_limit() -> None:
    layout = parse("40@1 50@2", 2, 100)
    with pytest.raises(ConfigError, match=r"limit of 85% leaves no room for t-0 on broker 2\. Raise"):
        plan_drain(layout, 1)
    assert target_replicas(plan_drain(layout, 1, limit=0.9)) == [(2,)]


def test_full_disks_block_adding_replicas_but_not_removing_them() -> None:
    layout = parse("45@1,2 45@2,3 45@3,1 1@1", 3, 100)
    assert after_bytes(plan_replication_factor(layout, 1, limit=0.01)) == [46, 45, 45]
    for plan in (partial(plan_replication_factor, layout, 2), partial(plan_drain, layout, 1, {("t", 3)})):
        with pytest.raises(ConfigError, match="Raise the limit with --limit"):
            plan()
        assert plan(limit=0.91).moved_bytes == 1


def test_drain_is_refused_if_the_only_broker_that_preserves_rack_spread_is_too_full() -> None:
    layout = parse("40@1,3 50@2", 4, 100, racks="aabb")
    with pytest.raises(ConfigError, match="any other broker would reduce its rack spread"):
        plan_drain(layout, 1)


def test_drain_plan_warns_about_rack_spread_if_the_broker_is_the_last_in_its_rack() -> None:
    plan = plan_drain(parse("10@1,2", 3, racks="abb"), 1)
    assert target_replicas(plan) == [(3, 2)]
    assert "The rack spread of 1 partition gets worse" in plan.notes[0]


def test_drain_distributes_empty_replicas_equally_regardless_of_disk_usage() -> None:
    assert received(plan_drain(parse("0@1 " * 10 + "500@2 1@3", 3), 1)) == {2: 5, 3: 5}


def test_drain_evens_out_replica_counts_if_partition_sizes_are_unknown() -> None:
    layout = unreadable(parse("0@1 0@1 0@1 0@2", 3), 1, 2, 3)
    for index in range(4):
        layout = with_partition(layout, index, size=None)
    plan = plan_drain(layout, 1)
    assert (received(plan), plan.brokers) == ({2: 1, 3: 2}, ())
    assert "The size of 3 partitions is unknown" in plan.notes[0]
    assert plan.notes[1] == "The plan cannot check disk space or cordons on brokers 2 and 3."


def test_drain_prefers_a_half_full_broker_to_one_with_unknown_disk_usage() -> None:
    assert target_replicas(plan_drain(unreadable(parse("10@1 500@2", 3), 3), 1)) == [(2,)]


def test_drain_plan_for_a_dead_broker_warns_that_leaderless_partitions_cannot_be_copied() -> None:
    layout = with_broker(parse("50@1,2 9@1 100@3", 4), 1, is_up=False, directories=(), stored_bytes=None)
    plan = plan_drain(with_partition(layout, 1, size=None, state=PartitionState.OFFLINE), 1)
    assert target_replicas(plan)[0] == (4, 2)
    assert "Reassigning 1 partition cannot finish while there is no leader to copy from." in plan.notes


def test_drain_plan_warns_if_only_some_brokers_have_a_rack() -> None:
    plan = plan_drain(with_broker(parse("10@1", 3), 1, rack="a"), 1)
    assert "broker.rack is not set on brokers 2 and 3" in plan.notes[0]


def test_planning_fails_if_there_are_too_few_brokers_or_the_named_broker_does_not_exist() -> None:
    with pytest.raises(ConfigError, match="t needs 2 replicas, but only 1 broker remains without broker 1"):
        plan_drain(parse("1@1,2", 2), 1)
    with pytest.raises(ConfigError, match="Broker 7 does not exist"):
        plan_drain(OFF_3, 7)
    for factor in (0, 5):
        with pytest.raises(ConfigError, match=r"the number of brokers that are up \(4\)"):
            plan_replication_factor(OFF_3, factor)


def test_raising_the_replication_factor_spreads_new_replicas_across_racks() -> None:
    assert target_replicas(plan_replication_factor(parse("5@1 9@3,4", 4, racks="aabb"), 2)) == [(1, 3)]
    (after,) = target_replicas(plan_replication_factor(parse("5@1", 4, racks="aabb"), 3))
    assert (after[0], sorted(Counter("aabb"[broker - 1] for broker in after).values())) == (1, [1, 2])


@pytest.mark.parametrize(
    ("isr", "is_up", "factor", "left"),
    [
        ((1, 2, 3), True, 2, (1, 3)),
        ((1, 2, 3), True, 1, (1,)),
        ((1, 2), True, 2, (1, 2)),
        ((1, 2, 3), False, 2, (2, 3)),
        ((1,), False, 1, (1,)),
    ],
    ids=["crowded rack", "leader stays", "out of sync", "dead leader", "last in sync"],
)
def test_lowering_the_replication_factor_prefers_to_keep_healthy_replicas_in_different_racks(
    isr: Replicas, is_up: bool, factor: int, left: Replicas
) -> None:
    layout = with_broker(with_partition(parse("5@1,2,3", 3, racks="aab"), 0, isr=isr), 1, is_up=is_up)
    plan = plan_replication_factor(layout, factor)
    assert (target_replicas(plan), plan.moved_bytes) == ([left], 0)


def test_plan_warns_if_a_lower_replication_factor_leaves_a_topic_on_a_single_broker() -> None:
    (note,) = plan_replication_factor(parse("5@1,2 5@1,3 " * 3, 3), 1).notes
    assert "broker 1 will hold 6 of 6 replicas of t (now 6 of 12)" in note
    assert not plan_replication_factor(parse("5@1,2 5@2,3 5@3,1 " * 2, 3), 1).notes
