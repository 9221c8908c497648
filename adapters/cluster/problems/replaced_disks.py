"""Detects KRaft brokers that have returned with an empty disk, by their new directory ID.

The broker looks healthy afterwards, so the problem describes the event and not a current state.
"""

from collections.abc import Iterator
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import Broker, ClusterSnapshot, Quorum
from ktui.adapters.cluster.partitions import Column, column, partition_at
from ktui.adapters.cluster.problems.brokers import down_broker_keys
from ktui.adapters.cluster.problems.notes import single_replica_topics
from ktui.adapters.cluster.problems.quorum_replicas import replacement_of, replicas_of
from ktui.adapters.cluster.problems.replica_deficits import count_deficits
from ktui.adapters.cluster.problems.unclean import UNATTENDED_RETENTION_S
from ktui.adapters.cluster.replica_sets import intern_replicas
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.formats import first_few
from ktui.adapters.problems.model import Problem, ProblemImpact, ProblemKind, ProblemSubject, Severity
from ktui.frozen import mutable

_LOSS_KINDS: Final = (ProblemKind.UNCLEAN_ELECTION, ProblemKind.PARTITIONS_OFFLINE)
_MAX_NAMED_PARTITIONS: Final = 5
_RETURN_S: Final = 120.0
"""An unclean election or an offline partition is part of the broker's return if it begins within this time."""


class _Disk(NamedTuple):
    """A broker's directory ID, and the address that the broker had while it used that directory."""

    directory_id: str
    address: str | None = None


@mutable
class _Replacement:
    old: _Disk
    new_directory_id: str
    seen_at: float
    is_dated: bool
    """Whether ktui saw the old disk in use, so that `seen_at` is when the broker returned."""
    lost_partitions: int
    only_replicas: list[str]
    """The partitions that had their only replica on the old disk, as in `orders-0`."""


class ReplacedDisks:
    """A record of each broker's directory ID, and of its recent changes."""

    def __init__(self) -> None:
        self.changes_at = inf
        """The time when the next replacement expires, in seconds since the epoch."""
        self._cluster_id: str | None = None
        self._quorum: Quorum | None = None
        self._disks: dict[int, _Disk] = {}
        self._replacements: dict[int, _Replacement] = {}

    def follow(self, snapshot: ClusterSnapshot, now: float) -> None:
        """Compare the brokers' directory IDs with those seen before."""
        if snapshot.cluster_id != self._cluster_id:
            self._cluster_id = snapshot.cluster_id
            self._disks = {}
            self._replacements = {}
        quorum = snapshot.quorum
        if quorum is None or quorum is self._quorum or not (snapshot.is_loaded and snapshot.brokers_loaded):
            return
        self._quorum = quorum
        before = self._disks
        self._disks = {}
        for broker in snapshot.brokers:
            known = before.get(broker.id)
            if (disk := _current_disk(quorum, broker, known)) is None:
                continue
            self._disks[broker.id] = disk
            old = known or _listed_old_disk(quorum, broker.id)
            if old is not None and old.directory_id != disk.directory_id:
                replacement = _Replacement(
                    old, disk.directory_id, now, known is not None, *_count_losses(snapshot, broker.id)
                )
                # A voter's new disk is a problem of its own, which lasts until the voter is replaced.
                is_voter = any(voter.directory_id == old.directory_id for voter in quorum.voters)
                if replacement.lost_partitions or (broker.id in snapshot.shares and not is_voter):
                    self._replacements[broker.id] = replacement

    def add_to(
        self, found: list[Problem], snapshot: ClusterSnapshot, now: float, keep_s: float
    ) -> list[Problem]:
        """Return the problems with one added for each replaced disk, as the cause of its consequences.

        Data loss is listed for `keep_s`, like an unclean election. Any replacement lasts while it is refilled.
        """
        self.changes_at = inf
        for broker_id, replacement in list(self._replacements.items()):
            ends_at = replacement.seen_at + (
                keep_s if replacement.lost_partitions else UNATTENDED_RETENTION_S
            )
            broker = snapshot.broker(broker_id)
            is_refilling = any(broker_id in deficit.out for deficit in count_deficits(snapshot.topics))
            if broker is None or (now >= ends_at and not is_refilling):
                del self._replacements[broker_id]
                continue
            self.changes_at = min(self.changes_at, ends_at if ends_at > now else inf)
            found = list(_with_replacement(found, snapshot, broker, replacement))
        return found


def _address(broker: Broker) -> str | None:
    return None if broker.host is None or broker.port is None else str(Address(broker.host, broker.port))


def _current_disk(quorum: Quorum, broker: Broker, known: _Disk | None) -> _Disk | None:
    """Return the disk that a broker fetched with last, or the known one if the quorum does not tell."""
    replicas = replicas_of(quorum, broker.id)
    if not replicas or replicas[0].directory_id is None or replicas[0].fetch_age_s is None:
        return known
    if any(replacement_of(quorum, other) is None for other in replicas[1:]):
        return known
    is_same = known is not None and known.directory_id == replicas[0].directory_id
    # The broker list can show the new address before the quorum shows the new disk.
    return (
        known
        if is_same and replicas[0].fetch_age_s > 1
        else _Disk(replicas[0].directory_id, _address(broker))
    )


def _listed_old_disk(quorum: Quorum, broker: int) -> _Disk | None:
    """Return a broker's previous disk, if the leader still lists it and it was in use recently."""
    for replica in replicas_of(quorum, broker)[1:]:
        if replica.directory_id is not None and (replica.fetch_age_s or inf) < UNATTENDED_RETENTION_S:
            return _Disk(replica.directory_id)
    return None


def _count_losses(snapshot: ClusterSnapshot, broker: int) -> tuple[int, list[str]]:
    """Count the partitions whose only in-sync replica is on this broker, and name those with no other replica."""
    alone = intern_replicas((broker,))
    only_replicas = [
        f"{name}-{index}"
        for chunk in snapshot.topics.chunks
        for name in single_replica_topics(chunk)
        if (topic := snapshot.topics.get(name)) is not None
        for index, replicas in enumerate(column(topic.table, Column.REPLICAS))
        if replicas == alone
    ]
    last_in_sync = sum(
        count
        for deficit, count in count_deficits(snapshot.topics).items()
        if deficit.which is PartitionClass.OFFLINE
        and len(deficit.out) > 1
        and deficit.last_in_sync == (broker,)
    )
    return len(only_replicas) + last_in_sync, only_replicas


def _with_replacement(
    found: list[Problem], snapshot: ClusterSnapshot, broker: Broker, replacement: _Replacement
) -> Iterator[Problem]:
    """Yield the problem of a replaced disk, and the other problems, linked to it if they are its consequences."""
    problem = Problem(
        ProblemKind.BROKER_DISK_REPLACED,
        ProblemSubject(
            broker=broker.id,
            directory_id=replacement.old.directory_id,
            new_directory_id=replacement.new_directory_id,
        ),
        Severity.RED if replacement.lost_partitions else Severity.AMBER,
        replacement.seen_at,
        ProblemImpact(may_have_lost=replacement.lost_partitions),
        reason=_reason(broker, replacement),
        may_follow_from=down_broker_keys(snapshot.brokers, (broker.id,)),
        is_at_least=not replacement.is_dated,
    )
    consequences = {other.key: other for other in found if _is_consequence(other, snapshot, problem)}
    offline = sum(other.impact.offline for other in consequences.values())
    yield replace(problem, impact=replace(problem.impact, offline=offline))
    for other in found:
        is_linked = other.key in consequences
        yield replace(other, may_follow_from=(*other.may_follow_from, problem.key)) if is_linked else other


def _is_consequence(other: Problem, snapshot: ClusterSnapshot, disk: Problem) -> bool:
    """Return whether a problem is the disk's refill, or a partition that lost its last in-sync replica with it.

    The controller either elects the empty replica, which is unclean, or leaves the partition offline.
    """
    broker = disk.subject.broker
    if other.kind is ProblemKind.BROKER_CATCHING_UP:
        return other.subject.broker == broker and other.severity is Severity.AMBER
    if other.kind not in _LOSS_KINDS or not disk.impact.may_have_lost:
        return False
    if (topic := snapshot.topics.get(other.subject.topic or "")) is None:
        return False
    indexes = (index for index in other.subject.partitions if index < topic.partition_count)
    partitions = [partition_at(topic.table, index) for index in indexes]
    delay_s = (other.since or 0.0) - (disk.since or 0.0)
    if other.kind is ProblemKind.PARTITIONS_OFFLINE:
        return delay_s <= _RETURN_S and all(broker in partition.replicas for partition in partitions)
    return abs(delay_s) <= _RETURN_S and all(partition.leader == broker for partition in partitions)


def _reason(broker: Broker, replacement: _Replacement) -> str:
    """Name the partitions that had no other replica, the new address if there is one, and both directory IDs."""
    old = replacement.old
    parts = []
    if replacement.only_replicas:
        parts.append(
            f"it had the only replica of {first_few(replacement.only_replicas, _MAX_NAMED_PARTITIONS)}"
        )
    if old.address is not None and (address := _address(broker)) not in (None, old.address):
        parts.append(f"its address changed from {old.address} to {address}")
    parts.append(f"its directory ID changed from {old.directory_id} to {replacement.new_directory_id}")
    return "; ".join(parts)
