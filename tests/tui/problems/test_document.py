"""A problem as JSON, and the command that goes with it."""

import pytest

from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.tui.problems.descriptions import shell_step
from ktui.tui.problems.document import problem_document
from tests.tui.builders import NOW


def test_problem_json_omits_empty_fields_from_its_about_and_effect_objects() -> None:
    about = ProblemSubject(topic="orders", partitions=(0, 3))
    offline = Problem(ProblemKind.PARTITIONS_OFFLINE, about, Severity.RED, NOW, ProblemImpact(offline=2))
    assert problem_document(offline) == {
        "key": "partitions-offline:orders",
        "kind": "partitions-offline",
        "about": {"topic": "orders", "partitions": [0, 3]},
        "severity": "red",
        "since": "2026-11-23T14:00:00.000Z",
        "effect": {"offline": 2},
        "next": "inspect",
        "next_command": None,
        "explained_by": None,
    }


def test_problem_json_has_a_null_start_time_for_a_problem_older_than_the_first_poll() -> None:
    about = ProblemSubject(connector="to-s3")
    effect = ProblemImpact(tasks=1, tasks_running=0)
    found = Problem(
        ProblemKind.CONNECTOR_FAILED,
        about,
        Severity.RED,
        NOW,
        effect,
        SuggestedAction.RESTART,
        is_at_least=True,
    )
    document = problem_document(found)
    assert (document["since"], document["effect"]) == (None, {"tasks": 1, "tasks_running": 0})


@pytest.mark.parametrize(
    ("act", "about", "line"),
    [
        (SuggestedAction.WHY, ProblemSubject(group="of; rm -r ."), "ktui group why 'of; rm -r .'"),
        (SuggestedAction.RESTART, ProblemSubject(connector="to-s3"), "ktui connector restart to-s3"),
        (
            SuggestedAction.RESTART,
            ProblemSubject(connector="to-s3 at http://b:8083", connect="http://b:8083"),
            "ktui connector restart to-s3 --kafka-connect http://b:8083",
        ),
        (SuggestedAction.START, ProblemSubject(connector="to-s3"), "start its worker"),
        (SuggestedAction.ELECT, ProblemSubject(), "ktui partition elect --all-topic-partitions"),
        (
            SuggestedAction.REASSIGN,
            ProblemSubject(topic="a"),
            "ktui partition reassign --topic a --replication-factor 2",
        ),
        (SuggestedAction.REASSIGN, ProblemSubject(place="*"), "reassign"),
        (SuggestedAction.START, ProblemSubject(broker=3), "start broker 3"),
    ],
)
def test_command_suggested_for_a_problem_is_quoted_for_the_shell(
    act: SuggestedAction, about: ProblemSubject, line: str
) -> None:
    assert shell_step(Problem(ProblemKind.GROUP_STUCK, about, Severity.RED, next=act)) == line
