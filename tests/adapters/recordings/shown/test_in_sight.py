from __future__ import annotations

from dataclasses import replace

from ktui.adapters.problems.book import ProblemsView
from ktui.adapters.problems.model import About, Kind, Problem, Severity
from ktui.adapters.recordings.shown.in_sight import MOST_GROUPS, MOST_PARTITIONS, chosen, readers_of
from tests.adapters.recordings.shown.recorded_cluster import group, groups


def test_a_group_that_is_stuck_is_looked_at_however_many_there_are() -> None:
    view = groups(*(group(f"g{number:03}", 0.0, partitions=1) for number in range(2 * MOST_GROUPS)))
    stuck = ProblemsView((Problem(Kind.GROUP_STUCK, About(group="g099"), Severity.RED),))
    names = chosen(view, stuck).groups
    assert (len(names), "g099" in names, "g098" in names) == (MOST_GROUPS, True, False)


def test_a_very_large_group_is_left_to_its_turn() -> None:
    view = groups(group("a", 0.0, partitions=MOST_PARTITIONS + 1), group("b", 0.0))
    assert chosen(view, ProblemsView()).groups == {"b"}


def test_readers_are_not_said_to_be_all_while_a_group_was_not_read() -> None:
    view = groups(group("a", 0.0), replace(group("b", 0.0), parts=None))
    readers = readers_of("topic-1", view)
    assert (readers.names, readers.asked, readers.of, readers.is_complete) == ({"a"}, 1, 2, False)
    none = readers_of("topic-2", groups(group("a", 0.0)))
    assert (none.names, none.is_complete) == (frozenset(), True)
