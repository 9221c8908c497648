"""Detects reassignments whose new replicas have stopped growing."""

from collections.abc import Iterator
from math import inf

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.partitions import MAX_LISTED_PARTITIONS, MAX_LISTED_TOPICS
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, ProblemSubject, Severity


def check_stalled_reassignments(
    snapshot: ClusterSnapshot, limits: ProblemLimits = NO_LIMITS
) -> Iterator[Problem]:
    """Yield a problem for each topic with a stalled reassignment. Topics beyond `MAX_LISTED_TOPICS` share one
    problem.
    """
    stalled = (
        (snapshot.topics.get(name), since) for name, since in sorted(snapshot.sizes.stuck_moves.items())
    )
    found = (
        Problem(
            ProblemKind.MOVE_STUCK,
            ProblemSubject(topic=topic.name, partitions=topic.moving[:MAX_LISTED_PARTITIONS]),
            Severity.AMBER,
            since,
        )
        for topic, since in stalled
        if topic is not None and topic.moving
    )
    stuck = [problem for problem in found if not limits.ignores(problem)]
    yield from stuck[:MAX_LISTED_TOPICS]
    if overflow := stuck[MAX_LISTED_TOPICS:]:
        since = min(problem.since or inf for problem in overflow)
        impact = ProblemImpact(count=len(overflow))
        yield Problem(ProblemKind.MOVE_STUCK, ProblemSubject(place="*"), Severity.AMBER, since, impact)
