"""What is wrong, in words."""

from __future__ import annotations

from ktui.adapters.problems.model import About, Effect, Kind, Problem, Severity
from ktui.tui.problems.words import what


def test_one_more_topic_is_one() -> None:
    others = [
        Problem(Kind.ONE_COPY, About(place="others"), Severity.NOTE, effect=Effect(count=count))
        for count in (1, 2)
    ]
    assert list(map(what, others)) == [
        "1 more topic has only one replica",
        "2 more topics have only one replica",
    ]
