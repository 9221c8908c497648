"""Attributes the out-of-sync replicas of several topics to the running broker that holds them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from ktui.adapters.cluster.broker_shares import EMPTY_SHARE
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.problems.brokers import (
    CLUSTER_UNREACHABLE_KEY,
    _only_unavailable_topic,
    summarize_deficits,
)
from ktui.adapters.cluster.problems.partitions import _problems_with_deficits
from ktui.adapters.cluster.problems.replica_deficits import (
    UNWRITABLE_CLASSES,
    DeficitCounts,
    ReplicaDeficit,
    count_deficits,
)
from ktui.adapters.cluster.problems.storage import failed_directories
from ktui.adapters.common.formats import counted, join_with_conjunction, plural
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import (
    Problem,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
    problem_key,
)

MIN_TOPICS: Final = 2
"""The number of lagging topics that makes their broker the problem. A single one may just be too busy."""
ESTABLISHED_AFTER_S: Final = 20.0
"""Once a broker has lagged for this long, it stays the problem until its last topic is in sync.

No alert fires earlier. Each switch between the broker and a topic would restart the alert's pending period.
"""


class _LaggingTopic(NamedTuple):
    """The problem of a topic, or of all unlisted topics, and the replica deficits behind it."""

    problem: Problem
    deficits: DeficitCounts

    @property
    def brokers(self) -> set[int]:
        """Return the brokers that are out of sync."""
        return {broker for deficit in self.deficits for broker in deficit.out}

    def is_explained_by(self, brokers: Collection[int]) -> bool:
        """Return whether every unhealthy partition has a leader and lacks one of these brokers."""
        return all(
            deficit.which is not PartitionClass.OFFLINE and any(broker in brokers for broker in deficit.out)
            for deficit in self.deficits
        )


class CatchUpProblems:
    """A check of the partitions that no down broker explains, which remembers the brokers that are catching up."""

    def __init__(self) -> None:
        self._lagging_from: dict[int, float] = {}
        """When each broker was first seen out of sync, even in a single topic."""
        self._running: dict[int, float | None] = {}
        """The brokers that are reported as catching up, each with the start time if it is known."""

    def check(self, snapshot: ClusterSnapshot, limits: ProblemLimits, now: float) -> Iterator[Problem]:
        """Yield a problem for each unhealthy topic, and one for each broker that explains several of them."""
        topics = [_LaggingTopic(*found) for found in _problems_with_deficits(snapshot, limits)]
        followers = _healthy_brokers(snapshot) if topics else set()
        lagging = [topic for topic in topics if topic.is_explained_by(followers)]
        leader = _isolated_leader(snapshot, lagging)
        lagging = [topic for topic in lagging if leader is None and not limits.ignores(topic.problem)]
        suspects = self._select_brokers(lagging, now) & followers
        explained = {topic.problem.key: topic for topic in lagging if topic.is_explained_by(suspects)}
        before, self._running = self._running, {}
        for broker in sorted(suspects):
            if own := [topic for topic in explained.values() if broker in topic.brokers]:
                self._running[broker] = before[broker] if broker in before else _earliest_start(own)
                yield _broker_problem(snapshot, broker, own, self._running[broker])
        for topic in topics:
            if topic.problem.key in explained:
                yield _with_causes(topic, suspects)
            elif topic.is_explained_by(followers):
                yield replace(topic.problem, reason=_topic_reason(topic, leader))
            else:
                yield topic.problem

    def _select_brokers(self, lagging: Sequence[_LaggingTopic], now: float) -> set[int]:
        """Return the brokers that lag in several topics, or that did so and have lagged long enough to alert."""
        counts: Counter[int] = Counter()
        for topic in lagging:
            counts.update(dict.fromkeys(topic.brokers, 1 if topic.problem.about.topic else MIN_TOPICS))
        self._lagging_from = {broker: self._lagging_from.get(broker, now) for broker in counts}
        established = (
            broker
            for broker, first_seen_at in self._lagging_from.items()
            if broker in self._running and now - first_seen_at >= ESTABLISHED_AFTER_S
        )
        return {broker for broker, count in counts.items() if count >= MIN_TOPICS}.union(established)


def _healthy_brokers(snapshot: ClusterSnapshot) -> set[int]:
    """Return the brokers that can catch up: they are active, respond and have no failed log directory."""
    up = (each.id for each in snapshot.brokers if each.state is BrokerState.UP and each.silent_since is None)
    return set(up).difference(failed_directories(snapshot))


def _isolated_leader(snapshot: ClusterSnapshot, lagging: Sequence[_LaggingTopic]) -> int | None:
    """Return the leader that has lost all its followers, if these are several and mostly in sync elsewhere.

    Such a leader is the fault, so blaming each follower would send the operator to the wrong brokers.
    """
    shares = [
        snapshot.shares.get(broker, EMPTY_SHARE) for broker in set().union(*(t.brokers for t in lagging))
    ]
    if len(shares) < 2 or any(2 * share.in_sync <= share.replicas for share in shares):
        return None
    if any(deficit.in_sync != 1 for topic in lagging for deficit in topic.deficits):
        return None
    leaders = {
        partition_at(topic.table, index).leader
        for problem, _ in lagging
        if (topic := snapshot.topics.get(problem.about.topic or "")) is not None
        for index in problem.about.partitions
    }
    return leaders.pop() if len(leaders) == 1 else None


def _earliest_start(topics: Sequence[_LaggingTopic]) -> float | None:
    """Return when the first of the listed topics became unhealthy, or None if one was so from the start."""
    starts = [problem.since for problem, _ in topics if problem.about.topic is not None]
    known = [since for since in starts if since is not None]
    return min(known, default=None) if len(known) == len(starts) else None


def _broker_problem(
    snapshot: ClusterSnapshot, broker: int, topics: Sequence[_LaggingTopic], since: float | None
) -> Problem:
    """Return the problem of a broker that is catching up. It is critical while partitions reject writes."""
    deficits: Counter[ReplicaDeficit] = Counter()
    for topic in topics:
        deficits.update(
            {deficit: count for deficit, count in topic.deficits.items() if broker in deficit.out}
        )
    out_of_sync = sum(
        count
        for deficit, count in count_deficits(snapshot.topics).items()
        if broker in deficit.out and deficit.which is not PartitionClass.OFFLINE
    )
    effect = summarize_deficits(deficits)
    replicas = snapshot.shares.get(broker, EMPTY_SHARE).replicas
    return Problem(
        ProblemKind.BROKER_CATCHING_UP,
        ProblemSubject(broker=broker),
        Severity.RED if effect.refuse_writes else Severity.AMBER,
        since,
        replace(effect, count=out_of_sync, topic=_only_unavailable_topic(snapshot.topics, deficits)),
        SuggestedAction.LOOK if effect.refuse_writes else SuggestedAction.WAIT,
        f"{out_of_sync:,} of {counted(replicas, 'replica')} out of sync",
        (CLUSTER_UNREACHABLE_KEY,),
    )


def _with_causes(topic: _LaggingTopic, brokers: Collection[int]) -> Problem:
    """Return a topic's problem with its brokers as possible causes.

    If some partitions reject writes, only their brokers qualify, because a cause takes on that severity.
    """
    worst = [deficit for deficit in topic.deficits if deficit.which in UNWRITABLE_CLASSES] or topic.deficits
    causes = sorted({broker for deficit in worst for broker in deficit.out if broker in brokers})
    keys = (problem_key(ProblemKind.BROKER_CATCHING_UP, ProblemSubject(broker=broker)) for broker in causes)
    return replace(topic.problem, may_follow_from=(*topic.problem.may_follow_from, *keys))


def _topic_reason(topic: _LaggingTopic, isolated_leader: int | None) -> str:
    """Name the brokers behind a topic that stays a problem of its own."""
    if isolated_leader is not None:
        return f"no follower keeps up with the leader, broker {isolated_leader}"
    names = [str(broker) for broker in sorted(topic.brokers)]
    return f"out of sync on {plural(len(names), 'broker')} {join_with_conjunction(names, 'and')}"
