"""Detects, topic by topic, unhealthy partitions that no down broker explains."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.health import CLASSES_WORST_FIRST
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.brokers import (
    CLUSTER_UNREACHABLE_KEY,
    DOWN_BROKER_KINDS,
    summarize_deficits,
)
from ktui.adapters.cluster.problems.replica_deficits import (
    UNWRITABLE_CLASSES,
    DeficitCounts,
    ReplicaDeficit,
    count_chunk_deficits,
    count_deficits,
    partition_deficits,
)
from ktui.adapters.cluster.problems.storage import failed_directories
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity

MAX_LISTED_TOPICS: Final = 50
"""The maximum number of topics that get their own problem. The rest are combined into one."""
MAX_LISTED_PARTITIONS: Final = 20
"""The maximum number of partitions listed for a topic."""
_KINDS: Final = (ProblemKind.PARTITIONS_OFFLINE, ProblemKind.UNDER_MIN_ISR, ProblemKind.UNDER_REPLICATED)


def problems_with_deficits(
    snapshot: ClusterSnapshot, limits: ProblemLimits
) -> Iterator[tuple[Problem, DeficitCounts]]:
    """Yield the problems of `check_unhealthy_partitions`, each with the replica deficits that it reports."""
    is_unexplained = _unexplained_predicate(snapshot, limits)
    remaining = {
        deficit: count
        for deficit, count in count_deficits(snapshot.topics).items()
        if is_unexplained(deficit)
    }
    if not remaining:
        return
    failed_dirs = failed_directories(snapshot)
    has_selective_ignores = limits.ignores_selectively(*_KINDS)
    reported: Counter[ReplicaDeficit] = Counter()
    rows = 0
    for topic, affected in _affected_topics(snapshot, is_unexplained):
        if rows == MAX_LISTED_TOPICS and not has_selective_ignores:
            break
        deficits = Counter(deficit for _, deficit in affected)
        problem = _topic_problem(snapshot, topic, [index for index, _ in affected], deficits, failed_dirs)
        is_ignored = has_selective_ignores and limits.ignores(problem)
        if is_ignored or rows < MAX_LISTED_TOPICS:
            reported.update(deficits)
        if not is_ignored and rows < MAX_LISTED_TOPICS:
            rows += 1
            yield problem, deficits
    if rows == MAX_LISTED_TOPICS and (overflow := _subtract_counts(remaining, reported)):
        yield _build_problem(ProblemSubject(place="*"), overflow, None, failed_dirs), overflow


def _topic_problem(
    snapshot: ClusterSnapshot,
    topic: Topic,
    indexes: Sequence[int],
    deficits: DeficitCounts,
    failed_dirs: Mapping[int, str],
) -> Problem:
    """Return the problem for one topic's unhealthy partitions, dated from the earliest if all start times are known."""
    first = tuple(indexes[:MAX_LISTED_PARTITIONS])
    start_times = [snapshot.problem_since.get((topic.name, index)) for index in first]
    known = [since for since in start_times if since is not None]
    since = min(known) if len(known) == len(start_times) else None
    return _build_problem(ProblemSubject(topic=topic.name, partitions=first), deficits, since, failed_dirs)


def _build_problem(
    subject: ProblemSubject, deficits: DeficitCounts, since: float | None, failed_dirs: Mapping[int, str]
) -> Problem:
    """Return an offline, under min ISR or under-replicated problem, depending on the worst deficit.

    `failed_dirs` maps each broker with a failed log directory to that problem's key. It is a possible cause if
    the broker is out of sync in every deficit.
    """
    impact = summarize_deficits(deficits)
    if impact.offline:
        kind = ProblemKind.PARTITIONS_OFFLINE
    else:
        kind = ProblemKind.UNDER_MIN_ISR if impact.refuse_writes else ProblemKind.UNDER_REPLICATED
    severity = Severity.AMBER if kind is ProblemKind.UNDER_REPLICATED else Severity.RED
    causes = [
        failed_dirs[broker] for broker in failed_dirs if all(broker in deficit.out for deficit in deficits)
    ]
    return Problem(
        kind,
        subject,
        severity,
        since,
        impact,
        may_follow_from=(CLUSTER_UNREACHABLE_KEY, *causes),
    )


def _affected_topics(
    snapshot: ClusterSnapshot, is_unexplained: Callable[[ReplicaDeficit], bool]
) -> Iterator[tuple[Topic, list[tuple[int, ReplicaDeficit]]]]:
    """Yield each topic with its unexplained partitions, worst first, because only the first topics are listed
    by name.
    """
    chunks = [
        chunk
        for chunk in snapshot.topics.chunks
        if chunk.health.unhealthy and any(map(is_unexplained, count_chunk_deficits(chunk)))
    ]
    for partition_class in CLASSES_WORST_FIRST[:-1]:
        for chunk in chunks:
            for topic in chunk.topics if chunk.health.of_class(partition_class) else ():
                if topic.health.worst is partition_class:
                    affected = [
                        (index, deficit)
                        for index, deficit in partition_deficits(topic)
                        if is_unexplained(deficit)
                    ]
                    if affected:
                        yield topic, affected


def _unexplained_predicate(
    snapshot: ClusterSnapshot, limits: ProblemLimits
) -> Callable[[ReplicaDeficit], bool]:
    """Return a predicate that is true for replica deficits that no down broker explains.

    A broker that the user ignores must not hide partitions that clients cannot write to.
    """
    down = {
        broker.id: DOWN_BROKER_KINDS[broker.state]
        for broker in snapshot.brokers
        if broker.state in DOWN_BROKER_KINDS
    }
    listed = {
        broker
        for broker, kind in down.items()
        if not limits.ignores(Problem(kind, ProblemSubject(broker=broker), Severity.AMBER))
    }
    return lambda deficit: (listed if deficit.which in UNWRITABLE_CLASSES else down.keys()).isdisjoint(
        deficit.out
    )


def _subtract_counts(deficits: DeficitCounts, reported: DeficitCounts) -> DeficitCounts:
    """Subtract the reported deficit counts, and keep only the positive remainders."""
    return {
        deficit: count - reported.get(deficit, 0)
        for deficit, count in deficits.items()
        if count > reported.get(deficit, 0)
    }
