"""Detects conditions that do no harm yet: single replicas, mixed versions, blocked deletions and leader imbalance."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache, partial
from itertools import chain, islice
from typing import Final
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.deletions import obstacles
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column, joined_columns
from ktui.adapters.cluster.problems.brokers import AWAY, keys_of_away
from ktui.adapters.cluster.problems.partitions import MOST_TOPICS
from ktui.adapters.cluster.replica_sets import may_have_one_copy, replicas_of
from ktui.adapters.cluster.topics import Chunk, Topic
from ktui.adapters.problems.limits import NO_LIMITS, OwnLimits
from ktui.adapters.problems.model import About, Act, Effect, Kind, Problem, Severity, key_of

_note: Final = partial(Problem, severity=Severity.NOTE)
_single_replica_cache: Final[WeakKeyDictionary[Chunk, tuple[str, ...]]] = WeakKeyDictionary()


def one_copy(snapshot: ClusterSnapshot, limits: OwnLimits = NO_LIMITS) -> Iterator[Problem]:
    """Yield a note for each topic with a single-replica partition, if the cluster has more than one broker.

    Such a partition goes offline whenever its broker does.
    """
    if len(snapshot.brokers) < 2:
        return
    found = [with_one_copy(chunk) for chunk in snapshot.topics.chunks]
    if limits.ignores_selectively(Kind.ONE_COPY):
        found = [_drop_ignored_topics(names, limits) for names in found]
    for name in islice(chain.from_iterable(found), MOST_TOPICS):
        topic = snapshot.topics.get(name)
        assert topic is not None
        factor = safe_replication_factor(topic)
        action = Act.REASSIGN if factor <= len(snapshot.brokers) else Act.LOOK
        yield _note(Kind.ONE_COPY, About(topic=name), next=action, replication_factor=factor)
    if (overflow := sum(map(len, found)) - MOST_TOPICS) > 0:
        yield _note(Kind.ONE_COPY, About(place="*"), effect=Effect(count=overflow), next=Act.REASSIGN)


def safe_replication_factor(topic: Topic) -> int:
    """Return the lowest replication factor at which `acks=all` writes survive a restart and no partition loses
    a replica.
    """
    largest = max(
        (len(replicas_of(number)) for number in set(column(topic.table, Column.REPLICAS))), default=0
    )
    return max(largest, (topic.settings.min_isr or 1) + 1)


@lru_cache(maxsize=4_096)
def _drop_ignored_topics(names: tuple[str, ...], limits: OwnLimits) -> tuple[str, ...]:
    """Return the topic names whose single-replica note the user does not ignore."""
    return tuple(name for name in names if not limits.ignores_key(f"{Kind.ONE_COPY}:{name}"))


def with_one_copy(chunk: Chunk) -> tuple[str, ...]:
    """Return the names of the chunk's topics that have a partition with only one replica. The result is cached."""
    names = _single_replica_cache.get(chunk)
    if names is None:
        replicas = joined_columns([topic.table for topic in chunk.topics], Column.REPLICAS)
        sets = set(replicas) if may_have_one_copy(replicas) else ()
        single_replica_sets = {number for number in sets if len(replicas_of(number)) == 1}
        topics = chunk.topics if single_replica_sets else ()
        names = _single_replica_cache[chunk] = tuple(
            topic.name
            for topic in topics
            if not single_replica_sets.isdisjoint(column(topic.table, Column.REPLICAS))
        )
    return names


def versions_differ(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a note if the running brokers have different Kafka versions."""
    by_version: dict[str, list[int]] = {}
    for broker in snapshot.brokers:
        if broker.version is not None and broker.state is BrokerState.UP:
            by_version.setdefault(broker.version, []).append(broker.id)
    if len(by_version) > 1:
        descriptions = (
            f"{version} on {', '.join(map(str, ids))}" for version, ids in sorted(by_version.items())
        )
        yield _note(Kind.VERSIONS_DIFFER, About(), reason="; ".join(descriptions))


def deletion_waits(snapshot: ClusterSnapshot, limits: OwnLimits = NO_LIMITS) -> Iterator[Problem]:
    """Yield a note for each topic whose deletion waits for a broker, a controller or a reassignment.

    Other deletions finish within moments and are not reported.
    """
    waiting = (
        (topic, blockers)
        for topic in snapshot.topics.deleting
        if (blockers := obstacles(topic, snapshot))
        and not limits.ignores_key(f"{Kind.DELETION_WAITS}:{topic.name}")
    )
    for number, (topic, blockers) in enumerate(waiting):
        if number == MOST_TOPICS:
            yield _note(Kind.DELETION_WAITS, About(place="*"), next=Act.WAIT)
            return
        causes = (*keys_of_away(snapshot.brokers, blockers.brokers), key_of(Kind.NO_CONTROLLER, About()))
        reason = "a reassignment is in progress" if blockers.moving else None
        yield _note(
            Kind.DELETION_WAITS, About(topic=topic.name), next=Act.WAIT, reason=reason, may_follow_from=causes
        )


def leaders_away(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a note if some partitions are not led by their preferred replica.

    Nothing is reported while a broker is down, because its leaderships are then expected to be elsewhere.
    """
    count = snapshot.topics.health.not_preferred_leader
    if count and not any(broker.state in AWAY for broker in snapshot.brokers):
        yield _note(Kind.LEADERS_AWAY, About(), effect=Effect(count=count), next=Act.ELECT)
