"""Defines the user's exceptions to problem detection: longer lag allowances for groups, and ignored problems."""

from collections.abc import Iterable
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import Final

from ktui.adapters.problems.model import Problem, ProblemKind
from ktui.frozen import frozen

LAG_KINDS: Final = frozenset(
    {ProblemKind.GROUP_STUCK, ProblemKind.GROUP_BEHIND, ProblemKind.OPEN_TRANSACTION}
)
"""The problem kinds to which a group's lag allowance applies. Lost records are always reported at once."""


@frozen
class ProblemLimits:
    """The user's lag allowances for groups and ignored problems, as patterns with `*` and `?`.

    If several patterns match a group, the first one applies.
    """

    groups: tuple[tuple[str, float], ...] = ()
    """Pairs of a group pattern and the time in seconds for which matching groups may lag."""
    ignore: tuple[str, ...] = ()
    """The patterns for the problem keys or kinds to ignore."""
    always_running: tuple[str, ...] = ()
    """The patterns for the groups whose stop is an outage, even if they were never seen with members."""

    def filter_problems(self, found: Iterable[Problem], now: float) -> list[Problem]:
        """Return the problems that are neither ignored nor within their group's lag allowance."""
        return [
            problem
            for problem in found
            if not (self.ignores(problem) or self._is_within_allowance(problem, now))
        ]

    def ignores(self, problem: Problem) -> bool:
        """Return whether an ignore pattern matches the problem's kind or key, or that kind for its whole group."""
        group = problem.subject.group
        if group is not None and self.ignores_key(f"{problem.kind}:{group}"):
            return True
        return self.ignores_key(str(problem.kind)) or self.ignores_key(problem.key)

    def ignores_key(self, key: str) -> bool:
        """Return whether an ignore pattern matches this problem key."""
        return any(fnmatchcase(key, pattern) for pattern in self.ignore)

    def accepts_outage(self, topic: str) -> bool:
        """Return whether the user accepts that a restart interrupts this topic.

        Ignoring the whole kind is not enough: it only silences a note, and names no topic.
        """
        return self.ignores_key(f"{ProblemKind.ONE_COPY}:{topic}")

    def with_accepted_outages(self, topics: Iterable[str]) -> ProblemLimits:
        """Return limits that also accept the outage of the topics that match these patterns."""
        return replace(self, ignore=(*self.ignore, *(f"{ProblemKind.ONE_COPY}:{each}" for each in topics)))

    def ignores_selectively(self, *kinds: ProblemKind) -> bool:
        """Return whether only some problems of these kinds are ignored.

        If so, each problem must be checked before it is counted in a combined row.
        """
        return any(
            name and fnmatchcase(kind, pattern)
            for pattern, _, name in (entry.partition(":") for entry in self.ignore)
            for kind in kinds
        )

    def _is_within_allowance(self, problem: Problem, now: float) -> bool:
        """Return whether a group has lagged for less than its allowance. If the start is unknown, it may have
        lagged longer.
        """
        name = problem.subject.group
        if name is None or problem.since is None or problem.kind not in LAG_KINDS:
            return False
        lag_s = now - problem.since
        # The time lag can be shorter: its topics may have been idle, or it may trail at a constant distance.
        return min(lag_s, problem.impact.behind_s or lag_s) < self.allowance_s(name)

    def must_run(self, group: str) -> bool:
        return any(fnmatchcase(group, pattern) for pattern in self.always_running)

    def allowance_s(self, group: str) -> float:
        """Return the group's lag allowance, or 0 if it has none."""
        return next((seconds for pattern, seconds in self.groups if fnmatchcase(group, pattern)), 0.0)


NO_LIMITS: Final = ProblemLimits()
