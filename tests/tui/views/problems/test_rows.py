from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import FailureKind
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.lists.partition_health import partitions_in_class
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.text.read_failures import missing_value_text, read_failure_lines
from ktui.tui.views.problems.rows import (
    COLUMNS,
    PartitionProblemContext,
    PartitionProblemRows,
    UnhealthyPartitions,
    UnhealthyPartitionSearch,
)
from ktui.widgets.text.cells import plain
from tests.tui.builders import (
    NOW,
    kraft,
    large,
    partition,
    small,
    topic,
    without_broker_2,
)

CONTEXT = PartitionProblemContext(BrokerStates(frozenset({1, 3})), {("b", 1): NOW - 41}, NOW)
MIXED = [
    topic("a", [partition(0, [1, 2, 3]), partition(1, [1, 2, 3], [1, 3])], moving=(0,)),
    topic(
        "b", [partition(0, [1, 2, 3]), partition(1, [2, 1, 3], [], leader=-1), partition(2, [1, 2, 3], [1])]
    ),
    topic("c", [partition(0, [1, 2, 3])]),
]


def find(topics: TopicMap) -> UnhealthyPartitions:
    return run_steps_sync(UnhealthyPartitionSearch().find(topics))


def test_unhealthy_partitions_are_listed_worst_first_and_reassignments_last() -> None:
    found = find(TopicMap.of(MIXED))
    rows = [found.at(row) for row in range(found.count)]
    assert [(which, one.name, index) for which, one, index in rows] == [
        (PartitionClass.OFFLINE, "b", 1),
        (PartitionClass.UNDER_MIN_ISR, "b", 2),
        (PartitionClass.AT_MIN_ISR, "a", 1),
        (None, "a", 0),
    ]
    assert [found.row_of((one.name, index)) for _, one, index in rows] == [0, 1, 2, 3]
    assert found.row_of(("c", 0)) is None


def test_partition_problem_row_shows_duration_and_cause() -> None:
    model = PartitionProblemRows(find(TopicMap.of(MIXED)), CONTEXT)
    assert [plain(cell).strip() for cell in model.row(0).cells] == [
        "b", "1", "none", "2✕ 1! 3!", "0/3", "2", "offline", "41s", "needs an eligible leader",
    ]  # fmt: skip
    assert plain(model.row(1).cells[7]) == "?"
    assert plain(model.row(3).cells[6]) == "reassigning"
    assert len(model.row(0).cells) == len(COLUMNS)
    assert model.index_of(("b", 2)) == 1


def test_unhealthy_partition_search_skips_healthy_topics(monkeypatch: pytest.MonkeyPatch) -> None:
    scan = Mock(wraps=partitions_in_class)
    monkeypatch.setattr("ktui.tui.views.problems.rows.partitions_in_class", scan)
    snapshot = large(2_000, 3)
    broken = replace(snapshot.topics.topic_at(700), table=topic("x", [partition(0, [1, 2], [1])]).table)
    found = find(snapshot.topics.updated([broken]))
    assert [found.at(row)[1].name for row in range(found.count)] == ["topic-000700"]
    assert {call.args[0].name for call in scan.call_args_list} == {"topic-000700"}


@pytest.mark.slow
def test_search_for_unhealthy_partitions_stops_after_10_000_results() -> None:
    snapshot = large(6_000, 3)
    short = topic("m", [partition(i, [1, 2, 3], [1]) for i in range(3)])
    topics = TopicMap.of(replace(short, name=one.name) for one in snapshot.topics)
    found = find(topics)
    assert found.count == 10_000
    assert found.is_full
    assert not find(TopicMap.of(MIXED)).is_full


def test_search_for_unhealthy_partitions_gives_the_same_result_when_repeated() -> None:
    search = UnhealthyPartitionSearch()
    topics = without_broker_2(small()).topics
    first = run_steps_sync(search.find(topics))
    again = run_steps_sync(search.find(topics))
    assert [part for _, found in first.groups for part in found.parts] == [
        part for _, found in again.groups for part in found.parts
    ]


def test_read_failures_beyond_the_line_limit_are_summarized_as_a_count() -> None:
    faults = [
        ReadFailure("log dirs", "broker 3", "needs Describe on Cluster", NOW - 60, kind=FailureKind.DENIED),
        ReadFailure("zookeeper", "z:2181", "connection lost\x1b[2J", NOW - 5, blocks=True),
        ReadFailure("configs", "broker 1", "did not answer in 2 s", NOW),
    ]
    shown = [plain(line) for line in read_failure_lines(faults, NOW)]
    assert shown == [
        "▲ zookeeper, z:2181: connection lost\\x1b[2J (5s)",
        "▲ 2 more could not be read   press 5 to see all",
    ]
    assert len(read_failure_lines(faults, NOW, 3)) == 3


def test_unreadable_value_is_shown_as_denied_if_unauthorized_and_otherwise_as_a_question_mark() -> None:
    faults = (
        ReadFailure("log dirs", "broker 3", "needs Describe on Cluster", NOW, kind=FailureKind.DENIED),
        ReadFailure("log dirs", "broker 2", "did not answer in 2 s", NOW),
    )
    snapshot = kraft([], faults=faults)
    assert missing_value_text(snapshot, "log dirs", "broker 3") == "denied"
    assert missing_value_text(snapshot, "log dirs", "broker 2") == "?"
    assert missing_value_text(snapshot, "log dirs") == "denied"
    assert missing_value_text(snapshot, "configs") == "?"
