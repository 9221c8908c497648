from __future__ import annotations

import random

import pytest

from ktui.adapters.cluster.health import (
    ALL_HEALTHY,
    PartitionClass,
    PartitionHealth,
    classify_partition,
    compute_health,
    unhealthy_partitions,
)
from ktui.adapters.cluster.partitions import NO_LEADER, build_table
from tests.adapters.cluster.clusters import partition, table


@pytest.mark.parametrize(
    ("leader", "replicas", "isr", "min_isr", "expected"),
    [
        (1, (1, 2, 3), (1, 2, 3), 2, PartitionClass.OK),
        (1, (1, 2, 3), (1, 2), 2, PartitionClass.AT_MIN_ISR),
        (1, (1, 2, 3), (1, 2), 1, PartitionClass.UNDER_REPLICATED),
        (1, (1, 2, 3), (1,), 2, PartitionClass.UNDER_MIN_ISR),
        (NO_LEADER, (1, 2, 3), (1,), 1, PartitionClass.OFFLINE),
        (NO_LEADER, (1, 2, 3), (), 2, PartitionClass.OFFLINE),
        (1, (1, 2), (1, 2), 2, PartitionClass.OK),
        (1, (1, 2, 3), (1,), None, PartitionClass.UNDER_REPLICATED),
        (1, (1,), (1,), 1, PartitionClass.OK),
        (1, (1,), (1,), 2, PartitionClass.OK),
        (1, (1, 2), (1,), 3, PartitionClass.UNDER_MIN_ISR),
    ],
)
def test_partition_is_classified_by_its_most_severe_health_problem(
    leader: int,
    replicas: tuple[int, ...],
    isr: tuple[int, ...],
    min_isr: int | None,
    expected: PartitionClass,
) -> None:
    assert classify_partition(partition(0, leader, replicas=replicas, isr=isr), min_isr) is expected


def test_health_check_returns_the_all_healthy_constant_for_a_healthy_topic() -> None:
    assert compute_health(table(100), 2) is ALL_HEALTHY


def test_topic_health_counts_and_lists_unhealthy_partitions_by_category() -> None:
    rows = [
        partition(0),
        partition(1, 2),
        partition(2, isr=(1, 2)),
        partition(3, isr=(1,)),
        partition(4, NO_LEADER, isr=(3,)),
        partition(5, isr=(1,)),
    ]
    packed = build_table(rows)
    assert compute_health(packed, 2, moving=2) == PartitionHealth(
        offline=1,
        under_min_isr=2,
        at_min_isr=1,
        under_replicated=4,
        not_preferred_leader=1,
        moving=2,
        troubled=4,
    )
    assert [(index, str(which)) for index, which in unhealthy_partitions(packed, 2)] == [
        (2, "at-min-isr"), (3, "under-min-isr"), (4, "offline"), (5, "under-min-isr"),
    ]  # fmt: skip


def test_partition_with_a_shrunken_isr_is_merely_under_replicated_if_min_isr_is_unknown() -> None:
    health = compute_health(table(3, isr=(1,)), None)
    assert (health.under_min_isr, health.at_min_isr, health.under_replicated, health.unjudged) == (0, 0, 3, 3)
    assert health.worst is PartitionClass.UNDER_REPLICATED


def test_partitions_not_yet_loaded_are_counted_separately_and_not_as_unhealthy() -> None:
    health = compute_health(build_table([partition(1)]), 2)
    assert health.not_loaded == 1
    assert health.worst is PartitionClass.OK


@pytest.mark.parametrize("seed", range(20))
def test_topic_health_counts_match_the_result_of_classifying_each_partition(seed: int) -> None:
    chance = random.Random(seed)
    sets = [(1, 2, 3), (2, 3, 1), (3,), (2, 1)]
    rows = []
    for index in range(chance.choice([1, 3, 50])):
        replicas = chance.choice(sets)
        isr = replicas if chance.random() < 0.9 else replicas[:1]
        leader = replicas[0] if chance.random() < 0.9 else chance.choice([NO_LEADER, 3])
        rows.append(partition(index, leader, replicas=replicas, isr=isr))
    health = compute_health(build_table(rows), 2)
    found = [classify_partition(row, 2) for row in rows]
    assert health.offline == found.count(PartitionClass.OFFLINE)
    assert health.under_min_isr == found.count(PartitionClass.UNDER_MIN_ISR)
    assert health.at_min_isr == found.count(PartitionClass.AT_MIN_ISR)
    assert health.not_preferred_leader == sum(row.leader not in (NO_LEADER, row.replicas[0]) for row in rows)


@pytest.mark.parametrize(("is_strict", "under_min_isr"), [(True, 2), (False, 0)])
def test_full_isr_is_under_a_min_isr_above_the_replica_count_only_before_kafka_3_7(
    is_strict: bool, under_min_isr: int
) -> None:
    assert compute_health(table(2), 4, is_strict=is_strict).under_min_isr == under_min_isr
