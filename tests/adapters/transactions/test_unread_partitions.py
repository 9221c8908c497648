"""The compact record of the partitions that a scan could not read."""

import random
import tracemalloc

from ktui.adapters.transactions.unread_partitions import UnreadPartitions


def unread(entries):
    partitions = UnreadPartitions()
    partitions.update(entries)
    return partitions


def test_unread_partitions_map_behaves_like_a_dict():
    rng, partitions, expected = random.Random(1), UnreadPartitions(), {}
    for _ in range(500):
        key = rng.choice("abc"), rng.randrange(3)
        if rng.random() < 0.5:
            partitions[key] = expected[key] = rng.choice(("refused", "timed out"))
        else:
            assert partitions.pop(key, None) == expected.pop(key, None)
        assert dict(partitions) == expected
        assert (len(partitions), bool(partitions)) == (len(expected), bool(expected))
        assert set(partitions.topics) == {topic for topic, _ in expected}


def test_unread_partitions_summary_has_the_first_partition_and_the_count_of_each_reason():
    partitions = unread({("a", 2): "refused", ("b", 1): "timed out", ("b", 3): "refused"})
    assert partitions.summarize() == {"refused": (("a", 2), 2), "timed out": (("b", 1), 1)}


def test_unread_partitions_overlap_only_if_both_have_a_partition_with_an_unignored_error():
    before = unread({("a", 0): "refused", ("a", 1): "no leader"})
    assert unread({("a", 0): "timed out"}).overlaps(before, ignoring=["no leader"])
    for entry in (
        {("a", 0): "no leader"},
        {("a", 1): "refused"},
        {("a", 2): "refused"},
        {("b", 0): "refused"},
    ):
        assert not unread(entry).overlaps(before, ignoring=["no leader"])


def test_unread_partitions_map_uses_a_few_bytes_per_partition():
    names, indexes = [f"topic-{number}" for number in range(500)], range(100)
    tracemalloc.start()
    try:
        partitions = UnreadPartitions()
        for name in names:
            partitions.add(name, indexes, "refused")
        used, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert used / len(partitions) < 10
