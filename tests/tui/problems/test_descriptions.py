"""Problem titles."""

from __future__ import annotations

from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, ProblemSubject, Severity
from ktui.tui.problems.descriptions import problem_title


def test_single_replica_notice_uses_the_singular_for_one_topic_and_the_plural_for_two() -> None:
    others = [
        Problem(
            ProblemKind.ONE_COPY,
            ProblemSubject(place="others"),
            Severity.NOTE,
            impact=ProblemImpact(count=count),
        )
        for count in (1, 2)
    ]
    assert list(map(problem_title, others)) == [
        "1 more topic cannot lose a broker",
        "2 more topics cannot lose a broker",
    ]
