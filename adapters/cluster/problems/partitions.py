"""Detects, topic by topic, unhealthy partitions that no down broker explains."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.health import SEVERITY
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.brokers import AWAY, UNREACHABLE, effect_of
from ktui.adapters.cluster.problems.lacking import STOPPED, Lack, Lacks, lacks_among, lacks_in, lacks_of
from ktui.adapters.cluster.problems.storage import failed_directories
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.problems.limits import NO_LIMITS, OwnLimits
from ktui.adapters.problems.model import About, Act, Kind, Problem, Severity

MOST_TOPICS: Final = 50
"""The maximum number of topics that get their own problem. The rest are combined into one."""
MOST_PARTITIONS: Final = 20
"""The maximum number of partitions listed for a topic."""
_ACTIONS: Final = {
    Kind.PARTITIONS_OFFLINE: Act.LOOK,
    Kind.UNDER_MIN_ISR: Act.LOOK,
    Kind.UNDER_REPLICATED: Act.WAIT,
}


def unexplained(snapshot: ClusterSnapshot, limits: OwnLimits = NO_LIMITS) -> Iterator[Problem]:
    """Yield a problem for each topic with unhealthy partitions that no down broker explains, worst first.

    Topics beyond `MOST_TOPICS` share one problem.
    """
    is_unexplained = _unexplained_predicate(snapshot, limits)
    remaining = {
        deficit: count for deficit, count in lacks_of(snapshot.topics).items() if is_unexplained(deficit)
    }
    if not remaining:
        return
    failed_dirs, has_selective_ignores = failed_directories(snapshot), limits.ignores_selectively(*_ACTIONS)
    reported: Counter[Lack] = Counter()
    rows = 0
    for topic, affected in _affected_topics(snapshot, is_unexplained):
        if rows == MOST_TOPICS and not has_selective_ignores:
            break
        deficits = Counter(deficit for _, deficit in affected)
        problem = _topic_problem(snapshot, topic, [index for index, _ in affected], deficits, failed_dirs)
        is_ignored = has_selective_ignores and limits.ignores(problem)
        if is_ignored or rows < MOST_TOPICS:
            reported.update(deficits)
        if not is_ignored and rows < MOST_TOPICS:
            rows += 1
            yield problem
    if rows == MOST_TOPICS and (overflow := _subtract_counts(remaining, reported)):
        yield _build_problem(About(place="*"), overflow, None, failed_dirs)


def _topic_problem(
    snapshot: ClusterSnapshot,
    topic: Topic,
    indexes: Sequence[int],
    deficits: Lacks,
    failed_dirs: Mapping[int, str],
) -> Problem:
    """Return the problem for one topic's unhealthy partitions, dated from the earliest if all start times are known."""
    first = tuple(indexes[:MOST_PARTITIONS])
    start_times = [snapshot.problem_since.get((topic.name, index)) for index in first]
    known = [since for since in start_times if since is not None]
    since = min(known) if len(known) == len(start_times) else None
    return _build_problem(About(topic=topic.name, partitions=first), deficits, since, failed_dirs)


def _build_problem(
    about: About, deficits: Lacks, since: float | None, failed_dirs: Mapping[int, str]
) -> Problem:
    """Return an offline, under min ISR or under-replicated problem, depending on the worst deficit.

    `failed_dirs` maps each broker with a failed log directory to that problem's key. It is a possible cause if
    the broker is out of sync in every deficit.
    """
    effect = effect_of(deficits)
    if effect.offline:
        kind = Kind.PARTITIONS_OFFLINE
    else:
        kind = Kind.UNDER_MIN_ISR if effect.refuse_writes else Kind.UNDER_REPLICATED
    severity = Severity.AMBER if kind is Kind.UNDER_REPLICATED else Severity.RED
    causes = [
        failed_dirs[broker] for broker in failed_dirs if all(broker in deficit.out for deficit in deficits)
    ]
    return Problem(
        kind, about, severity, since, effect, _ACTIONS[kind], may_follow_from=(UNREACHABLE, *causes)
    )


def _affected_topics(
    snapshot: ClusterSnapshot, is_unexplained: Callable[[Lack], bool]
) -> Iterator[tuple[Topic, list[tuple[int, Lack]]]]:
    """Yield each topic with its unexplained partitions, worst first, because only the first topics are listed
    by name.
    """
    chunks = [
        chunk
        for chunk in snapshot.topics.chunks
        if chunk.health.troubled and any(map(is_unexplained, lacks_among(chunk)))
    ]
    for partition_class in SEVERITY[:-1]:
        for chunk in chunks:
            for topic in chunk.topics if chunk.health.of_class(partition_class) else ():
                if topic.health.worst is partition_class:
                    affected = [
                        (index, deficit) for index, deficit in lacks_in(topic) if is_unexplained(deficit)
                    ]
                    if affected:
                        yield topic, affected


def _unexplained_predicate(snapshot: ClusterSnapshot, limits: OwnLimits) -> Callable[[Lack], bool]:
    """Return a predicate that is true for replica deficits that no down broker explains.

    A broker that the user ignores must not hide partitions that clients cannot write to.
    """
    down = {broker.id: AWAY[broker.state] for broker in snapshot.brokers if broker.state in AWAY}
    listed = {
        broker
        for broker, kind in down.items()
        if not limits.ignores(Problem(kind, About(broker=broker), Severity.AMBER))
    }
    return lambda deficit: (listed if deficit.which in STOPPED else down.keys()).isdisjoint(deficit.out)


def _subtract_counts(deficits: Lacks, reported: Lacks) -> Lacks:
    """Subtract the reported deficit counts, and keep only the positive remainders."""
    return {
        deficit: count - reported.get(deficit, 0)
        for deficit, count in deficits.items()
        if count > reported.get(deficit, 0)
    }
