"""The bounded counters of frequent and distinct keys."""

import random
from collections import Counter

import pytest

from ktui.adapters.records.key_stats.counter import DistinctCounter, KeyCounter
from ktui.adapters.records.record import Record, TimestampType


def keyed(key: bytes | None, partition: int = 0) -> Record:
    return Record("orders", partition, 0, 0, TimestampType.CREATE, key, b"value")


def test_key_statistics_count_the_empty_key_but_not_the_null_key() -> None:
    counter = KeyCounter()
    counter.add(map(keyed, (None, None, None, b"", b"", b"a")))
    assert {each.record.key: each.count for each in counter.counts} == {b"": 2, b"a": 1}
    assert all(each.record.value is None for each in counter.counts)
    assert counter.most_frequent(1) is None


@pytest.mark.slow
@pytest.mark.parametrize("padding", [0, 2_000])
def test_key_counts_stay_within_the_reported_error_margin_at_the_memory_limit(padding: int) -> None:
    generator = random.Random(1)
    keys = [b"%d" % generator.randrange(10**9) + bytes(padding) for _ in range(6_000)]
    keys[::5] = [b"early"] * 1_200
    keys[4_001::5] = [b"late"] * 400
    counter = KeyCounter(max_bytes=200_000)
    counter.add(map(keyed, keys))
    truth = Counter(keys)
    found = {each.record.key: each.count for each in counter.counts}
    assert sum(each.record.kept_bytes() for each in counter.counts) <= 200_000
    assert (found[b"early"], found[b"late"]) == (1_200, 400)
    assert 0 < counter.max_error < 200
    assert all(0 <= count - found.get(key, 0) <= counter.max_error for key, count in truth.items())


@pytest.mark.slow
def test_distinct_key_count_is_exact_up_to_the_capacity_and_then_estimated() -> None:
    counter = DistinctCounter(capacity=4_000)
    for _ in range(2):
        counter.add(b"%d" % number for number in range(4_000))
    assert (counter.count, counter.is_exact) == (4_000, True)
    counter.add(b"%d" % number for number in range(30_000))
    assert not counter.is_exact
    assert counter.count == pytest.approx(30_000, rel=0.05)
