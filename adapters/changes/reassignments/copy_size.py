"""Estimates how much data a reassignment copies to each broker, and whether the disks can hold it."""

from collections import Counter
from collections.abc import Collection, Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.log_dirs import LogDirs, describe_log_dirs
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.formats import format_size
from ktui.adapters.partitions.model import Replicas

SIZE_PERMISSION: Final = "Describe on Cluster"
_MAX_LISTED_BROKERS: Final = 5
Placement = Mapping[TopicPartition, Replicas]


async def read_copy_disks(
    admin: BrokerAdmin, now: Placement, moves: Placement, up: Collection[int]
) -> dict[int, LogDirs | Unread]:
    """Return the log directories of the brokers that take part in copying a replica, and are up."""
    copied = copying_moves(now, moves)
    wanted: dict[str, list[int]] = {}
    for topic, index in copied:
        wanted.setdefault(topic, []).append(index)
    brokers = sorted({broker for key, new in copied.items() for broker in (*now[key], *new) if broker in up})
    describe = partial(describe_log_dirs, partitions=wanted)

    async def read(broker: int) -> LogDirs | Unread:
        reading = admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe)
        return await read_evidence(reading, f"the sizes on broker {broker}", SIZE_PERMISSION)

    return dict(zip(brokers, await gather_all(map(read, brokers)), strict=True))


def copying_moves(now: Placement, moves: Placement) -> Placement:
    """Return the moves that add a replica."""
    return {key: new for key, new in moves.items() if set(new) - set(now[key])}


def partition_size(key: TopicPartition, replicas: Replicas, disks: Mapping[int, LogDirs]) -> int | None:
    """Return the size of a partition's largest replica, because the others may lag, or None if none is known."""
    topic, index = key
    held = (disks[broker].replica_bytes.get(topic, {}) for broker in replicas if broker in disks)
    return max((sizes[index] for sizes in held if index in sizes), default=None)


def describe_copy_size(
    now: Placement, moves: Placement, disks: Mapping[int, LogDirs], stored: Mapping[int, int] | None = None
) -> tuple[str, ...]:
    """Return messages that say how much data each broker receives and whether it has enough disk space.

    `stored` holds the bytes per broker.
    """
    gained = Counter[int]()
    lost = Counter[int]()
    for (topic, index), new in copying_moves(now, moves).items():
        size = partition_size((topic, index), now[topic, index], disks)
        if size is None:
            return (f"The amount of data to copy is unknown: no broker reports the size of {topic}-{index}.",)
        gained.update(dict.fromkeys(sorted(set(new) - set(now[topic, index])), size))
        lost.update(dict.fromkeys(set(now[topic, index]) - set(new), size))
    if not gained.total():
        return ()
    free = {
        broker: free_bytes for broker in gained if (free_bytes := _free_bytes(disks.get(broker))) is not None
    }
    parts = [
        f"{format_size(size)} to broker {broker}{f' ({format_size(free[broker])} free)' if broker in free else ''}"
        for broker, size in gained.most_common(_MAX_LISTED_BROKERS)
    ]
    more = ", …" if len(gained) > _MAX_LISTED_BROKERS else "."
    total = f"{format_size(gained.total())} in total: " if len(gained) > 1 else ""
    return (
        f"This copies {total}{', '.join(parts)}{more}",
        *(
            f"Broker {broker} does not have enough free disk space."
            for broker, free_bytes in free.items()
            if gained[broker] > free_bytes
        ),
        *_new_fullest_warning(stored or {}, gained, lost),
    )


def _new_fullest_warning(
    stored: Mapping[int, int], gained: Counter[int], lost: Counter[int]
) -> tuple[str, ...]:
    """Return a warning if relieving the fullest broker would make another broker even fuller."""
    projected = {broker: held + gained[broker] - lost[broker] for broker, held in stored.items()}
    before, after = (max(sizes, key=sizes.__getitem__, default=-1) for sizes in (stored, projected))
    if before == after or not lost[before] or projected[after] <= stored[before]:
        return ()
    return (
        f"Broker {after} will store {format_size(projected[after])}, more than broker {before} does now.",
    )


def _free_bytes(disks: LogDirs | None) -> int | None:
    """Return a broker's usable disk space, or None unless it has exactly one log directory.

    Several directories may share a volume, and the broker chooses among them.
    """
    return disks.directories[0].usable_bytes if disks is not None and len(disks.directories) == 1 else None
