"""What somebody says is not a problem for him: groups that may be late for longer, and problems that are none."""

from __future__ import annotations

from collections.abc import Iterable
from fnmatch import fnmatchcase
from typing import Final

from ktui.adapters.problems.model import Kind, Problem
from ktui.frozen import frozen

LATE: Final = frozenset({Kind.GROUP_STUCK, Kind.GROUP_BEHIND, Kind.OPEN_TRANSACTION})
"""Kinds for which a group's own time holds. Records that are lost are lost at once."""


@frozen
class OwnLimits:
    """Patterns with * and ?; of several that fit a group the first one counts."""

    groups: tuple[tuple[str, float], ...] = ()
    """How long these may be late, in seconds."""
    ignore: tuple[str, ...] = ()
    """Keys of problems, or kinds."""

    def left(self, found: Iterable[Problem], now: float) -> list[Problem]:
        """Those that are problems all the same."""
        return [problem for problem in found if not (self.ignores(problem) or self._allows(problem, now))]

    def ignores(self, problem: Problem) -> bool:
        return self.ignores_key(str(problem.kind)) or self.ignores_key(problem.key)

    def ignores_key(self, key: str) -> bool:
        return any(fnmatchcase(key, pattern) for pattern in self.ignore)

    def chooses_among(self, *kinds: Kind) -> bool:
        """Whether some problems of these kinds are ignored and others are not: where many are counted in one row,
        each has to be looked at."""
        return any(
            name and fnmatchcase(kind, pattern)
            for pattern, _, name in (each.partition(":") for each in self.ignore)
            for kind in kinds
        )

    def _allows(self, problem: Problem, now: float) -> bool:
        """Where nobody knows since when it is late, it may have been for longer."""
        name = problem.about.group
        if name is None or problem.since is None or problem.kind not in LATE:
            return False
        fitting = (seconds for pattern, seconds in self.groups if fnmatchcase(name, pattern))
        late_s = now - problem.since
        if problem.effect.members == 0:
            # Its topics may have been idle for most of the time since its consumers stopped.
            late_s = min(late_s, problem.effect.behind_s or late_s)
        return late_s < next(fitting, 0.0)


NO_LIMITS: Final = OwnLimits()
