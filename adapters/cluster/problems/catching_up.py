"""Attributes the out-of-sync replicas of several topics to the running broker that is lagging or isolated."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.cluster.broker_shares import EMPTY_SHARE
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.problems.brokers import (
    CLUSTER_UNREACHABLE_KEY,
    only_unavailable_topic,
    summarize_deficits,
)
from ktui.adapters.cluster.problems.catch_up_progress import CatchUpProgress
from ktui.adapters.cluster.problems.node_states import cut_off_since
from ktui.adapters.cluster.problems.partitions import problems_with_deficits
from ktui.adapters.cluster.problems.replica_deficits import (
    UNWRITABLE_CLASSES,
    DeficitCounts,
    ReplicaDeficit,
    count_deficits,
    partition_deficits,
)
from ktui.adapters.cluster.problems.replication_links import Isolation, count_awaiting, find_isolated_brokers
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
_FENCED_WITHIN_S: Final = 25.0
"""How long a silent broker explains the ISRs that drop it. Kafka fences a dead one sooner, and alerts take longer."""
_COMMON_END: Final = "check its network, inter-broker listener and load, and do not restart its peers"
_IN_TRANSITION: Final = "it may be shutting down or starting"
_EITHER_END: Final = "either broker, or the network between them, may be at fault"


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
        self._isolated: Mapping[int, Isolation] = {}
        self.progress = CatchUpProgress()
        self._outages: Mapping[int, float | None] = {}
        """The start of each broker's outage as of the last check. Catching up is part of the same incident."""
        self._newly_silent: Mapping[int, float] = {}

    @property
    def expires_at(self) -> float:
        """Return when the result of the last check changes even without a new snapshot."""
        return min(self.progress.expires_at, min(self._newly_silent.values(), default=inf) + _FENCED_WITHIN_S)

    def check(self, snapshot: ClusterSnapshot, limits: ProblemLimits, now: float) -> Iterator[Problem]:
        """Yield a problem for each unhealthy topic, and one for each broker that explains several of them."""
        topics = [_LaggingTopic(*found) for found in problems_with_deficits(snapshot, limits)]
        followers = _healthy_brokers(snapshot) if topics else set()
        lagging = [topic for topic in topics if topic.is_explained_by(followers)]
        behind = followers & set().union(*(topic.brokers for topic in lagging))
        self.progress.follow(snapshot, behind, (topic.problem.subject for topic in lagging), now)
        lagging = [topic for topic in lagging if not limits.ignores(topic.problem)]
        self._isolated = self._without_recovering(_isolated_brokers(snapshot, followers, behind))
        self._newly_silent = _newly_silent_brokers(snapshot, now)
        problems = {topic.problem.key: _with_silent_causes(topic, self._newly_silent) for topic in topics}
        problems |= {topic.problem.key: self._topic_problem(topic) for topic in lagging}
        for broker, isolation in self._isolated.items():
            own, lagging = _split_by_isolation(snapshot, lagging, broker, isolation)
            problems |= {
                each.key: each for each in _isolation_problems(snapshot, broker, isolation, own, lagging)
            }
        suspects = self._select_brokers(lagging, now) & followers
        explained = [topic for topic in lagging if topic.is_explained_by(suspects)]
        before = self._running
        self._running = {}
        for broker in sorted(suspects):
            if own := [topic for topic in explained if broker in topic.brokers]:
                self._running[broker] = before.get(broker, self._outages.get(broker) or _earliest_start(own))
                problem = _broker_problem(snapshot, broker, own, self._running[broker])
                if (
                    not snapshot.shares.get(broker, EMPTY_SHARE).in_sync
                    and broker not in self.progress.brokers
                ):
                    problem = replace(problem, reason=f"{problem.reason}; {_IN_TRANSITION}")
                yield self._with_advice(problem, {broker})
        for topic in explained:
            problems[topic.problem.key] = _with_causes(problems[topic.problem.key], topic.deficits, suspects)
        self._outages = {broker.id: broker.outage_since for broker in snapshot.brokers}
        yield from problems.values()

    def _without_recovering(self, isolated: Mapping[int, Isolation]) -> Mapping[int, Isolation]:
        """Omit the leaders that merely have the last partitions on which restarted followers catch up.

        A leader that is already blamed stays so, or else ISRs that shrink and expand would keep restarting its alert.
        """
        return {
            broker: isolation
            for broker, isolation in isolated.items()
            if isolation.is_mutual
            or broker in self._isolated
            or not set(isolation.peers) <= self.progress.brokers
        }

    def _topic_problem(self, topic: _LaggingTopic) -> Problem:
        """Return a topic's problem with the brokers that are out of sync as its reason."""
        names = [str(broker) for broker in sorted(topic.brokers)]
        reason = f"out of sync on {plural(len(names), 'broker')} {join_with_conjunction(names, 'and')}"
        return self._with_advice(replace(topic.problem, reason=reason), topic.brokers)

    def _with_advice(self, problem: Problem, brokers: set[int]) -> Problem:
        """Advise waiting if no writes are rejected, and all these brokers are making progress."""
        can_wait = problem.severity is Severity.AMBER and brokers <= self.progress.brokers
        return replace(problem, next=SuggestedAction.WAIT) if can_wait else problem

    def _select_brokers(self, lagging: Sequence[_LaggingTopic], now: float) -> set[int]:
        """Return the brokers that lag in several topics, or that did so and have lagged long enough to alert."""
        counts: Counter[int] = Counter()
        for topic in lagging:
            counts.update(dict.fromkeys(topic.brokers, 1 if topic.problem.subject.topic else MIN_TOPICS))
        self._lagging_from = {broker: self._lagging_from.get(broker, now) for broker in counts}
        established = (
            broker
            for broker, first_seen_at in self._lagging_from.items()
            if broker in self._running and now - first_seen_at >= ESTABLISHED_AFTER_S
        )
        return {broker for broker, count in counts.items() if count >= MIN_TOPICS}.union(established)


def _newly_silent_brokers(snapshot: ClusterSnapshot, now: float) -> Mapping[int, float]:
    """Return the brokers that responded until recently, each with the start of its silence."""
    reached = (each for each in snapshot.brokers if each.state is BrokerState.UP and each.version)
    return {each.id: at for each in reached if (at := each.silent_since) and now < at + _FENCED_WITHIN_S}


def _with_silent_causes(topic: _LaggingTopic, silent: Mapping[int, float]) -> Problem:
    """Blame a topic's problem on the silent brokers that it lacks. ISRs can change before the broker list."""
    problem = topic.problem
    # An older critical problem may be about to alert.
    began_at = (problem.since or inf) if problem.severity is Severity.RED else inf
    brokers = {broker for broker, since in silent.items() if since <= began_at}
    if any(brokers.isdisjoint(deficit.out) for deficit in topic.deficits):
        return problem
    return _with_causes(problem, topic.deficits, brokers, ProblemKind.BROKER_NOT_RESPONDING)


def _healthy_brokers(snapshot: ClusterSnapshot) -> set[int]:
    """Return the brokers that can catch up: they are active, respond and have no failed log directory."""
    up = (each.id for each in snapshot.brokers if each.state is BrokerState.UP and each.silent_since is None)
    return set(up).difference(failed_directories(snapshot))


def _isolated_brokers(
    snapshot: ClusterSnapshot, running: set[int], lagging: set[int]
) -> Mapping[int, Isolation]:
    """Return the isolated brokers. A single broker that lags, as after each restart, needs no look at the links."""
    stale = {broker for broker in running if cut_off_since(snapshot, broker) is not None}
    if snapshot.mode is Mode.ZOOKEEPER and snapshot.controller is not None and len(stale) > 1:
        stale.add(snapshot.controller.id)  # It is the common end of their broken links.
    cut_off = stale & lagging
    return find_isolated_brokers(snapshot.topics, running, cut_off) if cut_off or len(lagging) > 1 else {}


def _split_by_isolation(
    snapshot: ClusterSnapshot, topics: Sequence[_LaggingTopic], broker: int, isolation: Isolation
) -> tuple[list[_LaggingTopic], list[_LaggingTopic]]:
    """Return the topics with the deficits that an isolated broker explains, and those with the other deficits."""
    own = []
    rest = []
    peers = set(isolation.peers)
    for problem, deficits in topics:
        explained = Counter({deficit: count for deficit, count in deficits.items() if broker in deficit.out})
        if (topic := snapshot.topics.get(problem.subject.topic or "")) is None:  # the unlisted topics
            explained.update(
                {deficit: count for deficit, count in deficits.items() if peers >= set(deficit.out)}
            )
        else:
            leaders = column(topic.table, Column.LEADER)
            led = (deficit for index, deficit in partition_deficits(topic) if leaders[index] == broker)
            explained.update(deficit for deficit in led if deficit in deficits and peers & set(deficit.out))
        if explained:
            own.append(_LaggingTopic(problem, explained))
        if others := Counter(deficits) - explained:
            rest.append(_LaggingTopic(problem, others))
    return own, rest


def _isolation_problems(
    snapshot: ClusterSnapshot,
    broker: int,
    isolation: Isolation,
    own: Sequence[_LaggingTopic],
    rest: Sequence[_LaggingTopic],
) -> Iterator[Problem]:
    """Yield the problem of an isolated broker, and those of the topics whose worst partitions it explains."""
    reason = None if isolation.is_mutual else f"no follower keeps up with the leader, broker {broker}"
    if not own or (len(own) < MIN_TOPICS and not isolation.is_mutual):
        yield from (replace(topic.problem, reason=reason) for topic in own)
        return
    deficits = sum((Counter(topic.deficits) for topic in own), Counter[ReplicaDeficit]())
    impact = replace(summarize_deficits(deficits), may_stall=_count_stuck(snapshot, broker, isolation))
    cause = Problem(
        kind=ProblemKind.BROKER_ISOLATED,
        subject=ProblemSubject(broker=broker, peers=isolation.peers),
        severity=Severity.RED if impact.refuse_writes else Severity.AMBER,
        since=_earliest_start(own),
        impact=replace(impact, topic=only_unavailable_topic(snapshot.topics, deficits)),
        next=SuggestedAction.CHECK_NETWORK,
        reason=_COMMON_END if len(isolation.peers) > 1 else _EITHER_END,
        may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
    )
    yield cause
    blocked = {problem.key for problem, others in rest if summarize_deficits(others).refuse_writes}
    for problem, _ in own:
        if problem.key not in blocked:
            yield replace(problem, reason=reason, may_follow_from=(*problem.may_follow_from, cause.key))


def _count_stuck(snapshot: ClusterSnapshot, broker: int, isolation: Isolation) -> int:
    """Count the partitions whose leader has lost a follower, and cannot reach the controller to shrink the ISR."""
    lost = {broker: set(isolation.peers)} | {peer: {broker} for peer in isolation.peers}
    return sum(
        count_awaiting(snapshot.topics, leader, followers)
        for leader, followers in lost.items()
        if cut_off_since(snapshot, leader) is not None
    )


def _earliest_start(topics: Sequence[_LaggingTopic]) -> float | None:
    """Return when the first of the listed topics became unhealthy, or None if one was so from the start."""
    starts = [problem.since for problem, _ in topics if problem.subject.topic is not None]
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
    impact = summarize_deficits(deficits)
    replicas = snapshot.shares.get(broker, EMPTY_SHARE).replicas
    return Problem(
        kind=ProblemKind.BROKER_CATCHING_UP,
        subject=ProblemSubject(broker=broker),
        severity=Severity.RED if impact.refuse_writes else Severity.AMBER,
        since=since,
        impact=replace(impact, count=out_of_sync, topic=only_unavailable_topic(snapshot.topics, deficits)),
        next=SuggestedAction.INVESTIGATE,
        reason=f"{out_of_sync:,} of {counted(replicas, 'replica')} out of sync",
        may_follow_from=(CLUSTER_UNREACHABLE_KEY,),
    )


def _with_causes(
    problem: Problem,
    deficits: DeficitCounts,
    brokers: Collection[int],
    kind: ProblemKind = ProblemKind.BROKER_CATCHING_UP,
) -> Problem:
    """Return a topic's problem with its brokers as possible causes.

    If some partitions reject writes, only their brokers qualify, because a cause takes on that severity.
    """
    worst = [deficit for deficit in deficits if deficit.which in UNWRITABLE_CLASSES] or deficits
    causes = sorted({broker for deficit in worst for broker in deficit.out if broker in brokers})
    keys = (problem_key(kind, ProblemSubject(broker=broker)) for broker in causes)
    return replace(problem, reason=None, may_follow_from=(*problem.may_follow_from, *keys))
