"""Which partition a letter goes back to."""

from __future__ import annotations

import random
from collections.abc import Callable
from zlib import crc32

import pytest
from aiokafka.partitioner import murmur2

from ktui.adapters.changes.dead_letters.targets import TargetTopic, partitioner_of
from ktui.adapters.records.record import Record, TimestampType
from tests.adapters.changes.fake_admin import FakeAdmin

KEYS = [b"c%d" % number for number in range(40)]


def java(key: bytes) -> int:
    return int(murmur2(key)) & 0x7FFFFFFF


def target(count: int, place: Callable[[bytes], int]) -> TargetTopic:
    """One whose newest records stand there."""
    admin = FakeAdmin()
    admin.put("orders", ((1,),) * count)
    newest = [Record("orders", place(key), 0, 0, TimestampType.CREATE, key, b"") for key in KEYS]
    return TargetTopic(admin.topics["orders"], partitioner=partitioner_of(newest, count))


@pytest.mark.parametrize("hashed", [java, crc32])
@pytest.mark.parametrize("written_with", [3, 8], ids=["before it grew", "since it grew"])
def test_in_a_topic_that_has_grown_the_key_decides(hashed: Callable[[bytes], int], written_with: int) -> None:
    grown = target(8, lambda key: hashed(key) % written_with)
    assert [grown.partition_for(key, hashed(key) % 3, 0) for key in KEYS] == [hashed(key) % 8 for key in KEYS]


def test_partitions_that_an_application_chooses_itself_are_kept() -> None:
    for seed in range(30):
        chance = random.Random(seed)
        own = target(8, lambda key, chance=chance: chance.randrange(8))
        assert {own.partition_for(key, 2, 0) for key in KEYS} == {2}


def test_without_a_partition_to_go_back_to() -> None:
    small = target(2, lambda key: 0)
    assert [small.partition_for(key, 5, 0) for key in KEYS] == [java(key) % 2 for key in KEYS]
    assert [small.partition_for(None, None, turn) for turn in range(3)] == [0, 1, 0]


def test_producers_with_different_partitioners_are_not_taken_for_growth() -> None:
    mixed = target(12, lambda key: (java if key in KEYS[:10] else crc32)(key) % 12)
    assert [mixed.partition_for(key, crc32(key) % 12, 0) for key in KEYS] == [crc32(key) % 12 for key in KEYS]
