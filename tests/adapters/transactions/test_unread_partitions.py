"""The compact record of the partitions that a scan could not read."""

import random
import tracemalloc

from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.transactions.unread_partitions import UnreadPartitions

REFUSED = FailureReason("refused")
TIMED_OUT = FailureReason("timed out")
NO_LEADER = FailureReason("no leader")


def unread(entries):
    partitions = UnreadPartitions()
    partitions.update(entries)
    return partitions


def test_map_of_partition_read_errors_behaves_like_a_dict():
    rng = random.Random(1)
    partitions = UnreadPartitions()
    expected = {}
    for _ in range(500):
        key = rng.choice("abc"), rng.randrange(3)
        if rng.random() < 0.5:
            partitions[key] = expected[key] = rng.choice((REFUSED, TIMED_OUT))
        else:
            assert partitions.pop(key, None) == expected.pop(key, None)
        assert dict(partitions) == expected
        assert (len(partitions), bool(partitions)) == (len(expected), bool(expected))
        assert set(partitions.topics) == {topic for topic, _ in expected}


def test_summary_of_partition_read_errors_gives_a_count_and_an_example_for_each_error():
    partitions = unread({("a", 2): REFUSED, ("b", 1): TIMED_OUT, ("b", 3): REFUSED})
    assert partitions.summarize() == {REFUSED: (("a", 2), 2), TIMED_OUT: (("b", 1), 1)}


def test_read_error_counts_as_repeated_only_if_the_same_partition_fails_in_both_scans():
    before = unread({("a", 0): REFUSED, ("a", 1): NO_LEADER})
    assert unread({("a", 0): TIMED_OUT}).overlaps(before, ignoring=[NO_LEADER])
    for entry in (
        {("a", 0): NO_LEADER},
        {("a", 1): REFUSED},
        {("a", 2): REFUSED},
        {("b", 0): REFUSED},
    ):
        assert not unread(entry).overlaps(before, ignoring=[NO_LEADER])


def test_map_of_partition_read_errors_uses_under_10_bytes_per_partition():
    names = [f"topic-{number}" for number in range(500)]
    indexes = range(100)
    tracemalloc.start()
    try:
        partitions = UnreadPartitions()
        for name in names:
            partitions.add(name, indexes, REFUSED)
        used, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert used / len(partitions) < 10
