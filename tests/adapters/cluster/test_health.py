import random
from collections import Counter
from dataclasses import replace
from itertools import product
from unittest.mock import Mock

import pytest

from ktui.adapters.cluster.health import (
    ALL_HEALTHY,
    PartitionClass,
    PartitionHealth,
    adjust_health,
    classify_partition,
    compute_health,
    compute_health_batch,
    sum_health,
    unhealthy_partitions,
    update_health,
)
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED, changed_rows
from ktui.adapters.cluster.replica_sets import lookup_replicas
from tests.adapters.cluster.clusters import partition, table
from tests.support.clusters.tables import build_table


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
    assert (
        classify_partition(partition(0, leader, replicas=replicas, isr=isr), min_isr, is_min_isr_strict=False)
        is expected
    )


def test_health_check_returns_the_all_healthy_constant_for_a_healthy_topic() -> None:
    assert compute_health(table(100), 2, is_min_isr_strict=False) is ALL_HEALTHY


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
    assert compute_health(packed, 2, moving=2, is_min_isr_strict=False) == PartitionHealth(
        offline=1,
        under_min_isr=2,
        at_min_isr=1,
        under_replicated=4,
        not_preferred_leader=1,
        moving=2,
        unhealthy=4,
    )
    assert [(index, str(which)) for index, which in unhealthy_partitions(packed, 2)] == [
        (2, "at-min-isr"), (3, "under-min-isr"), (4, "offline"), (5, "under-min-isr"),
    ]  # fmt: skip


def test_partition_with_a_shrunken_isr_is_merely_under_replicated_if_min_isr_is_unknown() -> None:
    health = compute_health(table(3, isr=(1,)), None, is_min_isr_strict=False)
    assert (health.under_min_isr, health.at_min_isr, health.under_replicated, health.unjudged) == (0, 0, 3, 3)
    assert health.worst is PartitionClass.UNDER_REPLICATED


def test_partitions_not_yet_loaded_are_counted_separately_and_not_as_unhealthy() -> None:
    health = compute_health(build_table([partition(1)]), 2, is_min_isr_strict=False)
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
    health = compute_health(build_table(rows), 2, is_min_isr_strict=False)
    found = [classify_partition(row, 2, is_min_isr_strict=False) for row in rows]
    assert health.offline == found.count(PartitionClass.OFFLINE)
    assert health.under_min_isr == found.count(PartitionClass.UNDER_MIN_ISR)
    assert health.at_min_isr == found.count(PartitionClass.AT_MIN_ISR)
    assert health.not_preferred_leader == sum(row.leader not in (NO_LEADER, row.replicas[0]) for row in rows)


@pytest.mark.parametrize(("is_min_isr_strict", "under_min_isr"), [(True, 2), (False, 0)])
def test_full_isr_is_under_a_min_isr_above_the_replica_count_only_before_kafka_3_7(
    is_min_isr_strict: bool, under_min_isr: int
) -> None:
    assert compute_health(table(2), 4, is_min_isr_strict=is_min_isr_strict).under_min_isr == under_min_isr


def expected_health(rows, min_isr, is_min_isr_strict=False) -> PartitionHealth:
    """Count by the definitions in ARCHITECTURE.md."""
    counts = Counter()
    for row in rows:
        if row.leader == NOT_LOADED:
            counts["not_loaded"] += 1
            continue
        is_led = row.leader >= 0
        in_sync = len(row.isr)
        replicas = len(row.replicas)
        needed = -1 if min_isr is None else min_isr if is_min_isr_strict else min(min_isr, replicas)
        counts.update(
            offline=not is_led,
            under_min_isr=is_led and in_sync < needed,
            at_min_isr=is_led and in_sync == needed < replicas,
            under_replicated=in_sync < replicas,
            unjudged=is_led and in_sync < replicas and min_isr is None,
            not_preferred_leader=is_led and row.replicas[:1] not in ((), (row.leader,)),
            unhealthy=not is_led or in_sync < max(needed, replicas),
            without_replicas=not replicas,
        )
    return PartitionHealth(**counts)


ROWS = [
    partition(0, leader, replicas=(1, 0, 1_001)[:replicas], isr=(1, 0, 1_001)[:in_sync])
    for leader, replicas, in_sync in product((NOT_LOADED, NO_LEADER, 0, 1, 1_001), range(4), range(4))
    if replicas or leader >= 0
]
EVERY_MIN_ISR = pytest.mark.parametrize("settings", [(None,), (1,), (2,), (4,), (2, True)], ids=str)


@EVERY_MIN_ISR
def test_every_classifier_follows_the_definitions(settings) -> None:
    for row in (*ROWS, partition(0, 1_001, replicas=(1_001, 1), isr=(1_001,))):
        packed = build_table([row])
        expected = expected_health([row], *settings)
        assert compute_health(packed, settings[0], is_min_isr_strict=bool(settings[1:])) == expected, row
        assert list(unhealthy_partitions(packed, *settings)) == [(0, expected.worst)] * expected.unhealthy
        assert expected.of_class(expected.worst) == expected.unhealthy
        if row.is_loaded:
            assert (
                classify_partition(row, settings[0], is_min_isr_strict=bool(settings[1:])) is expected.worst
            )


@pytest.mark.slow
@EVERY_MIN_ISR
@pytest.mark.parametrize("healthy", [0, 20, 1_500])
def test_batches_and_totals_match_a_recount(settings, healthy) -> None:
    chance = random.Random(healthy)
    topics = [[*chance.choices(ROWS, k=9), *[partition(0)] * healthy] for _ in range(5)]
    tables = [build_table(replace(row, index=index) for index, row in enumerate(rows)) for rows in topics]
    parts = list(compute_health_batch(tables, *settings))
    assert parts == [expected_health(rows, *settings) for rows in topics]
    total = adjust_health(sum_health([*parts[:3], ALL_HEALTHY]), parts[:2], [parts[3]] * 3)
    assert total == expected_health(topics[2] + topics[3] * 3, *settings)


@EVERY_MIN_ISR
def test_incremental_updates_match_a_recount(settings) -> None:
    chance = random.Random(1)
    rows = [partition(index, replicas=(1, 0, 1_001), isr=(1, 0, 1_001)) for index in range(3)]
    health = ALL_HEALTHY
    for row in chance.choices([row for row in ROWS if len(row.replicas) == 3], k=40):
        before = build_table(rows)
        index = chance.randrange(3)
        rows[index] = replace(row, index=index)
        health = update_health(health, changed_rows(before, build_table(rows)), *settings)
        assert health == expected_health(rows, *settings)


@pytest.mark.parametrize(("size", "unread"), [(2_000, 6), (2_500, 7), (4_999, 7)])
def test_batch_yields_as_soon_as_it_is_full(size: int, unread: int) -> None:
    tables = iter([table(size)] * 9)
    next(compute_health_batch(tables, 2))
    assert len(list(tables)) == unread


def test_each_distinct_partition_state_is_classified_once(monkeypatch) -> None:
    packed = build_table(partition(index, 7_001 + index % 2) for index in range(50))
    monkeypatch.setattr(f"{compute_health.__module__}.lookup_replicas", lookup := Mock(wraps=lookup_replicas))
    for _ in range(2):
        lookup.reset_mock()
        assert compute_health(packed, 2, is_min_isr_strict=False).not_preferred_leader == 50
        assert list(unhealthy_partitions(packed, 2)) == []
    assert not lookup.called


def test_totals_of_the_largest_clusters_do_not_overflow() -> None:
    assert sum_health([PartitionHealth(offline=1_000_000)] * 9) == PartitionHealth(offline=9_000_000)


def test_healthy_topic_is_recognized_without_classifying_its_partitions(monkeypatch) -> None:
    monkeypatch.delattr(f"{compute_health.__module__}._health_keys")
    assert compute_health(table(100), 2, is_min_isr_strict=False) is ALL_HEALTHY


def test_topics_with_the_same_counts_share_one_object() -> None:
    assert compute_health(table(3, isr=(1,)), 2, is_min_isr_strict=False) is compute_health(
        table(3, isr=(1,)), 2, is_min_isr_strict=False
    )
