"""The diagnosis gives advice only with evidence, and names the condition that raised the alert."""

import pytest

from ktui.adapters.groups.why.facts import Roster
from ktui.adapters.groups.why.rules import diagnose_lag
from ktui.tui.views.groups.why.explanations import explain_finding, no_cause_message
from tests.adapters.groups.why.fact_builders import NOW, TOPIC, commits, group, part, unread


@pytest.mark.parametrize(
    ("every_s", "committed_s", "written_s", "is_advised"),
    [(5, 3, 2, False), (5, 3, 3.5, False), (60, 40, 41, False), (5, 40, 38, False), (5, 40, 40.1, True)],
    ids=["between commits", "not yet fetched", "rare commits", "written after the commit", "off by one"],
)
def test_off_by_one_advice_needs_an_offset_that_rests_on_an_older_record(
    every_s, committed_s, written_s, is_advised
) -> None:
    moves = commits(every_s, 0.5, until=NOW - committed_s)
    facts = group(*(part(index, moves=moves, end=151, unread=unread(150, written_s)) for index in (0, 1)))

    assert diagnose_lag(facts) == ()
    assert ("plus one" in no_cause_message(facts)) == is_advised


RESTARTS = tuple(Roster(NOW - 340 + 55 * number, {f"m-{number}": "app"}) for number in range(7))


@pytest.mark.parametrize("is_assigned", [True, False])
def test_churn_names_the_partition_that_is_never_committed(is_assigned: bool) -> None:
    healthy = part(0, moves=commits(5, 0.5, until=NOW - 6), end=153, unread=unread(150, 5))
    others, unclaimed = ([part(1, end=153)], ()) if is_assigned else ([], ((TOPIC, 1),))

    (found,) = diagnose_lag(group(healthy, *others, rosters=RESTARTS, unclaimed=unclaimed))

    text = explain_finding(found, NOW)
    assert (found.cause, found.topic, found.partition) == ("members-come-and-go", TOPIC, 1)
    assert "no committed offset for orders-1" in text
    assert "orders-0" not in text


def test_churn_does_not_name_an_empty_partition_or_a_topic_without_commits() -> None:
    parts = part(0, moves=commits(5, 0.5), end=150), part(1, end=0)

    (found,) = diagnose_lag(group(*parts, rosters=RESTARTS, unclaimed=(("other", 0),)))

    assert (found.topic, found.evidence.uncommitted) == (None, ())


@pytest.mark.parametrize("count", [1, 2])
def test_evicted_consumer_that_stopped_on_several_partitions_may_have_hung(count: int) -> None:
    moves = commits(5, 0.5, until=NOW - 400)
    rosters = (Roster(NOW - 900, {"m": "app"}), Roster(NOW - 100, {}))
    parts = (part(index, moves=moves, end=350, unread=unread(150, 401), owner=None) for index in range(count))

    found = [each for each in diagnose_lag(group(*parts, rosters=rosters)) if each.cause == "stuck-record"]

    assert ["may have hung" in explain_finding(each, NOW) for each in found] == [count > 1] * count


@pytest.mark.parametrize(("committed_s", "is_named"), [(600, True), (3, False)])
def test_off_by_one_is_named_as_a_possibility_if_the_producer_clock_is_ahead(committed_s, is_named) -> None:
    moves = commits(5, 0.5, until=NOW - committed_s)
    record = unread(150, committed_s - 1)
    text = no_cause_message(group(*(part(index, moves=moves, end=151, unread=record) for index in (0, 1))))

    assert ("instead of the next one" in text, "plus one" in text) == (is_named, False)
