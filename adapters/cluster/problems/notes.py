"""Detects conditions that do no harm yet: single replicas, mixed versions, blocked deletions and leader imbalance."""

import re
from collections.abc import Iterator
from functools import lru_cache, partial
from itertools import chain, islice
from typing import Final
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.deletions import find_deletion_blockers
from ktui.adapters.cluster.model import SHARED_ADDRESS, BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.partitions import Column, column, joined_columns
from ktui.adapters.cluster.problems.brokers import DOWN_BROKER_KINDS, down_broker_keys
from ktui.adapters.cluster.problems.partitions import MAX_LISTED_TOPICS
from ktui.adapters.cluster.problems.spare_replicas import topics_without_spare_replica
from ktui.adapters.cluster.replica_sets import lookup_replicas, may_have_single_replica
from ktui.adapters.cluster.topics import Topic, TopicChunk, fewest_replicas
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
    problem_key,
)

_RELEASE: Final = re.compile(r"(\d+)\.(\d+)")
_NO_SPARE: Final = "min.insync.replicas is {}, so acks=all writes need every replica; lower it{}"
_note: Final = partial(Problem, severity=Severity.NOTE)
_single_replica_cache: Final[WeakKeyDictionary[TopicChunk, tuple[str, ...]]] = WeakKeyDictionary()


def check_single_replica_topics(
    snapshot: ClusterSnapshot, limits: ProblemLimits = NO_LIMITS
) -> Iterator[Problem]:
    """Yield a note for each topic that cannot lose a broker, if the cluster has more than one.

    Such a topic has a single replica, or no more replicas than its min ISR. An outage supersedes the note.
    """
    if len(snapshot.brokers) < 2:
        return
    found = [topics_without_spare_replica(chunk) for chunk in snapshot.topics.chunks]
    if limits.ignores_selectively(ProblemKind.ONE_COPY):
        found = [_drop_ignored_topics(names, limits) for names in found]
    for name in islice(chain.from_iterable(found), MAX_LISTED_TOPICS):
        topic = snapshot.topics.get(name)
        assert topic is not None
        min_isr = topic.settings.min_isr if fewest_replicas(topic) > 1 else None
        if topic.health.offline or (min_isr and topic.health.under_min_isr):
            continue
        factor = safe_replication_factor(topic)
        has_room = factor <= len(snapshot.brokers)
        alternative = f", or raise the replication factor to {factor}" if has_room else ""
        yield _note(
            ProblemKind.ONE_COPY,
            ProblemSubject(topic=name),
            next=SuggestedAction.REASSIGN if has_room else SuggestedAction.INVESTIGATE,
            reason=_NO_SPARE.format(min_isr, alternative) if min_isr else None,
            replication_factor=factor,
            min_isr=min_isr,
        )
    if (overflow := sum(map(len, found)) - MAX_LISTED_TOPICS) > 0:
        yield _note(
            ProblemKind.ONE_COPY,
            ProblemSubject(place="*"),
            impact=ProblemImpact(count=overflow),
            next=SuggestedAction.REASSIGN,
        )


def safe_replication_factor(topic: Topic) -> int:
    """Return the lowest replication factor at which `acks=all` writes survive a restart and no partition loses
    a replica.
    """
    largest = max(
        (len(lookup_replicas(number)) for number in set(column(topic.table, Column.REPLICAS))), default=0
    )
    return max(largest, (topic.settings.min_isr or 1) + 1)


@lru_cache(maxsize=4_096)
def _drop_ignored_topics(names: tuple[str, ...], limits: ProblemLimits) -> tuple[str, ...]:
    """Return the topic names whose single-replica note the user does not ignore."""
    return tuple(name for name in names if not limits.ignores_key(f"{ProblemKind.ONE_COPY}:{name}"))


def single_replica_topics(chunk: TopicChunk) -> tuple[str, ...]:
    """Return the names of the chunk's topics that have a partition with only one replica. The result is cached."""
    names = _single_replica_cache.get(chunk)
    if names is None:
        replicas = joined_columns([topic.table for topic in chunk.topics], Column.REPLICAS)
        sets = set(replicas) if may_have_single_replica(replicas) else ()
        single_replica_sets = {number for number in sets if len(lookup_replicas(number)) == 1}
        topics = chunk.topics if single_replica_sets else ()
        names = _single_replica_cache[chunk] = tuple(
            topic.name
            for topic in topics
            if not (topic.is_deleting or single_replica_sets.isdisjoint(column(topic.table, Column.REPLICAS)))
        )
    return names


def check_mixed_versions(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a note if the running brokers have different Kafka versions."""
    by_version: dict[str, list[int]] = {}
    for broker in snapshot.brokers:
        if broker.version is not None and broker.state is BrokerState.UP:
            by_version.setdefault(broker.version, []).append(broker.id)
    if len(by_version) > 1:
        descriptions = (
            f"{version} on {', '.join(map(str, ids))}" for version, ids in sorted(by_version.items())
        )
        yield _note(ProblemKind.VERSIONS_DIFFER, ProblemSubject(), reason="; ".join(descriptions))


def check_unfinalized_upgrade(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a note if every broker of a KRaft cluster runs a newer release than its `metadata.version`."""
    finalized = _parse_release(snapshot.metadata_version)
    running = [_parse_release(broker.version) for broker in snapshot.brokers]
    known = [release for release in running if release is not None]
    if snapshot.mode is Mode.KRAFT and finalized and known and known == running and finalized < min(known):
        major, minor = min(known)
        yield _note(
            ProblemKind.UPGRADE_NOT_FINALIZED,
            ProblemSubject(),
            next=SuggestedAction.CHECK_UPGRADE,
            reason=f"the brokers run Kafka {major}.{minor}, but metadata.version is {snapshot.metadata_version}",
        )


def _parse_release(text: str | None) -> tuple[int, int] | None:
    """Return the release at the start of a text such as `4.0-IV3` or `3.3-3.4`, or None if there is none."""
    match = _RELEASE.match(text or "")
    return None if match is None else (int(match[1]), int(match[2]))


def check_blocked_deletions(
    snapshot: ClusterSnapshot, limits: ProblemLimits = NO_LIMITS
) -> Iterator[Problem]:
    """Yield a note for each topic whose deletion waits for a broker, a controller or a reassignment.

    Other deletions finish within moments and are not reported.
    """
    waiting = (
        (topic, blockers)
        for topic in snapshot.topics.deleting
        if (blockers := find_deletion_blockers(topic, snapshot))
        and not limits.ignores_key(f"{ProblemKind.DELETION_WAITS}:{topic.name}")
    )
    for number, (topic, blockers) in enumerate(waiting):
        if number == MAX_LISTED_TOPICS:
            yield _note(ProblemKind.DELETION_WAITS, ProblemSubject(place="*"), next=SuggestedAction.WAIT)
            return
        causes = (
            *down_broker_keys(snapshot.brokers, blockers.brokers),
            problem_key(ProblemKind.NO_CONTROLLER, ProblemSubject()),
        )
        reason = "a reassignment is in progress" if blockers.moving else None
        yield _note(
            ProblemKind.DELETION_WAITS,
            ProblemSubject(topic=topic.name),
            next=SuggestedAction.WAIT,
            reason=reason,
            may_follow_from=causes,
        )


def check_preferred_leaders(snapshot: ClusterSnapshot) -> Iterator[Problem]:
    """Yield a note if some partitions are not led by their preferred replica.

    Nothing is reported while a broker is down, because its leaderships are then expected to be elsewhere.
    """
    if any(fault.what == SHARED_ADDRESS and fault.is_urgent for fault in snapshot.faults):
        return  # An election would give partitions to a broker that no client can reach.
    count = snapshot.topics.health.not_preferred_leader
    if count and not any(broker.state in DOWN_BROKER_KINDS for broker in snapshot.brokers):
        yield _note(
            ProblemKind.LEADERS_AWAY,
            ProblemSubject(),
            impact=ProblemImpact(count=count),
            next=SuggestedAction.ELECT,
        )
