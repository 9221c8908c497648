"""Interned replica set numbers, individually and as columns."""

import random
import struct
import sys
from array import array
from concurrent.futures import ThreadPoolExecutor
from itertools import combinations
from math import inf
from types import FrameType
from typing import Any

import pytest

from ktui.adapters.cluster import replica_sets
from ktui.adapters.cluster.replica_sets import (
    EMPTY_REPLICA_SET,
    NO_PREFERRED_LEADER,
    UNREPORTED_REPLICA_SET,
    intern_replica_column,
    intern_replicas,
    lookup_replicas,
    may_have_single_replica,
    membership_mask,
    preferred_leader_column,
    preferred_leader_id,
    smallest_set_size,
)

TWINS = lookup_replicas(intern_replicas((300, 300 + 256)))
"""Two broker IDs with the same low byte, interned before the broker numbers run out."""
SETS = [(), (7,), (1, 2, 3), (3, 2, 1), (1025, 1), (1, 2, 3, 4), (70_000, 1), (-1,)]


def test_interned_replica_sets_and_their_ids_correspond_one_to_one() -> None:
    numbers = [intern_replicas(each) for each in SETS]
    assert len(set(numbers)) == len(SETS)
    assert [intern_replicas(list(each)) for each in SETS] == numbers
    assert [lookup_replicas(number) for number in numbers] == SETS
    assert [preferred_leader_id(number) for number in numbers] == [
        each[0] if each else NO_PREFERRED_LEADER for each in SETS
    ]
    assert (intern_replicas(()), intern_replicas((-1,))) == (EMPTY_REPLICA_SET, UNREPORTED_REPLICA_SET)


@pytest.mark.parametrize("sets", [SETS, SETS[:5]])
def test_bulk_lookup_of_preferred_leaders_matches_individual_lookups(sets: list[tuple[int, ...]]) -> None:
    numbers = array("i", map(intern_replicas, sets))
    assert (
        preferred_leader_column(memoryview(numbers))
        == array("i", map(preferred_leader_id, numbers)).tobytes()
    )


def test_interning_replica_sets_in_bulk_gives_the_same_ids_as_one_at_a_time() -> None:
    sets = [tuple(random.Random(row).sample(range(900, 1_000), 3)) for row in range(500)]
    rows = b"".join(struct.pack(">5x3i2x", *each) for each in sets)
    numbers = intern_replica_column(rows, 5, 19, 3)
    assert numbers == array("i", map(intern_replicas, sets)).tobytes()


@pytest.mark.parametrize("sets", [[(1, 2, 3, 4)], [(2,), (2 + 256,)], [(70_000,)], [(-7,)]])
def test_bulk_interning_returns_none_for_four_replicas_or_unusual_broker_ids(
    sets: list[tuple[int, ...]],
) -> None:
    rows = b"".join(struct.pack(f">{len(each)}i", *each) for each in sets)
    assert intern_replica_column(rows, 0, 4 * len(sets[0]), len(sets[0])) is None


def test_replica_set_interning_supports_more_than_256_brokers() -> None:
    many = [(broker, broker + 1) for broker in range(2_000, 2_600)]
    numbers = [intern_replicas(each) for each in many]
    assert len(set(numbers)) == len(many)
    assert [lookup_replicas(number) for number in numbers] == many
    assert (
        preferred_leader_column(memoryview(array("i", numbers)))
        == array("i", [each[0] for each in many]).tobytes()
    )


def test_single_replica_partition_is_detected_regardless_of_its_broker_id() -> None:
    several = [intern_replicas(each) for each in SETS if 2 <= len(each) <= 3 and max(each) < 1_000]
    assert not may_have_single_replica(memoryview(array("i", several)))
    for one in ((7,), (70_000,), (-1,)):
        assert may_have_single_replica(memoryview(array("i", [*several, intern_replicas(one)])))


def test_smallest_set_size_agrees_with_the_decoded_sets() -> None:
    for sets in (each for count in range(4) for each in combinations(SETS, count)):
        numbers = memoryview(array("i", map(intern_replicas, sets)))
        assert smallest_set_size(numbers) == min((len(each) for each in sets if each), default=inf), sets


def test_smallest_size_of_small_sets_is_found_without_decoding_them(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(replica_sets, "_sets", {})
    for sizes in (each for count in range(5) for each in combinations(range(4), count)):
        numbers = memoryview(array("i", (int.from_bytes(b"\x07" * size, "little") for size in sizes)))
        assert smallest_set_size(numbers) == min(filter(None, sizes), default=inf), sizes


def test_threads_that_intern_the_same_replica_set_concurrently_get_the_same_id() -> None:
    met = [(each, each + 1, each + 2, each + 3) for each in range(200_000, 202_000)]
    interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    try:
        with ThreadPoolExecutor(4) as threads:
            results = list(threads.map(lambda _: [intern_replicas(each) for each in met], range(4)))
    finally:
        sys.setswitchinterval(interval)
    assert results == [results[0]] * 4
    assert [lookup_replicas(number) for number in results[0]] == met


def test_broker_filter_selects_every_replica_set_that_may_contain_the_broker() -> None:
    column = array("i", map(intern_replicas, SETS)).tobytes()
    marks = membership_mask(column, {1, 9})
    assert [bool(mark) for mark in marks] == [len(each) > 3 or 1 in each or 70_000 in each for each in SETS]


def test_bulk_interning_of_replica_sets_is_thread_safe() -> None:
    """A trace function simulates another thread running between any two lines."""
    rows = struct.pack(">i", TWINS[0]) * 9
    number = intern_replicas(TWINS[:1])
    turns = random.Random(1)

    def add(frame: FrameType, event: str, argument: object) -> Any:
        if frame.f_code.co_filename == replica_sets.__file__ and not replica_sets._lock.locked():
            intern_replicas((turns.choice(TWINS), turns.randrange(100_000, 10**9)))
        return add

    before = sys.gettrace()
    sys.settrace(add)
    try:
        columns = [intern_replica_column(rows, 0, 4, 1) for _ in range(50)]
    finally:
        sys.settrace(before)
    assert {number} == {each for column in columns for each in array("i", column or b"")}
