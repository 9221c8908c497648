"""The JSON representation of a problem, shared by `ktui status` and alerts."""

from collections.abc import Iterator
from dataclasses import fields
from typing import Any

from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemSubject
from ktui.tui.problems.commands import next_command
from ktui.tui.problems.descriptions import shell_step

type Json = dict[str, Any]


def problem_document(problem: Problem) -> Json:
    """Convert a problem to a JSON object. `since` is null if the problem already existed at the first check."""
    since = None if problem.is_at_least else problem.since
    return {
        "key": problem.key,
        "kind": str(problem.kind),
        "about": dict(_non_default_fields(problem.subject)),
        "severity": str(problem.severity),
        "since": None if since is None else iso_utc(round(since * 1000)),
        "effect": {
            name: value
            for name, value in _non_default_fields(problem.impact)
            if isinstance(value, int | float)
        },
        "next": shell_step(problem),
        "next_command": next_command(problem),
        "explained_by": problem.explained_by,
    }


def _non_default_fields(details: ProblemSubject | ProblemImpact) -> Iterator[tuple[str, Any]]:
    """Yield the name and value of each field that differs from its default, converting tuples to lists."""
    for field in fields(details):
        if (value := getattr(details, field.name)) != field.default:
            yield field.name, list(value) if isinstance(value, tuple) else value
