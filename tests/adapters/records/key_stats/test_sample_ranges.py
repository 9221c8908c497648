"""The choice of offsets for a sample."""

import random

import pytest

from ktui.adapters.records.key_stats.sample_ranges import MAX_PARTITIONS, plan_ranges


@pytest.mark.slow
def test_sampled_offset_ranges_stay_within_bounds_and_never_overlap() -> None:
    generator = random.Random(2)
    for _ in range(200):
        sizes = [generator.choice((0, 1, 7, 150, 10**9)) for _ in range(generator.randint(1, 30))]
        spans = {index: range(50, 50 + size) for index, size in enumerate(sizes)}
        limit = generator.choice((1, 19, 100, 1_000))
        plan = plan_ranges(spans, limit, newest_only=generator.random() < 0.3)
        read = [(partition, offset) for partition, offsets in plan for offset in offsets]
        assert all(offsets for _, offsets in plan)
        assert len(set(read)) == len(read) <= limit
        assert all(offset in spans[partition] for partition, offset in read)
        assert sum(sizes) > limit or len(read) == sum(sizes)


def test_key_sampling_reads_the_newest_offsets_of_each_partition_before_older_ones() -> None:
    spans = {0: range(10_000), 1: range(1_000_000), 2: range(20_000)}
    plan = plan_ranges(spans, 5_000)
    assert [(partition, offsets.stop) for partition, offsets in plan[:3]] == [
        (1, 1_000_000), (2, 20_000), (0, 10_000),
    ]  # fmt: skip
    assert min(offsets.start for partition, offsets in plan if partition == 1) < 20_000
    assert sum(partition == 0 for partition, _ in plan) == 3


def test_key_sampling_reads_only_the_last_offsets_if_limited_to_the_newest_records() -> None:
    plan = plan_ranges({0: range(10_000)}, 500, newest_only=True)
    assert sorted(offset for _, offsets in plan for offset in offsets) == list(range(9_500, 10_000))


def test_key_sampling_reads_only_the_busiest_partitions_of_a_very_large_topic() -> None:
    plan = plan_ranges({index: range(1_000 + index) for index in range(10_000)}, 50_000)
    assert {partition for partition, _ in plan} == set(range(10_000 - MAX_PARTITIONS, 10_000))
    assert len(plan) < 1_000
