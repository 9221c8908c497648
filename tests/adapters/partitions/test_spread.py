"""Topic spread, leaders and racks in every kind of plan, on seeded realistic clusters and in known cases."""

from collections import Counter
from math import ceil
from random import Random

import pytest

from ktui.adapters.partitions.balance import plan_balance
from ktui.adapters.partitions.model import BalanceGoal, PlacementPlan
from ktui.adapters.partitions.replicas import plan_drain, plan_replication_factor
from tests.adapters.partitions.layouts import after_bytes, applied, disk, parse, with_broker, with_partition
from tests.adapters.partitions.realistic import GB, Cluster, random_cluster, topic

EVEN = BalanceGoal()
SEEDS = [seed if 0 < seed <= 8 else pytest.param(seed, marks=pytest.mark.extended) for seed in range(60)]


def check_spread(before: Cluster, plan: PlacementPlan, drained: int | None = None) -> Cluster:
    """Check the plan's leader counts, and that only racks take a broker above its share. Return the result."""
    after = before.after(plan)
    brokers = set(range(1, after.brokers + 1)) - {drained}
    counts = after.replicas()
    totals = Counter[str]()
    for (name, _), count in counts.items():
        totals[name] += count
    is_forced = False
    for move in plan.moves:
        name = move.partition[0]
        cap = ceil(1.25 * totals[name] / len(brokers))
        for broker in (broker for broker in move.added if counts[name, broker] > cap):
            is_forced = True
            assert after.racks, move
            rack_mates = {other for other in brokers if not (other - broker) % after.racks}
            assert all(counts[name, other] >= cap for other in rack_mates - set(move.after)), move
    assert is_forced == any("uneven topic spread" in note for note in plan.notes)
    old = before.leaders()
    new = after.leaders()
    assert all(
        (one.before_leaders, one.after_leaders) == (old[one.broker], new[one.broker]) for one in plan.brokers
    )
    return after


@pytest.mark.parametrize("seed", SEEDS)
def test_balanced_cluster_gets_no_reassignments(seed: int) -> None:
    cluster = random_cluster(seed, is_even=True)
    plan = plan_balance(cluster.layout(), EVEN)
    assert (plan.moves, plan.reachable, plan.notes) == ((), True, ())
    assert {usage.capacity_bytes for usage in plan.brokers} == {cluster.disks * cluster.disk_bytes}


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_balance_plan_gives_new_brokers_a_fair_share_of_data_and_leaders(seed: int) -> None:
    cluster = random_cluster(seed)
    cluster = check_spread(cluster, plan_balance(cluster.layout(), EVEN))
    assert not plan_balance(cluster.layout(), EVEN).moves
    added = Random(f"added-{seed}").choice((1, 2, cluster.racks or 3))
    plan = plan_balance(cluster.layout(added), EVEN)
    grown = check_spread(cluster, plan)
    assert not plan_balance(grown.layout(), EVEN).moves
    sizes = after_bytes(plan)
    assert plan.moved_bytes <= 1.2 * sum(sizes[-added:])
    for new in plan.brokers[-added:]:
        rack = [usage.after_bytes for usage in plan.brokers if usage.rack == new.rack]
        # One replica can be a third of a broker's bytes, and topic spread comes before even disks.
        assert new.after_bytes >= 0.85 * sum(rack) / len(rack)
        share = len(grown.partitions) / grown.brokers
        most = max(cluster.leaders().values())
        assert 0.8 * share <= grown.leaders()[new.broker] <= max(1.2 * share, most)


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_drain_empties_the_broker_and_keeps_each_topic_spread_over_the_others(seed: int) -> None:
    cluster = random_cluster(seed)
    plan = plan_drain(cluster.layout(new_brokers=seed % 2), 1, limit=1)
    after = check_spread(cluster, plan, drained=1)
    assert not any(1 in entry.replicas for entry in after.partitions)
    leaders = after.leaders("clicks")
    is_stated = any("less even" in note for note in plan.notes)
    assert max(leaders.values()) <= ceil(1.25 * leaders.total() / (after.brokers - 1)) or is_stated


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_changing_the_replication_factor_keeps_each_topic_spread_over_the_brokers(seed: int) -> None:
    cluster = random_cluster(seed)
    lowered = check_spread(cluster, plan_replication_factor(cluster.layout(), 2))
    clicks = [count for (name, _), count in lowered.replicas().items() if name == "clicks"]
    assert max(clicks) <= ceil(1.25 * sum(clicks) / cluster.brokers)
    assert lowered.leaders() == cluster.leaders()
    check_spread(lowered, plan_replication_factor(lowered.layout(new_brokers=seed % 2), 3, limit=1))


@pytest.mark.slow
def test_growing_from_six_to_nine_brokers_spreads_a_large_topic_evenly() -> None:
    random = Random(1)
    partitions = [*topic("clicks", 48, 50 * GB, 6, random)]
    for number in range(100):
        partitions += topic(f"t{number}", 12, random.uniform(0.5, 12) * GB, 6, random)
    cluster = Cluster(6, 3, 1, 8_000 * GB, partitions)
    plan = plan_balance(cluster.layout(3), EVEN)
    after = cluster.after(plan)
    assert [after.replicas()["clicks", broker] for broker in range(1, 10)] == [16] * 9
    assert set(after.leaders("clicks").values()) == {5, 6}
    assert plan.concentration is not None
    worst = plan.concentration.before
    left = plan.concentration.after
    assert (worst.topic, worst.replicas, worst.total_replicas, worst.fair_replicas) == ("clicks", 24, 144, 16)
    assert left.replicas == after.replicas()[left.topic, left.broker] <= left.fair_replicas + 2


def test_balance_plan_stops_at_the_target_disk_usage_even_if_a_topic_stays_skewed() -> None:
    layout = parse("10@1 " * 82, 3)
    assert len(plan_balance(layout, BalanceGoal(below=0.8)).moves) == 2
    assert not plan_balance(layout, BalanceGoal(below=0.83)).moves


@pytest.mark.parametrize("below", [None, 0.8])
def test_balance_plan_relieves_a_full_disk_even_if_that_skews_a_topic(below: float | None) -> None:
    layout = parse("230@1 " * 4 + "0@2 " * 8, 2)
    goal = BalanceGoal(below)
    plan = plan_balance(layout, goal)
    assert after_bytes(plan) == [690, 230]
    assert "broker 2 will hold more than 1.25 times the fair share of t" in " ".join(plan.notes)
    assert not plan_balance(applied(layout, plan), goal).moves


def test_drain_plan_warns_if_lack_of_disk_space_concentrates_a_topic_on_one_broker() -> None:
    layout = with_broker(parse("10@1 " * 4 + "10@2 " * 4, 3), 3, directories=(disk(1_000, 845),))
    spread, leaders = plan_drain(layout, 1).notes
    assert "disk space" in spread
    assert "broker 2 goes from 4 to 8" in leaders


def test_balance_plan_lists_partitions_whose_replicas_are_already_all_in_one_rack() -> None:
    (note,) = plan_balance(parse("5@1,2 5@1,3 5@2,4 5@3,4", 4, racks="aabb"), EVEN).notes
    assert ": t-0 and t-3." in note
    assert not plan_balance(parse("5@1,2,3", 3, racks="aab"), EVEN).notes


def test_raising_the_replication_factor_changes_preferred_leaders_only_if_they_are_skewed() -> None:
    layout = parse("5@1 " * 4, 2)
    assert [usage.after_leaders for usage in plan_replication_factor(layout, 2).brokers] == [2, 2]
    (move,) = plan_replication_factor(with_partition(layout, 0, partition=("u", 0)), 2, {("u", 0)}).moves
    assert move.after == (1, 2)
