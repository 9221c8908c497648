"""Choosing the target partition for a dead letter."""

import random
from collections.abc import Callable
from dataclasses import replace
from zlib import crc32

import pytest

from ktui.adapters.changes.dlq.targets import TargetTopic
from ktui.adapters.records.record import Record, TimestampType
from tests.adapters.changes.dlq.java_partitioner import java
from tests.support.clusters.simulated.cluster import SimulatedCluster

KEYS = [b"c%d" % number for number in range(40)]


def target(count: int, place: Callable[[bytes], int]) -> TargetTopic:
    """Return a topic whose newest records are in the partitions that `place` chooses."""
    cluster = SimulatedCluster()
    cluster.put("orders", ((1,),) * count)
    newest = [Record("orders", place(key), 0, 0, TimestampType.CREATE, key, b"") for key in KEYS]
    return TargetTopic(cluster.describe("orders")).with_samples(newest)


def partitions(
    topic: TargetTopic, came_from: Callable[[bytes], int], keys: list[bytes] = KEYS
) -> list[int | None]:
    """Return where a plan with these dead letters sends each of them."""
    if (growth := topic.growth()) is not None:
        for key in keys:
            growth.observe(came_from(key), key)
        topic = replace(
            topic, grown_from=growth.confirmed(is_partitioner_certain=topic.partitioner is not None)
        )
    return [topic.partition_for(key, came_from(key), 0) for key in keys]


@pytest.mark.parametrize("hashed", [java, crc32])
@pytest.mark.parametrize("written_with", [3, 8], ids=["before it grew", "since it grew"])
def test_dlq_send_back_rehashes_keys_with_the_detected_partitioner_after_partitions_are_added(
    hashed: Callable[[bytes], int], written_with: int
) -> None:
    grown = target(8, lambda key: hashed(key) % written_with)
    assert partitions(grown, lambda key: hashed(key) % 3) == [hashed(key) % 8 for key in KEYS]


@pytest.mark.slow
def test_dlq_send_back_keeps_the_original_partition_if_the_topic_uses_custom_partitioning() -> None:
    for seed in range(30):
        chance = random.Random(seed)
        own = target(8, lambda key, chance=chance: chance.randrange(8))
        assert set(partitions(own, lambda key: 2)) == {2}


def test_dlq_send_back_partitions_by_key_if_the_original_partition_does_not_exist() -> None:
    small = target(2, lambda key: 0)
    assert {small.partition_for(key, 5, 0) for key in KEYS} == {0}
    unseen = [b"new-" + key for key in KEYS]
    assert [small.partition_for(key, 5, 0) for key in unseen] == [java(key) % 2 for key in unseen]
    assert all(small.is_guess(key, 5) for key in unseen)
    assert [small.partition_for(None, None, turn) for turn in range(3)] == [0, 1, 0]


def test_dlq_send_back_keeps_the_original_partition_if_producers_use_different_partitioners() -> None:
    mixed = target(12, lambda key: (java if key in KEYS[:10] else crc32)(key) % 12)
    assert partitions(mixed, lambda key: crc32(key) % 12) == [crc32(key) % 12 for key in KEYS]


@pytest.mark.slow
def test_single_dead_letter_returns_to_its_original_partition_regardless_of_its_key() -> None:
    steady = target(12, lambda key: java(key) % 12)
    for came_from in range(12):
        for key in KEYS:
            assert partitions(steady, lambda _, came_from=came_from: came_from, [key]) == [came_from]


def test_single_dead_letter_is_repartitioned_if_existing_keys_show_that_partitions_were_added() -> None:
    grown = target(8, lambda key: java(key) % 3)
    for key in KEYS:
        assert partitions(grown, lambda key: java(key) % 3, [key]) == [java(key) % 8]


def test_dlq_send_back_rehashes_keys_if_a_single_partition_topic_has_gained_partitions() -> None:
    grown = target(6, lambda key: crc32(key) % 6)
    assert partitions(grown, lambda key: 0) == [crc32(key) % 6 for key in KEYS]
    assert set(partitions(target(6, lambda key: 0), lambda key: 0)) == {0}
