from dataclasses import replace

from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.recordings.derived.group_selection import (
    MAX_GROUPS,
    MAX_PARTITIONS,
    recorded_topic_consumers,
    select_groups,
)
from tests.adapters.recordings.derived.recorded_cluster import group, groups


def test_stuck_group_is_selected_for_recording_regardless_of_the_group_limit() -> None:
    view = groups(*(group(f"g{number:03}", 0.0, partitions=1) for number in range(2 * MAX_GROUPS)))
    stuck = ProblemsSnapshot((Problem(ProblemKind.GROUP_STUCK, ProblemSubject(group="g099"), Severity.RED),))
    names = select_groups(view, stuck).groups
    assert (len(names), "g099" in names, "g098" in names) == (MAX_GROUPS, True, False)


def test_consumer_group_with_too_many_partitions_is_not_recorded() -> None:
    view = groups(group("a", 0.0, partitions=MAX_PARTITIONS + 1), group("b", 0.0))
    assert select_groups(view, ProblemsSnapshot()).groups == {"b"}


def test_consumers_of_a_topic_are_marked_incomplete_if_some_group_offsets_were_not_recorded() -> None:
    view = groups(group("a", 0.0), replace(group("b", 0.0), partitions=None))
    readers = recorded_topic_consumers("topic-1", view)
    assert (readers.names, readers.checked, readers.of, readers.is_complete) == ({"a"}, 1, 2, False)
    none = recorded_topic_consumers("topic-2", groups(group("a", 0.0)))
    assert (none.names, none.is_complete) == (frozenset(), True)
