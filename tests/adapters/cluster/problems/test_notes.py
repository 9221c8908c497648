"""Notes: informational problems that do not affect the health status."""

from dataclasses import replace
from itertools import permutations

import pytest

from ktui.adapters.cluster.model import HIDDEN_TOPICS, BrokerState, ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.problems.notes import check_single_replica_topics
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import Problem, ProblemKind, Severity, SuggestedAction
from ktui.tui.problems.descriptions import problem_title, shell_step
from tests.support.calls import calls_of
from tests.tui.builders import NOW, broker, kraft, partition, small, topic, without_broker_2, zookeeper


def notes(snapshot: ClusterSnapshot) -> tuple[Problem, ...]:
    view = ProblemDetector().check(snapshot, now=NOW)
    found = tuple(problem for problem in view.problems if problem.severity is Severity.NOTE)
    assert not set(found) & set(view.counted_problems)
    return found


def test_healthy_cluster_has_no_informational_notices() -> None:
    assert notes(small()) == ()


def test_single_replica_topic_gets_a_notice_unless_the_cluster_has_only_one_broker() -> None:
    alone = topic("audit", [partition(0, (2,))])
    (note,) = notes(kraft([alone, topic("orders")]))
    assert (note.key, problem_title(note), note.next) == (
        "one-copy:audit",
        "audit has only one replica",
        SuggestedAction.REASSIGN,
    )
    assert notes(kraft([alone], brokers=(broker(2),))) == ()


@pytest.mark.parametrize("brokers", [3, 4])
def test_note_suggests_another_replica_only_if_a_broker_can_take_it(brokers: int) -> None:
    strict = replace(topic("ledger", [partition(0, (1, 2, 3))]), settings=TopicSettings(min_isr=3))
    (note,) = notes(kraft([strict], brokers=tuple(map(broker, range(1, brokers + 1)))))
    assert ("lower" in note.reason, "factor to 4" in note.reason) == (True, brokers == 4)


def test_first_fifty_single_replica_topics_are_named_and_the_rest_are_grouped() -> None:
    reported = notes(kraft([topic(f"t{number:03}", [partition(0, (2,))]) for number in range(600)]))
    assert [problem.subject.topic for problem in reported[:50]] == [f"t{number:03}" for number in range(50)]
    assert [problem_title(problem) for problem in reported[50:]] == ["550 more topics cannot lose a broker"]


def test_search_for_topics_without_a_spare_replica_costs_no_more_for_varied_assignments() -> None:
    def calls(assignments: list[tuple[int, ...]]) -> int:
        snapshot = kraft([topic("orders", [partition(*each) for each in enumerate(assignments)])])
        return calls_of(lambda: list(check_single_replica_topics(snapshot)))

    varied = list(permutations((1, 2, 3)))
    assert calls(varied) <= calls([(1, 2, 3)] * len(varied))


def test_mixed_broker_versions_are_informational() -> None:
    brokers = (broker(1), broker(2, version="4.3"), broker(3), broker(4, BrokerState.MISSING, version="3.9"))
    reported = notes(kraft([topic("a")], brokers=brokers))
    assert [problem.reason for problem in reported if problem.kind is ProblemKind.VERSIONS_DIFFER] == [
        "4.3 on 2; 4.4 on 1, 3"
    ]


@pytest.mark.parametrize("state", [BrokerState.MISSING, BrokerState.FENCED])
def test_down_broker_without_replicas_is_merely_informational(state: BrokerState) -> None:
    brokers = (*(broker(number) for number in (1, 2, 3)), broker(4, state))
    (note,) = notes(kraft([topic("a")], brokers=brokers))
    assert (note.subject.broker, note.next, shell_step(note)) == (
        4,
        SuggestedAction.UNREGISTER,
        "start it, or unregister 4",
    )
    hidden = ReadFailure(*HIDDEN_TOPICS, "not permitted", NOW)
    assert notes(kraft([topic("a")], brokers=brokers, faults=(hidden,))) == (), "it may hold what is not seen"


def test_advice_in_zookeeper_mode_is_to_start_a_down_broker_that_has_no_replicas() -> None:
    brokers = (*(broker(number) for number in (1, 2, 3)), broker(4, BrokerState.MISSING))
    (note,) = notes(zookeeper([topic("a")], brokers=brokers))
    assert (note.subject.broker, note.next) == (4, SuggestedAction.START)


def test_pending_deletion_names_the_broker_or_reassignment_that_blocks_it() -> None:
    doomed = topic("old", is_deleting=True)
    assert notes(kraft([doomed])) == ()
    brokers = (broker(1), broker(2, BrokerState.MISSING), broker(3))
    (note,) = notes(kraft([doomed], brokers=brokers))
    assert (note.key, note.explained_by) == ("deletion-waits:old", "broker-missing:2")
    (moving,) = notes(kraft([replace(doomed, moving=(1,))]))
    assert moving.reason == "a reassignment is in progress"


def test_preferred_leader_election_is_suggested_only_if_all_brokers_are_up() -> None:
    rows = [partition(0, (1, 2, 3), leader=2), partition(1, (2, 3, 1))]
    (away,) = notes(kraft([topic("a", rows)]))
    assert (away.next, problem_title(away)) == (SuggestedAction.ELECT, "1 non-preferred leader")
    assert notes(without_broker_2(small())) == ()


@pytest.mark.parametrize(
    ("finalized", "releases", "is_noted"),
    [
        ("4.0-IV3", ("4.4", "4.4"), True),
        ("4.4-IV0", ("4.4", "4.4"), False),
        ("4.0-IV3", ("4.4", "4.0"), False),
        ("4.0-IV3", ("4.4", None), False),
        ("3.3-IV3", ("3.3-3.4", "3.3-3.4"), False),
    ],
)
def test_unfinalized_upgrade_gets_a_notice_once_all_brokers_run_the_newer_release(
    finalized: str, releases: tuple[str | None, ...], is_noted: bool
) -> None:
    brokers = tuple(broker(number, version=release) for number, release in enumerate(releases, 1))
    found = notes(kraft([], brokers=brokers, metadata_version=finalized))
    steps = [shell_step(note) for note in found if note.kind is ProblemKind.UPGRADE_NOT_FINALIZED]
    assert steps == ["ktui upgrade check"] * is_noted
