"""Balancing: cases with a proven best answer, the goals, and everything that restricts a plan."""

import re
from collections import Counter
from dataclasses import replace
from random import Random

import pytest

from ktui.adapters.cluster.model import LogDirUsage
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.partitions.balance import plan_balance
from ktui.adapters.partitions.model import BalanceGoal, ClusterLayout, PartitionState
from tests.adapters.partitions.layouts import (
    MIB,
    after_bytes,
    applied,
    build,
    disk,
    parse,
    with_broker,
    with_partition,
)

EVEN = BalanceGoal()
NEW_BROKER = parse("10@1,2 10@2,3 10@3,1 10@1,2 10@2,3 10@3,1", 4)
LOPSIDED = parse("10@1 " * 6, 3)
UNREADABLE = with_broker(parse("10@1 10@2 950@3", 3), 3, directories=(), stored_bytes=None)


@pytest.mark.parametrize(
    ("layout", "after", "moved", "moves"),
    [
        pytest.param(NEW_BROKER, [30, 30, 30, 30], 30, 3, id="new empty broker"),
        pytest.param(parse("70@1 10@1 10@2 10@2", 2), [70, 30], 10, 1, id="one giant"),
        pytest.param(parse("3@1 3@1 2@1 2@1 2@1", 2), [6, 6], 6, 2, id="biggest first fails"),
        pytest.param(parse("7@1 5@1 6@2 2@2", 2), [9, 11], 7, 2, id="only a swap helps"),
        pytest.param(
            parse("10@1,3 10@1,3 10@1,4 10@1,4 10@2,3", 4, racks="aabb"), [30, 20, 30, 20], 10, 1, id="racks"
        ),
        pytest.param(parse("5@1,2,3 9@2,3,1", 3), [14, 14, 14], 0, 0, id="every broker has everything"),
        pytest.param(
            parse("10@1,2,3 10@1,2,3 10@1,2,3 10@1,2,3", 4, racks="aabb"), [30] * 4, 30, 3, id="2 + 1"
        ),
    ],
)
def test_plan_balance_finds_the_known_optimal_plan(
    layout: ClusterLayout, after: list[int], moved: int, moves: int
) -> None:
    plan = plan_balance(layout, EVEN)
    assert (after_bytes(plan), plan.moved_bytes) == (after, moved)
    assert sum(len(move.added) for move in plan.moves) == moves
    assert not plan_balance(applied(layout, plan), EVEN).moves


@pytest.mark.parametrize(
    ("layout", "goal", "why"),
    [
        (parse("70@1 10@1 10@2 10@2", 2), EVEN, "Broker 1 stays 40% above the mean: t-0 alone is larger"),
        (parse("7@1 5@1 6@2 2@2", 2), EVEN, "too large to divide more evenly"),
        (parse("10@1,2 10@1,3 " * 3, 3, racks="abb"), EVEN, "would reduce their rack spread"),
        (LOPSIDED, BalanceGoal(to_brokers=frozenset({2})), "only broker 2 may receive replicas"),
        (LOPSIDED, BalanceGoal(limit=0.01), r"above the limit of 1%.*another run"),
        (
            with_broker(parse("10@1 " * 60, 2), 2, directories=(disk(1_000, 700),)),
            EVEN,
            "broker 2 above the limit of 85%. Raise the limit with --limit",
        ),
        (UNREADABLE, EVEN, "usage of broker 3 is unknown"),
        (UNREADABLE, BalanceGoal(below=0.8), "usage of broker 3 is unknown"),
        (LOPSIDED, BalanceGoal(excluded_topics=frozenset({"t"})), "cannot move, such as protected"),
        (LOPSIDED, BalanceGoal(below=0.01), "the disks are 2% full on average"),
        (build([(10, (1, 2))] * 4, {1: 100, 2: 200}), EVEN, "already have replicas"),
        (parse("200@1,2 200@1,2 5@1,2 8@1,3 280@3", 3), EVEN, "by less than 5%"),
        (
            parse("100@1 " * 4 + "1@2 " * 8, 2),
            BalanceGoal(to_brokers=frozenset({2})),
            "too much of one topic on broker 2",
        ),
    ],
)
def test_balance_plan_explains_why_the_disks_cannot_be_evened_out(
    layout: ClusterLayout, goal: BalanceGoal, why: str
) -> None:
    plan = plan_balance(layout, goal)
    assert not plan.reachable
    assert re.search(why, plan.why or "")


@pytest.mark.slow
def test_reachable_balance_goal_is_planned_without_warnings() -> None:
    plan = plan_balance(NEW_BROKER, EVEN)
    assert (plan.reachable, plan.why, plan.notes) == (True, None, ())
    swap = plan_balance(parse("7@1 5@1 6@2 2@2", 2), EVEN)
    assert [usage.peak_bytes for usage in swap.brokers] == [14, 13]


def test_balance_planner_makes_no_reassignment_for_a_small_gain() -> None:
    assert not plan_balance(parse("100@1 4@1 96@2", 2), EVEN).moves
    assert plan_balance(parse("100@1 6@1 94@2", 2), EVEN).moved_bytes == 6


def test_balance_plan_evens_out_the_other_brokers_if_the_fullest_holds_one_huge_partition() -> None:
    assert after_bytes(plan_balance(parse("100@1 " + "10@2 " * 6, 3), EVEN)) == [100, 30, 30]
    assert after_bytes(plan_balance(parse("100@1 " + "7@2 " * 9, 3), EVEN)) == [100, 35, 28]


def test_balance_plan_relieves_a_nearly_full_disk_even_if_a_fuller_one_cannot_be_relieved() -> None:
    layout = parse("950@1 460@2 440@2", 3)
    plan = plan_balance(layout, EVEN)
    assert after_bytes(plan) == [950, 460, 440]
    assert not plan_balance(applied(layout, plan), EVEN).moves


def test_balance_plan_has_a_notice_if_it_leaves_a_broker_above_the_mean_disk_usage() -> None:
    layout = parse("800@1 300@2 200@2 100@2", 4)
    plan = plan_balance(layout, EVEN)
    assert not plan.moves
    assert "leaves broker 2 above the mean" in plan.notes[0]
    assert after_bytes(plan_balance(layout, BalanceGoal(below=0.4)))[:2] == [800, 400]


@pytest.mark.slow
def test_balance_plan_fills_a_new_broker_even_if_all_others_are_close_to_the_mean() -> None:
    layout = build([(10, (1 + index % 30,)) for index in range(3_000)], dict.fromkeys(range(1, 32), 10_000))
    plan = plan_balance(layout, EVEN)
    assert 0.95 * 30_000 / 31 <= after_bytes(plan)[-1] == plan.moved_bytes


def test_balance_plan_distributes_data_in_proportion_to_disk_capacity() -> None:
    layout = build([(10, (1,))] * 9, {1: 1_000, 2: 2_000})
    assert after_bytes(plan_balance(layout, EVEN)) == [30, 60]


def test_balance_plan_moves_just_enough_data_to_get_below_the_target_disk_usage() -> None:
    layout = with_broker(parse("30@1 12@1 8@1 5@1 5@2", 2, 100), 1, directories=(disk(100, 90),))
    plan = plan_balance(layout, BalanceGoal(below=0.8))
    assert (plan.moved_bytes, plan.reachable, plan.brokers[0].other_bytes) == (12, True, 35)
    assert not plan_balance(layout, BalanceGoal(below=0.9)).moves


def test_balance_plan_relieves_other_brokers_even_if_one_cannot_reach_the_target_disk_usage() -> None:
    plan = plan_balance(parse("90@1 50@2 33@2 1@3", 3, 100), BalanceGoal(below=0.8))
    assert (after_bytes(plan), plan.reachable) == ([90, 50, 34], False)


def test_balance_planner_places_replicas_only_on_the_selected_brokers() -> None:
    assert after_bytes(plan_balance(LOPSIDED, BalanceGoal(to_brokers=frozenset({3})))) == [30, 0, 30]


def test_balance_plan_does_not_rely_on_disk_space_freed_by_its_own_moves() -> None:
    assert not plan_balance(parse("49@1 35@1 42@2 14@2", 2, 100), EVEN).moves


@pytest.mark.parametrize(
    ("fields", "note"),
    [
        (
            {"is_up": False, "stored_bytes": None},
            "No replicas go to broker 3: down, fenced or shutting down.",
        ),
        ({"directories": (disk(1_000, 0, is_cordoned=True),)}, "broker 3: all log directories are cordoned"),
        ({"directories": (LogDirUsage("/data", "KAFKA_STORAGE_ERROR", None, None),)}, "cordoned or offline"),
        ({"directories": (disk(1_000, 900),)}, "broker 3: disk usage is above the limit of 85%."),
        ({"directories": (), "stored_bytes": None}, "No replicas move to or from broker 3"),
    ],
    ids=["down", "cordoned", "offline", "full", "unreadable"],
)
def test_balance_plan_moves_no_replicas_to_an_unavailable_cordoned_or_full_broker(
    fields: dict[str, object], note: str
) -> None:
    plan = plan_balance(with_broker(LOPSIDED, 3, **fields), EVEN)
    assert [move.after for move in plan.moves] == [(2,)] * 3
    assert note in " ".join(plan.notes)


def test_plan_counts_as_balanced_even_if_a_cordoned_broker_stays_empty() -> None:
    assert plan_balance(
        with_broker(LOPSIDED, 3, directories=(disk(1_000, 0, is_cordoned=True),)), EVEN
    ).reachable


def test_balance_plan_assigns_each_moved_replica_to_a_log_directory_with_enough_space() -> None:
    layout = parse("60@1 60@1 30@1 25@1", 2, 200)
    plan = plan_balance(with_broker(layout, 2, directories=(disk(60, 0, "/a"), disk(50, 0, "/b"))), EVEN)
    assert {move.size: move.log_dirs for move in plan.moves} == {30: {2: "/a"}, 25: {2: "/b"}}


def test_balance_planner_assumes_that_disks_of_unknown_size_are_equal() -> None:
    layout = parse("10@1 " * 6, 3, capacity=None)
    plan = plan_balance(layout, EVEN)
    assert (after_bytes(plan), plan.brokers[0].capacity_bytes) == ([20, 20, 20], None)
    assert "Disk sizes are unknown for brokers 1, 2 and 3. The plan assumes equal disks" in plan.notes[0]
    assert after_bytes(plan_balance(build([(10, (1,))] * 6, {1: 500, 2: None}), EVEN)) == [30, 30]


@pytest.mark.parametrize("state", [state for state in PartitionState if state is not PartitionState.HEALTHY])
def test_balance_planner_moves_only_healthy_partitions(state: PartitionState) -> None:
    plan = plan_balance(with_partition(parse("30@1 20@1 10@1", 2), 0, state=state), EVEN)
    assert [move.size for move in plan.moves] == [20, 10]
    assert plan.notes == (f"The plan leaves out 1 partition: 1 {state.value}.",)


@pytest.mark.slow
def test_balance_plan_allows_for_disk_space_taken_by_other_data_and_incoming_replicas() -> None:
    layout = parse("10@1 " * 6, 2)
    assert after_bytes(plan_balance(with_broker(layout, 2, stored_bytes=40), EVEN)) == [50, 50]
    receiving = plan_balance(with_broker(layout, 2, arriving_bytes=40), EVEN).brokers[1]
    assert (receiving.before_bytes, receiving.peak_bytes, receiving.after_bytes) == (0, 50, 50)


def test_balance_plan_does_not_warn_about_a_single_empty_partition() -> None:
    assert plan_balance(parse("10@1 10@1 0@1", 2), EVEN).notes == ()


def test_balance_planner_does_not_move_empty_partitions() -> None:
    plan = plan_balance(parse("0@1 0@1 0@1", 2), EVEN)
    assert (plan.moves, plan.reachable) == ((), True)
    assert "replica counts may stay uneven" in plan.notes[-1]


def test_moved_replica_keeps_its_position_in_the_replica_list() -> None:
    plan = plan_balance(parse("10@1,2 10@2,1 10@1,3 10@3,1", 4, racks="abba"), EVEN)
    assert len(plan.moves) == 2
    assert all(move.after.index(4) == move.before.index(1) for move in plan.moves)


def test_balance_plan_gives_a_new_broker_only_its_share_of_preferred_leaders() -> None:
    layout = parse("1@2,1 1@3,1 " + "100@1,2 100@1,3 " * 10, 4, 10_000, racks="abba")
    leaders = Counter(entry.replicas[0] for entry in applied(layout, plan_balance(layout, EVEN)).partitions)
    assert 0 < leaders[4] <= 7


@pytest.mark.parametrize(
    ("layout", "goal", "message"),
    [
        (with_broker(LOPSIDED, 1, rack="a"), EVEN, "broker.rack is not set on brokers 2 and 3"),
        (LOPSIDED, BalanceGoal(to_brokers=frozenset({9})), "Broker 9 does not exist"),
        (with_broker(LOPSIDED, 2, is_up=False), BalanceGoal(to_brokers=frozenset({2})), "is not up"),
        (parse("1@1", 2, None), BalanceGoal(below=0.5), "do not report the size of their disks"),
        (
            replace(with_broker(parse("1@1", 1), 1, stored_bytes=None), notes=("Why.",)),
            EVEN,
            r"replicas\. Why\.",
        ),
        (LOPSIDED, BalanceGoal(limit=85), "at most 100%"),
    ],
)
def test_balance_planner_rejects_invalid_input_such_as_missing_racks_or_unknown_brokers(
    layout: ClusterLayout, goal: BalanceGoal, message: str
) -> None:
    with pytest.raises(ConfigError, match=message):
        plan_balance(layout, goal)


@pytest.mark.slow
def test_balance_planning_reports_rising_progress_and_can_be_cancelled() -> None:
    layout = build([(10, (1,))] * 2_000, {1: 10**6, 2: 10**6})
    seen: list[float] = []
    plan_balance(layout, EVEN, seen.append)
    assert (seen[0], seen[-1]) == (0, 1)
    assert len(seen) > 3
    assert seen == sorted(seen)

    def cancel(done: float) -> None:
        if 0 < done < 1:
            raise InterruptedError

    with pytest.raises(InterruptedError):
        plan_balance(layout, EVEN, cancel)


@pytest.mark.extended
@pytest.mark.parametrize("new_brokers", [1, 6])
def test_balance_plan_evens_out_thirty_brokers_in_three_racks(new_brokers: int) -> None:
    random = Random(1)
    racks = [range(first, 31 - new_brokers, 3) for first in (1, 2, 3)]
    entries = [
        (random.randint(50 * MIB, 100 * MIB), tuple(map(random.choice, random.sample(racks, 3))))
        for _ in range(3_000)
    ]
    plan = plan_balance(build(entries, dict.fromkeys(range(1, 31), 60_000 * MIB), "abc" * 10), BalanceGoal())
    assert max(after_bytes(plan)) < 1.11 * min(after_bytes(plan))
