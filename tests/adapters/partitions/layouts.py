"""Builds layouts for the planner's tests, and applies plans to them."""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace
from random import Random

from ktui.adapters.cluster.model import LogDirUsage
from ktui.adapters.partitions.model import (
    BrokerLayout,
    ClusterLayout,
    PartitionLayout,
    PlacementPlan,
    Replicas,
)

MIB = 1 << 20


def disk(total: int, used: int, path: str = "/data", *, is_cordoned: bool = False) -> LogDirUsage:
    return LogDirUsage(path, None, total, total - used, is_cordoned)


def build(
    partitions: Iterable[tuple[int, Replicas]], disks: Mapping[int, int | None], racks: str = ""
) -> ClusterLayout:
    """Build a layout from each partition's size and replicas. `racks` has one letter per broker."""
    entries = [
        PartitionLayout(("t", index), replicas, size, replicas)
        for index, (size, replicas) in enumerate(partitions)
    ]
    stored = Counter[int]()
    for entry in entries:
        for broker in entry.replicas:
            stored[broker] += entry.size or 0
    brokers = (
        BrokerLayout(
            broker,
            racks[position] if racks else None,
            directories=(disk(total, stored[broker]) if total else LogDirUsage("/data", None, None, None),),
            stored_bytes=stored[broker],
        )
        for position, (broker, total) in enumerate(disks.items())
    )
    return ClusterLayout(tuple(brokers), entries)


def parse(text: str, brokers: int, capacity: int | None = 1_000, racks: str = "") -> ClusterLayout:
    """Build a layout from words such as `10@1,2`, which is a partition of 10 bytes on brokers 1 and 2."""
    words = (word.split("@") for word in text.split())
    partitions = [(int(size), tuple(map(int, replicas.split(",")))) for size, replicas in words]
    return build(partitions, dict.fromkeys(range(1, brokers + 1), capacity), racks)


def with_broker(layout: ClusterLayout, broker_id: int, **fields: object) -> ClusterLayout:
    brokers = (replace(b, **fields) if b.id == broker_id else b for b in layout.brokers)  # type: ignore[arg-type]
    return replace(layout, brokers=tuple(brokers))


def with_partition(layout: ClusterLayout, index: int, **fields: object) -> ClusterLayout:
    entries = list(layout.partitions)
    entries[index] = entries[index]._replace(**fields)  # type: ignore[arg-type]
    return replace(layout, partitions=entries)


def applied(layout: ClusterLayout, plan: PlacementPlan) -> ClusterLayout:
    """Return the layout after the plan's moves, computed without its own figures. Each broker has one disk."""
    after = {move.partition: move.after for move in plan.moves}
    return build(
        ((entry.size or 0, after.get(entry.partition, entry.replicas)) for entry in layout.partitions),
        {broker.id: broker.directories[0].total_bytes for broker in layout.brokers},
        "".join(broker.rack or "" for broker in layout.brokers),
    )


def after_bytes(plan: PlacementPlan) -> list[int]:
    return [usage.after_bytes for usage in plan.brokers]


def random_layout(random: Random, brokers: int, partitions: int, *, fullness: float = 0.2) -> ClusterLayout:
    """Build a layout with random replication factors, racks, sizes and disks, and possibly a new, empty broker.

    `fullness` is the usage of the fullest disk.
    """
    ids = list(range(1, brokers + 1))
    used = ids[:-1] if random.random() < 0.4 else ids
    rack_count = random.choice((0, 0, 2, 3))
    racks = "".join("abc"[index % rack_count] for index in range(brokers)) if rack_count else ""
    factors = random.choice(((1,), (2,), (3,), (1, 2, 3)))
    is_skewed = random.random() < 0.5
    has_equal_disks = random.random() < 0.6
    entries = []
    for _ in range(partitions):
        size = 20 * random.lognormvariate(0, 1) if is_skewed else random.uniform(10, 100)
        replicas = random.sample(used, min(random.choice(factors), len(used)))
        entries.append((int(size * MIB), tuple(replicas)))
    weights = {broker: 1 if has_equal_disks else random.choice((1, 1.5, 2)) for broker in ids}
    unit = max(sum(size for size, held in entries if broker in held) / weights[broker] for broker in ids)
    return build(entries, {broker: int(unit * weights[broker] / fullness) for broker in ids}, racks)
