"""Which brokers partitions should be on: another replication factor, or none of them on one broker. Pure.

Racks first, then load: a new replica goes to the rack that the partition uses least, there to the broker with the
fewest replicas; the lowest id decides what is left. A large replica that leaves a broker goes to the one with the
fewest bytes instead, of those that have room for it. Replicas that stay, stay in their order, so that no leader moves
without need.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import ConfigError

Replicas = tuple[int, ...]
_LARGE_SHARE: Final = 0.01
"""Of its broker's bytes. Many smaller ones are spread by their number, or all would go to one broker."""
_LEAST_LARGE: Final = 1 << 20


@dataclass
class Brokers:
    """Those that may take replicas, with their racks, and how many they have; grows with what is planned."""

    racks: Mapping[int, str | None]
    load: Counter[int] = field(default_factory=Counter)
    stored: Counter[int] = field(default_factory=Counter)
    """Their bytes; empty unless each of them told its own."""
    room: dict[int, float] = field(default_factory=dict)
    """Bytes that they can take before their disks count as full, where that is known."""

    def best(self, replicas: Replicas, large: int = 0) -> int | None:
        """For one more replica, whose bytes are given if it is `large`; None when each has one already."""
        load = self.stored if large and self.stored else self.load
        lacks = {broker: large - room for broker, room in self.room.items() if large and room < large}
        used = Counter(self.racks.get(broker) for broker in replicas)
        free = [broker for broker in self.racks if broker not in replicas]
        return min(
            free,
            key=lambda broker: (used[self.racks[broker]], lacks.get(broker, 0), load[broker], broker),
            default=None,
        )

    def worst(self, row: Partition, replicas: Replicas) -> int:
        """The replica to take away first: one that is not in sync, of a broker that is down, of a rack that has more.

        The preferred leader is the last to go of those that are as good. The last one in sync stays on a broker that is
        down: nobody else has all records.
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


def with_factor(
    rows: Iterable[tuple[TopicPartition, Partition]], factor: int, brokers: Brokers
) -> dict[TopicPartition, Replicas]:
    """Moves after which each partition has this many replicas; ConfigError when there are too few brokers."""
    if not 1 <= factor <= len(brokers.racks):
        raise ConfigError(
            f"Replication factor {factor} must be between 1 and the number of brokers that are up "
            f"({len(brokers.racks)})."
        )
    moves: dict[TopicPartition, Replicas] = {}
    for key, row in rows:
        replicas = row.replicas
        while len(replicas) > factor:
            gone = brokers.worst(row, replicas)
            brokers.load[gone] -= 1
            replicas = tuple(broker for broker in replicas if broker != gone)
        while len(replicas) < factor:
            replicas = (*replicas, _taken(brokers, key, replicas))
        if replicas != row.replicas:
            moves[key] = replicas
    return moves


def off_broker(
    rows: Iterable[tuple[TopicPartition, Partition]],
    broker: int,
    brokers: Brokers,
    sizes: Mapping[str, Mapping[int, int]] | None = None,
) -> dict[TopicPartition, Replicas]:
    """Moves after which the broker has no replica; ConfigError when nobody can take one.

    `sizes`: the bytes of its replicas, by topic and index.
    """
    others = replace(brokers, racks={id_: rack for id_, rack in brokers.racks.items() if id_ != broker})
    large = max(_LEAST_LARGE, _LARGE_SHARE * brokers.stored[broker])
    held = [(key, row.replicas) for key, row in rows if broker in row.replicas]
    stuck = {key[0]: len(replicas) for key, replicas in held if others.racks.keys() <= set(replicas)}
    if stuck:
        raise ConfigError(_too_few(stuck, broker, len(others.racks)))
    moves: dict[TopicPartition, Replicas] = {}
    for key, replicas in held:
        staying = tuple(other for other in replicas if other != broker)
        size = (sizes or {}).get(key[0], {}).get(key[1], 0)
        new = _taken(others, key, staying, size if size >= large else 0)
        if others.stored:
            others.stored[new] += size
        if new in others.room:
            others.room[new] -= size
        moves[key] = tuple(new if other == broker else other for other in replicas)
        others.load[broker] -= 1
    return moves


def _too_few(stuck: Mapping[str, int], broker: int, left: int) -> str:
    """`stuck`: topics that every other broker has already, with how many copies they have."""
    what = f"{len(stuck)} topics need" if len(stuck) > 1 else f"{next(iter(stuck))} needs"
    remain = (
        f"only {left} {'brokers remain' if left > 1 else 'broker remains'}" if left else "no brokers remain"
    )
    return (
        f"{what} {max(stuck.values())} replicas, but without broker {broker} {remain}. Select only the topics "
        "that can be reassigned, or add a broker."
    )


def _taken(brokers: Brokers, key: TopicPartition, replicas: Replicas, large: int = 0) -> int:
    best = brokers.best(replicas, large)
    if best is None:
        raise ConfigError(f"No broker is available for another replica of {key[0]}-{key[1]}.")
    brokers.load[best] += 1
    return best
