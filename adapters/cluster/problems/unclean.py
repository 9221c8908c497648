"""Reports unclean leader elections as problems.

The partition looks healthy afterwards, so the problem describes the event and not a current state.
"""

from collections.abc import Mapping, Sequence
from math import inf
from typing import Final

from ktui.adapters.cluster.elections import UncleanByTopic, UncleanElection
from ktui.adapters.cluster.problems.partitions import MAX_LISTED_PARTITIONS, MAX_LISTED_TOPICS
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, ProblemSubject, Severity

UNATTENDED_RETENTION_S: Final = 900.0
"""The time for which an election is listed when no user can dismiss it. Its alert must end, or it would hide
the next.
"""


class UncleanProblems:
    """A cache of one problem per topic with recent unclean elections, recomputed only on a new or expired election."""

    def __init__(self) -> None:
        self.keep_s = UNATTENDED_RETENTION_S
        self.changes_at = inf
        """The time when the next election expires, in seconds since the epoch."""
        self._elections: UncleanByTopic | None = None
        self._election_problems: Sequence[Problem] = ()

    def current(self, elections: UncleanByTopic, limits: ProblemLimits, now: float) -> Sequence[Problem]:
        """Return the problems for the unclean elections that have not expired yet."""
        if elections is not self._elections or now >= self.changes_at:
            recent = {
                topic: {
                    index: election
                    for index, election in partitions.items()
                    if now < election.seen_at + self.keep_s
                }
                for topic, partitions in elections.items()
            }
            times = (election.seen_at for partitions in recent.values() for election in partitions.values())
            self.changes_at = min(times, default=inf) + self.keep_s
            self._election_problems = _election_problems(recent, limits)
            self._elections = elections
        return self._election_problems


def _election_problems(elections: UncleanByTopic, limits: ProblemLimits) -> list[Problem]:
    """Return one problem for each of the most recently affected topics, and one for all remaining topics."""
    found = [
        (_topic_problem(topic, partitions), partitions)
        for topic, partitions in elections.items()
        if partitions
    ]
    found = [pair for pair in found if not limits.ignores(pair[0])]
    found.sort(key=lambda pair: pair[0].since or 0.0, reverse=True)
    problems = [problem for problem, _ in found[:MAX_LISTED_TOPICS]]
    if overflow := [
        election for _, partitions in found[MAX_LISTED_TOPICS:] for election in partitions.values()
    ]:
        problems.append(_build_problem(ProblemSubject(place="*"), overflow))
    return problems


def _topic_problem(topic: str, partitions: Mapping[int, UncleanElection]) -> Problem:
    """Return the problem for one topic's unclean elections."""
    subject = ProblemSubject(topic=topic, partitions=tuple(sorted(partitions)[:MAX_LISTED_PARTITIONS]))
    return _build_problem(subject, list(partitions.values()))


def _build_problem(subject: ProblemSubject, elections: Sequence[UncleanElection]) -> Problem:
    """Return one problem for these elections, dated from the latest so that dismissing one does not hide the next."""
    severity = Severity.RED if any(election.is_certain for election in elections) else Severity.AMBER
    since = max(election.seen_at for election in elections)
    return Problem(
        ProblemKind.UNCLEAN_ELECTION, subject, severity, since, ProblemImpact(may_have_lost=len(elections))
    )
