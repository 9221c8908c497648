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
_ACTS: Final = {
    Kind.PARTITIONS_OFFLINE: Act.LOOK,
    Kind.UNDER_MIN_ISR: Act.LOOK,
    Kind.UNDER_REPLICATED: Act.WAIT,
}


def unexplained(snapshot: ClusterSnapshot, limits: OwnLimits = NO_LIMITS) -> Iterator[Problem]:
    """Yield a problem for each topic with unhealthy partitions that no down broker explains, worst first.

    Topics beyond `MOST_TOPICS` share one problem.
    """
    is_left = _left_over(snapshot, limits)
    left = {lack: times for lack, times in lacks_of(snapshot.topics).items() if is_left(lack)}
    if not left:
        return
    disks, chooses = failed_directories(snapshot), limits.chooses_among(*_ACTS)
    told: Counter[Lack] = Counter()
    rows = 0
    for topic, some in _topics(snapshot, is_left):
        if rows == MOST_TOPICS and not chooses:
            break
        lacks = Counter(lack for _, lack in some)
        problem = _of_topic(snapshot, topic, [index for index, _ in some], lacks, disks)
        is_ignored = chooses and limits.ignores(problem)
        if is_ignored or rows < MOST_TOPICS:
            told.update(lacks)
        if not is_ignored and rows < MOST_TOPICS:
            rows += 1
            yield problem
    if rows == MOST_TOPICS and (rest := _less(left, told)):
        yield _problem(About(place="*"), rest, None, disks)


def _of_topic(
    snapshot: ClusterSnapshot, topic: Topic, indexes: Sequence[int], lacks: Lacks, disks: Mapping[int, str]
) -> Problem:
    """Return the problem for one topic's unhealthy partitions, dated from the earliest if all start times are known."""
    first = tuple(indexes[:MOST_PARTITIONS])
    times = [snapshot.problem_since.get((topic.name, index)) for index in first]
    known = [since for since in times if since is not None]
    since = min(known) if len(known) == len(times) else None
    return _problem(About(topic=topic.name, partitions=first), lacks, since, disks)


def _problem(about: About, lacks: Lacks, since: float | None, disks: Mapping[int, str]) -> Problem:
    """Return an offline, under min ISR or under-replicated problem, depending on the worst deficit.

    `failed_dirs` maps each broker with a failed log directory to that problem's key. It is a possible cause if
    the broker is out of sync in every deficit.
    """
    effect = effect_of(lacks)
    if effect.offline:
        kind = Kind.PARTITIONS_OFFLINE
    else:
        kind = Kind.UNDER_MIN_ISR if effect.refuse_writes else Kind.UNDER_REPLICATED
    severity = Severity.AMBER if kind is Kind.UNDER_REPLICATED else Severity.RED
    lost = [disks[broker] for broker in disks if all(broker in lack.out for lack in lacks)]
    return Problem(kind, about, severity, since, effect, _ACTS[kind], may_follow_from=(UNREACHABLE, *lost))


def _topics(
    snapshot: ClusterSnapshot, is_left: Callable[[Lack], bool]
) -> Iterator[tuple[Topic, list[tuple[int, Lack]]]]:
    """Yield each topic with its unexplained partitions, worst first, because only the first topics are listed
    by name.
    """
    chunks = [
        chunk
        for chunk in snapshot.topics.chunks
        if chunk.health.troubled and any(map(is_left, lacks_among(chunk)))
    ]
    for which in SEVERITY[:-1]:
        for chunk in chunks:
            for topic in chunk.topics if chunk.health.of_class(which) else ():
                if topic.health.worst is which:
                    some = [(index, lack) for index, lack in lacks_in(topic) if is_left(lack)]
                    if some:
                        yield topic, some


def _left_over(snapshot: ClusterSnapshot, limits: OwnLimits) -> Callable[[Lack], bool]:
    """Return a predicate that is true for replica deficits that no down broker explains.

    A broker that the user ignores must not hide partitions that clients cannot write to.
    """
    gone = {broker.id: AWAY[broker.state] for broker in snapshot.brokers if broker.state in AWAY}
    listed = {
        broker
        for broker, kind in gone.items()
        if not limits.ignores(Problem(kind, About(broker=broker), Severity.AMBER))
    }
    return lambda lack: (listed if lack.which in STOPPED else gone.keys()).isdisjoint(lack.out)


def _less(lacks: Lacks, told: Lacks) -> Lacks:
    """Subtract the reported deficit counts, and keep only the positive remainders."""
    return {lack: times - told.get(lack, 0) for lack, times in lacks.items() if times > told.get(lack, 0)}
