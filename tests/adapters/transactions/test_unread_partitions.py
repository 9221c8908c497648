"""The compact record of the partitions that a scan could not read."""

import random
import tracemalloc

from ktui.adapters.transactions.unread_partitions import UnreadPartitions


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
            partitions[key] = expected[key] = rng.choice(("refused", "timed out"))
        else:
            assert partitions.pop(key, None) == expected.pop(key, None)
        assert dict(partitions) == expected
        assert (len(partitions), bool(partitions)) == (len(expected), bool(expected))
        assert set(partitions.topics) == {topic for topic, _ in expected}


def test_summary_of_partition_read_errors_gives_a_count_and_an_example_for_each_error():
    partitions = unread({("a", 2): "refused", ("b", 1): "timed out", ("b", 3): "refused"})
    assert partitions.summarize() == {"refused": (("a", 2), 2), "timed out": (("b", 1), 1)}


def test_read_error_counts_as_repeated_only_if_the_same_partition_fails_in_both_scans():
    before = unread({("a", 0): "refused", ("a", 1): "no leader"})
    assert unread({("a", 0): "timed out"}).overlaps(before, ignoring=["no leader"])
    for entry in (
        {("a", 0): "no leader"},
        {("a", 1): "refused"},
        {("a", 2): "refused"},
        {("b", 0): "refused"},
    ):
        assert not unread(entry).overlaps(before, ignoring=["no leader"])


def test_map_of_partition_read_errors_uses_under_10_bytes_per_partition():
    names = [f"topic-{number}" for number in range(500)]
    indexes = range(100)
    tracemalloc.start()
    try:
        partitions = UnreadPartitions()
        for name in names:
            partitions.add(name, indexes, "refused")
        used, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert used / len(partitions) < 10
