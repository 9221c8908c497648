"""Problem titles."""

from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.problems.lines import problem_summary_lines
from ktui.widgets.text.cells import plain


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


def test_summary_line_never_truncates_the_impact_of_a_failure_of_the_cluster() -> None:
    impact = ProblemImpact(may_fail=0)
    subject = ProblemSubject(controller=2)
    down = Problem(
        ProblemKind.CONTROLLER_MISSING, subject, Severity.AMBER, impact=impact, next=SuggestedAction.START
    )
    (line,) = problem_summary_lines([down], 76, lambda _: "")
    assert plain(line) == "▲ controller 2 is down   one more failure loses the quorum   start controller 2"
