"""The released functions that place replicas by count. ktui itself plans with `ktui._adapters.placement`.

They cannot delegate to that planner, because callers pass in and read back their own tallies of load and room.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from ktui._adapters.changes.reassignments.partition_selection import (
    RunningReassignments,
    TopicSelection,
    selected_partitions,
)
from ktui._adapters.client.types import TopicPartition
from ktui._adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui._adapters.cluster.partitions import Partition
from ktui._adapters.cluster.problems.storage import DISK_WARNING_RATIO
from ktui._adapters.common.errors import ConfigError
from ktui._adapters.placement.model import Replicas

_LARGE_SHARE: Final = 0.01
"""The share of its broker's bytes from which a replica counts as large.

Smaller replicas are spread by count, because otherwise they would all go to one broker.
"""
_MIN_LARGE_BYTES: Final = 1 << 20


@dataclass
class CandidateBrokers:
    """The brokers that can receive replicas, with their racks and load. Planning updates the load as it goes."""

    racks: Mapping[int, str | None]
    load: Counter[int] = field(default_factory=Counter)
    stored: Counter[int] = field(default_factory=Counter)
    """The bytes stored on each broker. It is empty unless all brokers reported their size."""
    room: dict[int, float] = field(default_factory=dict)
    """The bytes that each broker can add before its disk counts as full, where known."""

    def best_target(self, replicas: Replicas, large: int = 0) -> int | None:
        """Return the best broker for an additional replica, or None if every broker already has one.

        `large` is the replica's size in bytes if it counts as large, and otherwise 0.
        """
        load = self.stored if large and self.stored else self.load
        shortfall = {
            broker: large - headroom for broker, headroom in self.room.items() if large and headroom < large
        }
        used = Counter(self.racks.get(broker) for broker in replicas)
        candidates = [broker for broker in self.racks if broker not in replicas]
        return min(
            candidates,
            key=lambda broker: (used[self.racks[broker]], shortfall.get(broker, 0), load[broker], broker),
            default=None,
        )

    def replica_to_remove(self, row: Partition, replicas: Replicas) -> int:
        """Return the replica to remove first when the replication factor is lowered.

        Out-of-sync replicas go first, then those on brokers that are down, then those in the most used rack.
        Among otherwise equal replicas, the preferred leader goes last. The last in-sync replica stays even if
        its broker is down, because no other replica has all records.
        """
        used = Counter(self.racks.get(broker) for broker in replicas)
        return max(
            replicas,
            key=lambda broker: (
                broker not in row.isr,
                broker not in self.racks,
                broker != replicas[0],
                used[self.racks.get(broker)],
                self.load[broker],
                broker,
            ),
        )


def assign_replication_factor(
    rows: Iterable[tuple[TopicPartition, Partition]], factor: int, brokers: CandidateBrokers
) -> dict[TopicPartition, Replicas]:
    """Return the new replicas of each partition that must change to reach the replication factor.

    Raises ConfigError if there are too few brokers.
    """
    if not 1 <= factor <= len(brokers.racks):
        raise ConfigError(
            f"Replication factor {factor} must be between 1 and the number of brokers that are up "
            f"({len(brokers.racks)})."
        )
    moves: dict[TopicPartition, Replicas] = {}
    for key, row in rows:
        replicas = row.replicas
        while len(replicas) > factor:
            removed = brokers.replica_to_remove(row, replicas)
            brokers.load[removed] -= 1
            replicas = tuple(broker for broker in replicas if broker != removed)
        while len(replicas) < factor:
            replicas = (*replicas, _place_replica(brokers, key, replicas))
        if replicas != row.replicas:
            moves[key] = replicas
    return moves


def assign_off_broker(
    rows: Iterable[tuple[TopicPartition, Partition]],
    broker: int,
    brokers: CandidateBrokers,
    sizes: Mapping[str, Mapping[int, int]] | None = None,
) -> dict[TopicPartition, Replicas]:
    """Return the new replicas of each partition on the broker, with that broker replaced by another.

    `sizes` holds the size of the broker's replicas, by topic and partition. Raises ConfigError if no broker can
    take a replica.
    """
    others = replace(brokers, racks={id_: rack for id_, rack in brokers.racks.items() if id_ != broker})
    large = max(_MIN_LARGE_BYTES, _LARGE_SHARE * brokers.stored[broker])
    held = [(key, row.replicas) for key, row in rows if broker in row.replicas]
    stuck = {key[0]: len(replicas) for key, replicas in held if others.racks.keys() <= set(replicas)}
    if stuck:
        raise ConfigError(_too_few_brokers_message(stuck, broker, len(others.racks)))
    moves: dict[TopicPartition, Replicas] = {}
    for key, replicas in held:
        staying = tuple(other for other in replicas if other != broker)
        size = (sizes or {}).get(key[0], {}).get(key[1], 0)
        new = _place_replica(others, key, staying, size if size >= large else 0)
        if others.stored:
            others.stored[new] += size
        if new in others.room:
            others.room[new] -= size
        moves[key] = tuple(new if other == broker else other for other in replicas)
        others.load[broker] -= 1
    return moves


def _too_few_brokers_message(stuck: Mapping[str, int], broker: int, remaining: int) -> str:
    """Return the error message for a drain that leaves too few brokers.

    `stuck` maps the topics that are already on every other broker to their replication factor.
    """
    subject = f"{len(stuck)} topics need" if len(stuck) > 1 else f"{next(iter(stuck))} needs"
    remain = (
        f"only {remaining} {'brokers remain' if remaining > 1 else 'broker remains'}"
        if remaining
        else "no brokers remain"
    )
    return (
        f"{subject} {max(stuck.values())} replicas, but {remain} without broker {broker}. Select only the "
        "topics that can be reassigned, or add a broker."
    )


def _place_replica(brokers: CandidateBrokers, key: TopicPartition, replicas: Replicas, large: int = 0) -> int:
    """Choose a broker for a new replica and add it to that broker's load. Raises ConfigError if there is none."""
    best = brokers.best_target(replicas, large)
    if best is None:
        raise ConfigError(f"No broker is available for another replica of {key[0]}-{key[1]}.")
    brokers.load[best] += 1
    return best


def plan_replication_factor(
    snapshot: ClusterSnapshot, topics: TopicSelection, factor: int, running: RunningReassignments
) -> Mapping[TopicPartition, Replicas]:
    """Return the reassignments that give each selected partition this replication factor."""
    return assign_replication_factor(
        _with_target_replicas(selected_partitions(snapshot, topics), running),
        factor,
        candidate_brokers(snapshot),
    )


def plan_broker_drain(
    snapshot: ClusterSnapshot, broker: int, topics: TopicSelection | None, running: RunningReassignments
) -> Mapping[TopicPartition, Replicas]:
    """Return the reassignments that move the selected topics (all, if None) off a broker.

    Raises ConfigError if the broker does not exist.
    """
    if snapshot.broker(broker) is None:
        raise ConfigError(f"Broker {broker} does not exist in this cluster.")
    rows = _with_target_replicas(selected_partitions(snapshot, topics), running)
    return assign_off_broker(rows, broker, candidate_brokers(snapshot), snapshot.sizes.replicas.get(broker))


def _with_target_replicas(
    rows: Iterable[tuple[TopicPartition, Partition]], running: RunningReassignments
) -> Iterator[tuple[TopicPartition, Partition]]:
    """Yield the partitions with the replicas that they will have once their running reassignments finish.

    During a reassignment, Kafka reports the old and new replicas together.
    """
    for key, row in rows:
        move = running.get(key)
        if move is not None:
            row = replace(row, replicas=tuple(b for b in row.replicas if b not in move.removing))
        yield key, row


def candidate_brokers(snapshot: ClusterSnapshot) -> CandidateBrokers:
    """Return the brokers that are up, with their racks, replica counts, sizes and spare disk space."""
    racks = {broker.id: broker.rack for broker in snapshot.brokers if broker.state is BrokerState.UP}
    load = Counter({broker: share.replicas for broker, share in snapshot.shares.items()})
    sizes = snapshot.sizes.by_broker
    are_sizes_complete = all(broker in sizes or not load[broker] for broker in racks)
    return CandidateBrokers(
        racks, load, Counter(sizes if are_sizes_complete else {}), dict(_disk_headroom(snapshot))
    )


def _disk_headroom(snapshot: ClusterSnapshot) -> Iterator[tuple[int, float]]:
    """Yield each broker with the bytes it can add before its disk reaches the warning threshold.

    Brokers with several log directories are skipped, because those may share a volume and the broker chooses
    among them.
    """
    for broker, disks in snapshot.sizes.directories.items():
        if len(disks) == 1 and disks[0].total_bytes is not None and disks[0].usable_bytes is not None:
            yield broker, disks[0].usable_bytes - (1 - DISK_WARNING_RATIO) * disks[0].total_bytes
