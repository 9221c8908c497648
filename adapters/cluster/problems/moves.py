"""Detects reassignments whose new replicas have stopped growing."""

from __future__ import annotations

from collections.abc import Iterator
from math import inf

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.partitions import MOST_PARTITIONS, MOST_TOPICS
from ktui.adapters.problems.limits import NO_LIMITS, OwnLimits
from ktui.adapters.problems.model import About, Effect, Kind, Problem, Severity


def moves(snapshot: ClusterSnapshot, limits: OwnLimits = NO_LIMITS) -> Iterator[Problem]:
    """Yield a problem for each topic with a stalled reassignment. Topics beyond `MOST_TOPICS` share one problem."""
    stalled = (
        (snapshot.topics.get(name), since) for name, since in sorted(snapshot.sizes.stuck_moves.items())
    )
    found = (
        Problem(
            Kind.MOVE_STUCK,
            About(topic=topic.name, partitions=topic.moving[:MOST_PARTITIONS]),
            Severity.AMBER,
            since,
        )
        for topic, since in stalled
        if topic is not None and topic.moving
    )
    stuck = [problem for problem in found if not limits.ignores(problem)]
    yield from stuck[:MOST_TOPICS]
    if overflow := stuck[MOST_TOPICS:]:
        since, effect = min(problem.since or inf for problem in overflow), Effect(count=len(overflow))
        yield Problem(Kind.MOVE_STUCK, About(place="*"), Severity.AMBER, since, effect)
