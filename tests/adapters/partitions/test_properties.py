"""The properties of every plan, on seeded random layouts, and the planner against an exhaustive search."""

from collections import Counter
from random import Random

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.partitions.balance import plan_balance
from ktui.adapters.partitions.model import BalanceGoal, ClusterLayout, PlacementPlan
from ktui.adapters.partitions.replicas import plan_drain, plan_replication_factor
from tests.adapters.partitions.exhaustive import best_plan, keeps_rack_spread, small_case
from tests.adapters.partitions.layouts import after_bytes, applied, random_layout
from tests.support.figures import Report

SEEDS = range(25)
SEEDS_WITHOUT_SPACE_TO_DRAIN = (3, 14)


def layout_for(seed: int, fullness: float) -> ClusterLayout:
    random = Random(seed)
    return random_layout(random, random.randint(4, 9), random.choice((6, 20, 200)), fullness=fullness)


def check_safety(layout: ClusterLayout, plan: PlacementPlan, limit: float) -> None:
    """Check the replica lists, the figures, and the limit if every replica arrives before any is deleted."""
    current = {entry.partition: entry.replicas for entry in layout.partitions}
    received = Counter[int]()
    for move in plan.moves:
        assert current.pop(move.partition) == move.before
        assert len(set(move.after)) == len(move.after)
        received.update(dict.fromkeys(set(move.after) - set(move.before), move.size))
    assert after_bytes(plan) == [broker.stored_bytes for broker in applied(layout, plan).brokers]
    for usage in plan.brokers:
        assert usage.peak_bytes == usage.before_bytes + received[usage.broker]
        assert not received[usage.broker] or usage.peak_bytes <= limit * (usage.capacity_bytes or 0)


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_balance_plan_respects_the_disk_limit_and_rack_awareness_when_disks_are_nearly_full(
    seed: int,
) -> None:
    layout = layout_for(seed, fullness=0.95)
    random = Random(seed)
    targets = frozenset(random.sample(range(1, 5), random.choice((0, 0, 2))))
    goal = BalanceGoal(random.choice((None, 0.8)), random.choice((0.6, 0.85)), targets)
    plan = plan_balance(layout, goal)
    check_safety(layout, plan, goal.limit)
    for move in plan.moves:
        assert len(move.after) == len(move.before)
        assert keeps_rack_spread(layout, move.before, move.after)
        assert not targets or targets >= set(move.added)
    fullest = max(usage.after_bytes / (usage.capacity_bytes or 1) for usage in plan.brokers)
    assert fullest <= max(usage.before_bytes / (usage.capacity_bytes or 1) for usage in plan.brokers)
    assert goal.below is None or plan.reachable == (fullest <= goal.below)


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_balance_plan_is_deterministic_and_a_second_run_moves_nothing(seed: int) -> None:
    layout = layout_for(seed, fullness=0.2)
    goal = BalanceGoal(below=None if seed % 3 else 0.15)
    plan = plan_balance(layout, goal)
    assert plan == plan_balance(layout, goal)
    assert not plan_balance(applied(layout, plan), goal).moves


@pytest.mark.parametrize("seed", SEEDS)
def test_drain_and_replication_factor_plans_stay_within_the_disk_limit(seed: int) -> None:
    layout = layout_for(seed, fullness=0.1)
    plan = plan_drain(layout, 1)
    check_safety(layout, plan, 0.85)
    assert plan.brokers[0].after_bytes == 0
    assert plan.moved_bytes <= 1.2 * plan.brokers[0].before_bytes
    assert all(len(move.after) == len(move.before) for move in plan.moves)
    is_kept = all(keeps_rack_spread(layout, move.before, move.after) for move in plan.moves)
    assert is_kept != any("rack spread" in note for note in plan.notes)
    plan = plan_replication_factor(layout, 2)
    check_safety(layout, plan, 0.85)
    assert {len(entry.replicas) for entry in applied(layout, plan).partitions} == {2}


@pytest.mark.parametrize("seed", SEEDS)
def test_drain_plan_never_exceeds_the_disk_limit_on_nearly_full_disks(seed: int) -> None:
    layout = layout_for(seed, fullness=0.8)
    if seed in SEEDS_WITHOUT_SPACE_TO_DRAIN:
        with pytest.raises(ConfigError, match="disk limit of 85%"):
            plan_drain(layout, 1)
    else:
        check_safety(layout, plan_drain(layout, 1), 0.85)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("seed", "cases"),
    [
        (1, 60),
        pytest.param(1, 1_000, marks=pytest.mark.extended),
        pytest.param(2, 1_000, marks=pytest.mark.extended),
    ],
)
def test_balance_plans_for_small_clusters_are_nearly_as_good_as_an_exhaustive_search(
    seed: int, cases: int, report: Report
) -> None:
    """The planner's constants were tuned on seed 1 only."""
    close = cheap = both = 0
    for number in range(cases):
        layout = small_case(seed, number)
        lowest, fewest_bytes = best_plan(layout, spreads=True)
        plan = plan_balance(layout, BalanceGoal())
        check_safety(layout, plan, 0.85)
        fullest = max(usage.after_bytes / (usage.capacity_bytes or 1) for usage in plan.brokers)
        assert fullest >= lowest or any("racks force" in note for note in plan.notes)
        assert not plan_balance(applied(layout, plan), BalanceGoal()).moves, number
        is_close = fullest <= 1.05 * lowest
        is_cheap = plan.moved_bytes <= 1.2 * fewest_bytes
        close = close + is_close
        cheap = cheap + is_cheap
        both = both + (is_close and is_cheap)
    report(f"seed {seed}, {cases} cases: close, cheap, both", f"{close}, {cheap}, {both}", "both >= 95%")
    assert both >= 0.95 * cases
