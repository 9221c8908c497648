from collections.abc import Callable, Iterable

import pytest

from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap
from ktui.adapters.common.steps import Steps
from ktui.tui.lists.partition_filters import (
    BrokerPartitionFilter,
    broker_partition_selector,
    unhealthy_partition_selector,
)
from ktui.tui.lists.selection import AllPartitions, PartitionSelector, TopicSelector
from ktui.tui.lists.slices import SlicedRun, run_steps_sync
from tests.tui.builders import large, partition, small, topic, without_broker_2


class Counted:
    """A predicate that counts its calls."""

    def __init__(self, holds: Callable[[Topic], bool]) -> None:
        self._holds = holds
        self.calls = 0

    def __call__(self, one: Topic) -> bool:
        self.calls += 1
        return self._holds(one)


def test_topic_filter_does_not_recheck_every_topic_after_a_single_change() -> None:
    topics = large(2_000, 3).topics
    condition = Counted(lambda one: one.name.endswith("7"))
    kept = TopicSelector(condition)
    assert len(run_steps_sync(kept.select(topics))) == 200
    assert condition.calls == 2_000
    changed = topics.updated([topic("topic-000007", 5)])
    assert len(run_steps_sync(kept.select(changed))) == 200
    assert condition.calls == 2_000 + 256


def test_topic_filter_returns_the_topic_list_unchanged_if_every_topic_matches() -> None:
    topics = large(600, 3).topics
    assert run_steps_sync(TopicSelector(lambda one: True).select(topics)).chunks == topics.chunks
    assert run_steps_sync(TopicSelector(lambda one: False).select(topics)).chunks == ()


def test_full_partition_list_maps_row_numbers_to_partitions_and_back() -> None:
    index = AllPartitions(large(700, 3).topics)
    assert index.count == 2_100
    for row in (0, 1, 768, 2_099):
        one, number = index.at(row)
        assert index.row_of((one.name, number)) == row
    assert index.row_of(("nothing", 0)) is None


def test_filtered_partition_list_maps_row_numbers_to_partitions_and_back() -> None:
    topics = large(700, 4).topics
    index = run_steps_sync(PartitionSelector(lambda one: (1, 3)).select(topics))
    assert index.count == 1_400
    for row in range(index.count):
        one, number = index.at(row)
        assert index.row_of((one.name, number)) == row
    assert [number for _, number in index][:4] == [1, 3, 1, 3]
    for absent in (("topic-000001", 0), ("topic-000001", 9), ("a", 1), ("z", 1), ("topic-0000015", 1)):
        assert index.row_of(absent) is None


def test_partition_filter_skips_topics_that_cannot_contain_a_match() -> None:
    requested: list[str] = []

    def pick(one: Topic) -> Iterable[int]:
        requested.append(one.name)
        return (0,)

    def holds_last(chunk: TopicChunk) -> bool:
        return chunk.names[-1] == "topic-000699"

    index = run_steps_sync(PartitionSelector(pick, holds_last).select(large(700, 3).topics))
    assert index.count == len(requested) == 700 - 2 * 256


def test_partition_filter_stops_scanning_topics_once_it_has_enough_matches() -> None:
    index = run_steps_sync(PartitionSelector(lambda one: (0,)).select(large(700, 3).topics, 100))
    assert index.count == 256


@pytest.mark.parametrize(
    ("partition_filter", "expected"),
    [
        (BrokerPartitionFilter.ALL, [("a", 0), ("a", 1), ("b", 0)]),
        (BrokerPartitionFilter.LEADERS, [("a", 0)]),
        (BrokerPartitionFilter.OUT_OF_SYNC, [("b", 0)]),
    ],
)
def test_partitions_of_a_broker_can_be_filtered_by_leadership_or_out_of_sync_state(
    partition_filter: BrokerPartitionFilter, expected: list[tuple[str, int]]
) -> None:
    topics = TopicMap.of(
        [
            topic("a", [partition(0, [2, 1]), partition(1, [1, 2]), partition(2, [1, 3])]),
            topic("b", [partition(0, [1, 2], [1])]),
        ]
    )
    found = run_steps_sync(broker_partition_selector(2, partition_filter).select(topics))
    assert [(one.name, index) for one, index in found] == expected
    assert run_steps_sync(broker_partition_selector(9, partition_filter).select(topics)).count == 0


def test_unhealthy_filter_matches_no_partitions_until_a_broker_goes_down() -> None:
    assert run_steps_sync(unhealthy_partition_selector().select(small().topics)).count == 0
    assert run_steps_sync(unhealthy_partition_selector().select(without_broker_2(small()).topics)).count == 30


def test_incremental_task_pauses_when_its_time_budget_is_spent_and_can_be_resumed() -> None:
    ticks = iter(range(100))
    done: list[int] = []

    def steps() -> Steps[str]:
        for number in range(5):
            done.append(number)
            yield
        return "done"

    run = SlicedRun(steps(), clock=lambda: float(next(ticks)))
    assert not run.run_slice(2.5)
    assert len(done) == 3
    assert run.run_slice(100)
    assert run.result == "done"
