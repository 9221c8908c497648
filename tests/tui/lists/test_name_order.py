import pytest

from ktui.adapters.cluster.topics import TopicMap
from ktui.tui.lists.name_order import count_names_before
from ktui.tui.lists.selection import AllPartitions
from ktui.tui.views.topics.rows import TopicsByName
from tests.tui.builders import partition, topic


def test_sorted_position_of_a_topic_name_is_found_whether_or_not_the_topic_exists() -> None:
    topics = TopicMap.of([topic("b"), topic("d")])
    assert [count_names_before(topics, name) for name in ("a", "b", "c", "d", "e")] == [0, 0, 1, 1, 2]
    assert count_names_before(TopicMap(), "a") == 0


@pytest.mark.parametrize(
    "names",
    [
        ["Orders", "audit", "payments", "__consumer_offsets", "_schemas"],
        ["Orders", "__consumer_offsets"],
        ["__consumer_offsets", "_schemas"],
        ["audit", "payments"],
        [],
    ],
)
def test_names_with_a_leading_underscore_sort_last_in_topic_and_partition_lists(names: list[str]) -> None:
    topics = TopicMap.of(topic(name, [partition(index, [1]) for index in range(3)]) for name in names)
    by_name = TopicsByName(topics)
    assert [by_name.name_at(row) for row in range(by_name.count)] == names
    assert [by_name.row_of(name) for name in names] == list(range(len(names)))
    partitions = AllPartitions(topics)
    keys = [(name, index) for name in names for index in range(3)]
    assert [(found.name, index) for found, index in map(partitions.at, range(partitions.count))] == keys
    assert [partitions.row_of(key) for key in keys] == list(range(len(keys)))
