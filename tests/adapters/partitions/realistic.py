"""Builds seeded clusters like those in production: long-tailed topics, racks, JBOD and new brokers."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random

from ktui.adapters.partitions.model import BrokerLayout, ClusterLayout, PartitionLayout, PlacementPlan
from tests.adapters.partitions.layouts import disk

GB = 10**9


@dataclass(frozen=True)
class Cluster:
    """Identical brokers, assigned to racks round-robin, and their partitions."""

    brokers: int
    racks: int
    disks: int
    disk_bytes: int
    partitions: Sequence[PartitionLayout]

    def layout(self, new_brokers: int = 0) -> ClusterLayout:
        stored = Counter[int]()
        random = Random(0)
        for entry in self.partitions:
            for broker in entry.replicas:
                stored[broker] += entry.size or 0
        brokers = []
        for broker in range(1, self.brokers + new_brokers + 1):
            weights = [random.uniform(0.9, 1.1) for _ in range(self.disks)]
            held = {f"/data/{n}": int(stored[broker] * w / sum(weights)) for n, w in enumerate(weights)}
            # ext4 reserves 5% of each disk.
            disks = tuple(
                disk(self.disk_bytes, size + self.disk_bytes // 20, path) for path, size in held.items()
            )
            rack = "abcd"[broker % self.racks] if self.racks else None
            brokers.append(BrokerLayout(broker, rack, True, disks, stored[broker], directory_bytes=held))
        return ClusterLayout(tuple(brokers), self.partitions)

    def after(self, plan: PlacementPlan) -> Cluster:
        moved = {move.partition: move.after for move in plan.moves}
        partitions = [
            entry._replace(replicas=new, isr=new) if (new := moved.get(entry.partition)) else entry
            for entry in self.partitions
        ]
        return Cluster(len(plan.brokers), self.racks, self.disks, self.disk_bytes, partitions)

    def replicas(self) -> Counter[tuple[str, int]]:
        return Counter((entry.partition[0], broker) for entry in self.partitions for broker in entry.replicas)

    def leaders(self, name: str | None = None) -> Counter[int]:
        return Counter(entry.replicas[0] for entry in self.partitions if name in (None, entry.partition[0]))


def topic(
    name: str, count: int, size: float, brokers: int, random: Random, factor: int = 3
) -> Iterator[PartitionLayout]:
    """Yield partitions that are assigned round-robin from a random broker, and whose sizes vary by 3%."""
    start = random.randrange(brokers)
    for index in range(count):
        replicas = tuple((start + index + step) % brokers + 1 for step in range(factor))
        yield PartitionLayout((name, index), replicas, int(size * random.uniform(0.97, 1.03)), replicas)


def random_cluster(seed: int, *, is_even: bool = False) -> Cluster:
    """Build 4 to 30 brokers whose disks are about a third full. If `is_even`, each has as much of every topic."""
    random = Random(seed)
    racks = random.choice((0, 0, 2, 3, 3, 4))
    brokers = random.choice([count for count in range(4, 31) if not count % (racks or 1)])
    partitions = [
        *topic("clicks", brokers * random.choice((2, 4, 8)), random.uniform(5, 50) * GB, brokers, random)
    ]
    for number in range(random.randint(30, 80)):
        count = brokers if is_even else random.choice((1, 3, 6, 12, 12, 24, 50))
        size = min(50, random.lognormvariate(0, 2)) * GB
        partitions += topic(f"t{number}", count, size, brokers, random, random.choice((2, 3, 3, 3)))
    disks = random.choice((1, 1, 4, 12))
    total = sum((entry.size or 0) * len(entry.replicas) for entry in partitions)
    return Cluster(brokers, racks, disks, max(200 * GB, 3 * total // brokers // disks), partitions)
