"""Collects the evidence that an out-of-sync broker is making progress. Only then is waiting good advice."""

from collections.abc import Iterable, Iterator, Mapping, Set
from math import inf
from typing import Final

from ktui.adapters.cluster.broker_shares import EMPTY_SHARE, Shares
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.problems.model import ProblemSubject

VALID_S: Final = 150.0
"""The time for which progress counts. It outlasts the longest interval between two reads of the replica sizes."""
_Replica = tuple[int, str, int]
"""A broker, a topic and a partition."""


class CatchUpProgress:
    """A record of when each lagging broker last rejoined an ISR, or got closer to its leaders' sizes."""

    def __init__(self) -> None:
        self._shares: Shares = {}
        self._sizes: dict[_Replica, tuple[int, int]] = {}
        """The size of each lagging replica, and the bytes that it lacked when that size was first seen."""
        self._progress_at: Mapping[int, float] = {}
        self._leaving: set[int] = set()
        """The brokers that have given up leaderships along with ISRs. During a shutdown, their replicas still grow."""

    @property
    def brokers(self) -> Set[int]:
        """Return the brokers that have recently made progress."""
        return self._progress_at.keys()

    @property
    def expires_at(self) -> float:
        """Return when the oldest evidence stops counting, in seconds since the epoch."""
        return min(self._progress_at.values(), default=inf) + VALID_S

    def follow(
        self, snapshot: ClusterSnapshot, lagging: Set[int], subjects: Iterable[ProblemSubject], now: float
    ) -> None:
        """Compare a snapshot with the previous one. `subjects` names the partitions whose sizes are compared."""
        gained = self._bytes_gained(snapshot, subjects)
        progress_at = {}
        self._leaving &= lagging
        for broker in lagging:
            share = snapshot.shares.get(broker, EMPTY_SHARE)
            before = self._shares.get(broker, share)
            # A new topic starts with a full ISR, and a deleted one takes its lagging replicas along.
            rejoined = share.in_sync - before.in_sync if share.replicas == before.replicas else 0
            if rejoined > 0:
                self._leaving.discard(broker)
            elif rejoined < 0 and share.leaders < before.leaders:
                self._leaving.add(broker)
            if rejoined >= 0 and broker not in self._leaving:
                has_advanced = rejoined or gained.get(broker, 0) > 0
                progress_at[broker] = now if has_advanced else self._progress_at.get(broker, -inf)
        self._progress_at = {broker: at for broker, at in progress_at.items() if 0 <= now - at < VALID_S}
        self._shares = snapshot.shares

    def _bytes_gained(
        self, snapshot: ClusterSnapshot, subjects: Iterable[ProblemSubject]
    ) -> Mapping[int, int]:
        """Return how much closer to their leaders each broker's growing replicas are."""
        before = self._sizes
        self._sizes = {}
        gained: dict[int, int] = {}
        for replica, size, gap in _lagging_sizes(snapshot, subjects):
            old_size, old_gap = before.get(replica, (size, gap))
            self._sizes[replica] = (size, old_gap if size == old_size else gap)
            if size > old_size:
                gained[replica[0]] = gained.get(replica[0], 0) + old_gap - gap
        return gained


def _lagging_sizes(
    snapshot: ClusterSnapshot, subjects: Iterable[ProblemSubject]
) -> Iterator[tuple[_Replica, int, int]]:
    """Yield each out-of-sync replica whose size is known, with that size and the bytes that it lacks."""
    for subject in subjects:
        if (topic := snapshot.topics.get(subject.topic or "")) is None:
            continue
        for index in subject.partitions:
            row = partition_at(topic.table, index)
            goal = snapshot.sizes.of_replica(row.leader, topic.name, index)
            for broker in set(row.replicas).difference(row.isr):
                size = snapshot.sizes.of_replica(broker, topic.name, index)
                if size is not None and goal is not None:
                    yield (broker, topic.name, index), size, goal - size
