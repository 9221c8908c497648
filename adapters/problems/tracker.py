"""Merges detected problems into one list, with their causes and start times, most urgent first."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from math import inf
from typing import Final

from ktui.adapters.problems.model import CONTROL_PLANE_KINDS, Problem, ProblemKind, Severity, SuggestedAction
from ktui.adapters.problems.recovery import with_prerequisites
from ktui.frozen import frozen

_SEVERITY_RANK: Final = {severity: rank for rank, severity in enumerate(Severity)}
_KIND_RANK: Final = {kind: rank for rank, kind in enumerate(ProblemKind)}
_CLUSTER_WIDE_KINDS: Final = (
    ProblemKind.CLUSTER_UNREACHABLE,
    ProblemKind.CLUSTER_MISMATCH,
    *CONTROL_PLANE_KINDS,
)


LATEST_CHANGES: Final = "the newest changes"
"""The `not_known` entry that is added while an internal error prevents checking for problems."""


class ProblemsSnapshot:
    """All current problems, most urgent first, each followed by those that it explains. Compared by identity."""

    def __init__(self, problems: tuple[Problem, ...] = (), not_known: tuple[str, ...] = ()) -> None:
        self.problems: Final = problems
        self.not_known: Final = not_known
        """The parts of the cluster that could not be checked, about which the list says nothing."""

    @cached_property
    def counted_problems(self) -> tuple[Problem, ...]:
        """Return the problems that count: those that are not notes, snoozed or explained by another problem."""
        return tuple(problem for problem in self.problems if problem.counts)

    def outdated(self) -> ProblemsSnapshot:
        """Return the same problems, marked as out of date after a failed check."""
        return (
            self
            if LATEST_CHANGES in self.not_known
            else ProblemsSnapshot(self.problems, (*self.not_known, LATEST_CHANGES))
        )

    @property
    def leading(self) -> Problem | None:
        """Return the most urgent problem that counts. A failure of the cluster leads even if it is not the worst."""
        return next(iter(self.counted_problems), None)

    @property
    def worst(self) -> Problem | None:
        """Return the most severe problem that counts, or None if there is none."""
        return min(self.counted_problems, key=lambda problem: _SEVERITY_RANK[problem.severity], default=None)

    @property
    def has_cluster_failure(self) -> bool:
        """Return whether any problem that counts is a failure of the cluster."""
        return any(problem.is_cluster_failure for problem in self.counted_problems)

    @property
    def is_healthy(self) -> bool:
        """Return whether no problem counts and everything could be checked."""
        return not self.counted_problems and not self.not_known

    @property
    def has_red(self) -> bool:
        """Return whether any problem that counts is critical."""
        return any(problem.severity is Severity.RED for problem in self.counted_problems)

    @cached_property
    def by_key(self) -> Mapping[str, Problem]:
        return {problem.key: problem for problem in self.problems}

    def group_since(self, name: str) -> float | None:
        """Return when a group's earliest problem began, or None if it has none with an exactly known start."""
        start_times = (
            problem.since
            for problem in self.problems
            if problem.subject.group == name and not problem.is_at_least
        )
        return min((since for since in start_times if since is not None), default=None)

    def of(self, *kinds: ProblemKind) -> list[Problem]:
        """Return the problems of these kinds, including explained ones but not notes or snoozed problems."""
        return [problem for problem in self.problems if problem.kind in kinds and problem.affects_health]


NOT_CHECKED: Final = ProblemsSnapshot(not_known=("everything",))
"""The initial value, before any check has run."""


@frozen
class _StartTime:
    """The time when a problem began, and whether it may have begun earlier."""

    since: float
    is_at_least: bool


class ProblemTracker:
    """A tracker that remembers when each problem began, for as long as the problem lasts."""

    def __init__(self) -> None:
        self.view = NOT_CHECKED
        self._seen: dict[str, _StartTime] = {}
        self._found: list[Problem] | None = None
        self._updated_at = -inf

    def take(self, found: Iterable[Problem], not_known: Sequence[str], now: float) -> ProblemsSnapshot:
        """Return the detected problems with their start times and causes, most urgent first.

        The previous object is returned if nothing has changed.
        """
        found = list(found)
        is_later = now >= self._updated_at
        self._updated_at = now
        if is_later and found == self._found and tuple(not_known) == self.view.not_known:
            return self.view
        self._found = found
        dated = [
            self._with_start_time(problem, now)
            for problem in {problem.key: problem for problem in found}.values()
        ]
        self._seen = {problem.key: _StartTime(problem.since or now, problem.is_at_least) for problem in dated}
        problems = _sort_problems(link_causes(with_prerequisites(dated)))
        unknown = tuple(not_known)
        if (problems, unknown) != (self.view.problems, self.view.not_known):
            self.view = ProblemsSnapshot(problems, unknown)
        return self.view

    def _with_start_time(self, problem: Problem, now: float) -> Problem:
        """Return the problem with a start time: its own if it has one, otherwise the time when it was first
        seen here.
        """
        if problem.since is not None:
            return problem
        seen = self._seen.get(problem.key) or _StartTime(now, is_at_least=True)
        since = min(seen.since, now)  # a replay can be rewound
        return replace(problem, since=since, is_at_least=seen.is_at_least)


def link_causes(problems: Sequence[Problem]) -> list[Problem]:
    """Return the problems with `explained_by` set, and each root cause raised to the severity of its worst effect."""
    by_key = {problem.key: problem for problem in problems}
    causes: dict[str, str] = {}
    for problem in problems:
        for key in problem.may_follow_from:
            # ktui's own credentials cause nothing in the cluster.
            is_cause = key in by_key and by_key[key].next is not SuggestedAction.AUTHENTICATE
            if is_cause and _root_cause(key, causes) != problem.key:
                causes[problem.key] = key
                break
    worst = {key: problem.severity for key, problem in by_key.items()}
    for key in causes:
        root = _root_cause(key, causes)
        worst[root] = min(worst[root], by_key[key].severity, key=_SEVERITY_RANK.__getitem__)
    return [
        replace(problem, severity=worst[problem.key], explained_by=causes.get(problem.key))
        if problem.key in causes or worst[problem.key] is not problem.severity
        else problem
        for problem in problems
    ]


def _root_cause(key: str, causes: Mapping[str, str]) -> str:
    """Return the key at the end of a problem's chain of causes."""
    while key in causes:
        key = causes[key]
    return key


def _sort_problems(problems: Sequence[Problem]) -> tuple[Problem, ...]:
    """Sort problems by urgency, placing each one directly after the problem that explains it."""
    by_cause: dict[str | None, list[Problem]] = {}
    for problem in sorted(problems, key=_sort_key):
        by_cause.setdefault(problem.explained_by, []).append(problem)
    ordered: list[Problem] = []
    stack = list(reversed(by_cause.get(None, ())))
    while stack:
        problem = stack.pop()
        ordered.append(problem)
        stack.extend(reversed(by_cause.get(problem.key, ())))
    return tuple(ordered)


def _sort_key(problem: Problem) -> tuple[float, ...]:
    """Return a key that sorts by severity, then by the number of unavailable partitions, kind, effect and age.

    Failures of the cluster precede all else, because on a shared cluster some consumer is always stuck.
    Cluster-wide outages come first, because they block the repair of everything else.
    """
    impact = problem.impact
    return (
        problem.next is not SuggestedAction.AUTHENTICATE,  # The other problems may be out of date.
        not problem.is_cluster_failure,
        _SEVERITY_RANK[problem.severity],
        problem.kind not in _CLUSTER_WIDE_KINDS,
        -(impact.offline + impact.refuse_writes),
        _KIND_RANK[problem.kind],
        -impact.partitions,
        -(impact.records or 0),
        problem.since or 0.0,
    )
