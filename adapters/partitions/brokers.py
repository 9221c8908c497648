"""Describes the brokers of a layout as the planner needs them: their racks, capacities and room."""

from collections.abc import Hashable, Iterable
from statistics import median_low

from ktui.adapters.partitions.disk_room import DiskRoom, open_directories, volumes
from ktui.adapters.partitions.model import BrokerLayout, Replicas


class Racks(dict[Replicas, tuple[Hashable, ...]]):
    """A cache from a list of replicas to the rack of each."""

    def __init__(self, brokers: Iterable[BrokerLayout]) -> None:
        super().__init__()
        # A broker that is down may not report its rack. It then counts as a rack of its own.
        self._known = {broker.id: broker.rack for broker in brokers if broker.is_up or broker.rack}

    def of(self, broker: int) -> Hashable:
        """Return a broker's rack. All brokers that are up and have no rack share one."""
        return self._known.get(broker, broker)

    def is_known(self, broker: int) -> bool:
        """Return whether it is known which rack a broker is in, or that it has none."""
        return broker in self._known

    def __missing__(self, replicas: Replicas) -> tuple[Hashable, ...]:
        racks = self[replicas] = tuple(map(self.of, replicas))
        return racks

    def is_no_worse(self, replicas: Replicas, than: Replicas) -> bool:
        """Return whether the replicas span at least as many racks, with no more of them in any single rack."""
        new = self[replicas]
        old = self[than]
        spanned = len(set(new))
        if spanned == len(new):
            return True
        return spanned >= len(set(old)) and max(map(new.count, new)) <= max(map(old.count, old))


def is_closed(broker: BrokerLayout) -> bool:
    """Return whether all of a broker's log directories are cordoned or offline."""
    return bool(broker.directories) and not open_directories(broker.directories)


def can_receive(broker: BrokerLayout) -> bool:
    """Return whether a broker is up and may be given new replicas."""
    return broker.is_up and not is_closed(broker)


def is_measured(broker: BrokerLayout) -> bool:
    """Return whether a broker is up and has reported the sizes of its replicas."""
    return broker.is_up and broker.stored_bytes is not None


def capacity_bytes(broker: BrokerLayout) -> int | None:
    """Return the size of a broker's online disks, or None if it is unknown."""
    found = volumes(broker.directories, broker.separate_paths)
    return (
        None if found is None or broker.has_ambiguous_disks else sum(volume.total_bytes for volume in found)
    )


def other_bytes(broker: BrokerLayout) -> int | None:
    """Return the bytes on a broker's disks that are not replicas, or None if they are unknown."""
    found = volumes(broker.directories, broker.separate_paths)
    if found is None or broker.has_ambiguous_disks or broker.stored_bytes is None:
        return None
    # A file system that compresses uses less than Kafka reports.
    return max(0, sum(volume.used_bytes for volume in found) - broker.stored_bytes)


def settled_bytes(broker: BrokerLayout) -> int:
    """Return the bytes that a measured broker stores once the running reassignments have finished."""
    assert broker.stored_bytes is not None
    return broker.stored_bytes + broker.arriving_bytes - broker.leaving_bytes


def assumed_capacities(brokers: Iterable[BrokerLayout]) -> dict[int, int]:
    """Return the capacity of each broker, assuming the median of the others where it is unknown."""
    reported = [(broker, capacity_bytes(broker)) for broker in brokers]
    known = [size for _, size in reported if size is not None]
    usual = median_low(known or [max((_capacity_range(broker)[1] for broker, _ in reported), default=0) or 1])

    def assume(broker: BrokerLayout) -> int:
        least, most = _capacity_range(broker)
        return min(max(usual, least), most or usual)

    return {broker.id: size or assume(broker) for broker, size in reported}


def _capacity_range(broker: BrokerLayout) -> tuple[int, int]:
    """Return the capacity if directories that look alike share a disk, and if not. Both are 0 without sizes."""
    found = volumes(broker.directories, broker.separate_paths) or ()
    return sum(one.total_bytes for one in found), sum(one.total_bytes * len(one.paths) for one in found)


def disk_rooms(brokers: Iterable[BrokerLayout], limit: float) -> dict[int, DiskRoom]:
    """Return the room of each broker that can receive replicas, even if it has none left."""
    return {
        broker.id: DiskRoom(broker.directories, limit, broker.arriving_bytes, broker.separate_paths)
        for broker in brokers
        if can_receive(broker)
    }
