"""Marks the problems that rest on a min ISR that a console read a while ago, and cannot refresh."""

from dataclasses import replace
from math import inf

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.problems.model import Problem


def with_config_age(
    problems: list[Problem], snapshot: ClusterSnapshot, now: float
) -> tuple[list[Problem], float]:
    """Return the problems with the age of their configs in whole minutes or hours, and when that age next changes."""
    read_at = snapshot.configs_read_at
    if read_at is None or not any(problem.impact.refuse_writes for problem in problems):
        return problems, inf
    step_s = 60 if now - read_at < 3600 else 3600
    age_s = max(0.0, now - read_at) // step_s * step_s
    dated = [
        replace(problem, impact=replace(problem.impact, config_age_s=age_s))
        if age_s and problem.impact.refuse_writes
        else problem
        for problem in problems
    ]
    return dated, read_at + age_s + step_s
