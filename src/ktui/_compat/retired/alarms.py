"""Backward-compatible functions that describe a snapshot's problems, implemented with the shared problem list."""

from __future__ import annotations

from collections.abc import Iterator

from ktui._adapters.cluster.model import ClusterSnapshot
from ktui._adapters.live.problem_detector import ProblemDetector
from ktui._adapters.problems.model import Problem
from ktui._tui.problems.descriptions import (
    SEVERITY_SIGN,
    SEVERITY_TONE,
    describe_effect,
    next_step,
    problem_title,
)
from ktui._widgets.text.cells import Line, TextRun


def alarms(snapshot: ClusterSnapshot, now: float) -> tuple[Line, ...]:
    """Return one line for each problem in the snapshot."""
    return tuple(map(_problem_line, ProblemDetector().check(snapshot, now=now).counted_problems))


def alarms_beside_brokers(snapshot: ClusterSnapshot) -> tuple[Line, ...]:
    """Return one line for each problem in the snapshot that is not about a single broker."""
    problems = ProblemDetector().check(snapshot, now=snapshot.taken_at).counted_problems
    return tuple(_problem_line(problem) for problem in problems if problem.about.broker is None)


def cost_lines(snapshot: ClusterSnapshot) -> Iterator[Line]:
    """Yield the impact and the next step of the snapshot's worst problem, if there is one."""
    worst = ProblemDetector().check(snapshot, now=snapshot.taken_at).worst
    if worst is not None:
        yield (TextRun(describe_effect(worst.effect)),)
        yield (TextRun(f"Next: {next_step(worst).words}"),)


def _problem_line(problem: Problem) -> Line:
    """Format a problem's severity symbol, title and impact as one line."""
    title = f"{SEVERITY_SIGN[problem.severity]} {problem_title(problem)}"
    return (TextRun(title, SEVERITY_TONE[problem.severity]), TextRun(f"  {describe_effect(problem.effect)}"))
