"""Holds the placement that the planner is working on, and the rules that every move must follow."""

import copy
from bisect import bisect_left, insort
from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from ktui.adapters.partitions.brokers import Racks, assumed_capacities, is_measured, settled_bytes
from ktui.adapters.partitions.disk_room import DiskRoom
from ktui.adapters.partitions.model import ClusterLayout, Replicas
from ktui.adapters.partitions.spread import TopicSpread


class Step(NamedTuple):
    """A move of one replica. `path` names the directory on the target, or is None to choose one."""

    partition: int
    source: int
    target: int
    path: str | None = None


class Placement:
    """A mutable assignment of replicas to brokers. A partition is identified by its index in the layout.

    Room is charged for every replica that a broker did not have at the start, and is never credited for one that
    leaves, because Kafka deletes the old replica only after the new one has caught up.
    """

    def __init__(
        self, layout: ClusterLayout, rooms: Mapping[int, DiskRoom], spread: TopicSpread | None = None
    ) -> None:
        """Start from the layout, with nothing movable. Only the brokers in `rooms` can receive replicas."""
        measured = [broker for broker in layout.brokers if is_measured(broker)]
        self.layout = layout
        self.racks = Racks(layout.brokers)
        self.spread = spread or TopicSpread(layout)
        self.sizes = [entry.size or 0 for entry in layout.partitions]
        self.origin = [entry.replicas for entry in layout.partitions]
        self.baseline = self.origin
        """The replicas whose rack spread no move may worsen, and to which a replica may return."""
        self.replicas = list(self.origin)
        self.capacity = assumed_capacities(measured)
        self.load = {broker.id: settled_bytes(broker) for broker in measured}
        self.share = {broker: load / self.capacity[broker] for broker, load in self.load.items()}
        self.movable: dict[int, list[tuple[int, int]]] = {broker: [] for broker in self.load}
        """The size and partition of each broker's movable replicas, smallest first."""
        self.rooms = dict(rooms)
        self.largest = {broker: room.largest for broker, room in rooms.items()}
        self.arrivals: dict[tuple[int, int], str | None] = {}
        """The directory of each new replica, by partition and broker."""
        self.cost = 0
        """The bytes of all new replicas."""

    def copy(self) -> Placement:
        """Return a copy that can be changed independently."""
        other = copy.copy(self)
        other.replicas = list(self.replicas)
        other.arrivals = dict(self.arrivals)
        other.load = dict(self.load)
        other.share = dict(self.share)
        other.largest = dict(self.largest)
        other.movable = {broker: list(held) for broker, held in self.movable.items()}
        other.rooms = {broker: room.copy() for broker, room in self.rooms.items()}
        other.spread = self.spread.copy()
        return other

    def allow_moving(self, partitions: Iterable[int], new_replicas_of: Collection[int] = ()) -> None:
        """Make all replicas of `partitions` movable, and only the new ones of `new_replicas_of`. Call this once.

        Empty replicas stay, because moving them gains nothing.
        """
        movable = self.movable
        sizes = self.sizes
        for entry in sorted(
            (sizes[index], index) for index in (*partitions, *new_replicas_of) if sizes[index]
        ):
            index = entry[1]
            for broker in self.replicas[index]:
                if broker in movable and (index not in new_replicas_of or (index, broker) in self.arrivals):
                    movable[broker].append(entry)

    def can_move(self, partition: int, source: int, target: int) -> bool:
        """Return whether a move is safe, and keeps the target within its share of the topic."""
        if not self.is_safe_move(partition, source, target):
            return False
        is_return = target in self.baseline[partition] and target in self.origin[partition]
        return self.spread.accepts(self.spread.topics[partition], target, is_return=is_return)

    def is_safe_move(self, partition: int, source: int, target: int) -> bool:
        """Return whether the target can take the source's replica without losing rack spread or lacking room."""
        replicas = self.replicas[partition]
        baseline = self.baseline[partition]
        if target in replicas:
            return False
        is_return = target in baseline and target in self.origin[partition]
        if not is_return and self.sizes[partition] > self.largest.get(target, -1):
            return False
        if self.racks.of(source) == self.racks.of(target):
            return True
        return self.racks.is_no_worse(_replace(replicas, source, target), than=baseline)

    def move(self, step: Step) -> Step:
        """Move a movable replica, and return the step that undoes the move."""
        partition, source, target, path = step
        entry = self.sizes[partition], partition
        held = self.movable[source]
        del held[bisect_left(held, entry)]
        insort(self.movable[target], entry)
        return Step(partition, target, source, self.replace(partition, source, target, path))

    def replace(self, partition: int, source: int, target: int, path: str | None = None) -> str | None:
        """Put the target in the source's position, and return the directory that was reserved on the source."""
        self.replicas[partition] = _replace(self.replicas[partition], source, target)
        self._arrive(partition, target, path)
        return self._leave(partition, source)

    def add(self, partition: int, broker: int) -> None:
        """Append a replica to a partition that is not movable yet."""
        self.replicas[partition] += (broker,)
        self._arrive(partition, broker, None)

    def remove(self, partition: int, broker: int) -> None:
        """Remove a replica from a partition that is not movable yet."""
        self.replicas[partition] = tuple(other for other in self.replicas[partition] if other != broker)
        self._leave(partition, broker)

    def add_load(self, broker: int, size: int) -> None:
        """Add bytes to a broker's load, unless its load is unknown."""
        if broker in self.load:
            self.load[broker] += size
            self.share[broker] = self.load[broker] / self.capacity[broker]

    def _arrive(self, partition: int, broker: int, path: str | None) -> None:
        size = self.sizes[partition]
        self.add_load(broker, size)
        self.spread.count(partition, broker, 1)
        if broker not in self.origin[partition]:
            self.arrivals[partition, broker] = self.rooms[broker].take(size, path)
            self.largest[broker] = self.rooms[broker].largest
            self.cost += size

    def _leave(self, partition: int, broker: int) -> str | None:
        size = self.sizes[partition]
        self.add_load(broker, -size)
        self.spread.count(partition, broker, -1)
        if broker in self.origin[partition]:
            return None
        path = self.arrivals.pop((partition, broker))
        self.rooms[broker].release(size, path)
        self.largest[broker] = self.rooms[broker].largest
        self.cost -= size
        return path


def _replace(replicas: Replicas, source: int, target: int) -> Replicas:
    position = replicas.index(source)
    return (*replicas[:position], target, *replicas[position + 1 :])
