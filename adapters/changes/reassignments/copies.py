"""Estimates how much data a reassignment copies to each broker, and whether the disks can hold it."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Collection, Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.extras import UNKNOWN, best_effort
from ktui.adapters.changes.reassignments.planner import Replicas
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.log_dirs import LogDirs, describe_log_dirs
from ktui.adapters.client.types import TopicPartition

_MOST_BROKERS: Final = 5
_UNITS: Final = ("bytes", "KiB", "MiB", "GiB", "TiB")
Placement = Mapping[TopicPartition, Replicas]


async def copy_warnings(
    admin: AdminClient, now: Placement, moves: Placement, up: Collection[int], stored: Mapping[int, int]
) -> tuple[str, ...]:
    """Query the log directories of the brokers involved, and return warnings about the data to be copied.

    Returns () if no replica is added.
    """
    copied = {key: new for key, new in moves.items() if set(new) - set(now[key])}
    wanted: dict[str, list[int]] = {}
    for topic, index in copied:
        wanted.setdefault(topic, []).append(index)
    brokers = sorted({broker for key, new in copied.items() for broker in (*now[key], *new) if broker in up})
    ask = partial(describe_log_dirs, partitions=wanted)
    answers = await asyncio.gather(
        *(best_effort(admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, ask)) for broker in brokers)
    )
    disks = {broker: told for broker, told in zip(brokers, answers, strict=True) if told is not UNKNOWN}
    return copy_sentences(now, copied, disks, stored) if copied else ()


def copy_sentences(
    now: Placement, moves: Placement, disks: Mapping[int, LogDirs], stored: Mapping[int, int] | None = None
) -> tuple[str, ...]:
    """Return messages that say how much data each broker receives and whether it has enough disk space.

    A partition's size is that of its largest replica, because the others may lag. `stored` holds the bytes per
    broker.
    """
    gets, loses = Counter[int](), Counter[int]()
    for (topic, index), new in moves.items():
        held = (disks[broker].replica_bytes.get(topic, {}) for broker in now[topic, index] if broker in disks)
        size = max((sizes[index] for sizes in held if index in sizes), default=None)
        if size is None:
            return (f"The amount of data to copy is unknown: no broker reports the size of {topic}-{index}.",)
        gets.update(dict.fromkeys(sorted(set(new) - set(now[topic, index])), size))
        loses.update(dict.fromkeys(set(now[topic, index]) - set(new), size))
    if not gets.total():
        return ()
    free = {broker: room for broker in gets if (room := _free(disks.get(broker))) is not None}
    parts = [
        f"{_size(size)} to broker {broker}{f' ({_size(free[broker])} free)' if broker in free else ''}"
        for broker, size in gets.most_common(_MOST_BROKERS)
    ]
    more = ", …" if len(gets) > _MOST_BROKERS else "."
    total = f"{_size(gets.total())} in total: " if len(gets) > 1 else ""
    return (
        f"This copies {total}{', '.join(parts)}{more}",
        *(
            f"Broker {broker} does not have enough free disk space."
            for broker, room in free.items()
            if gets[broker] > room
        ),
        *_new_fullest(stored or {}, gets, loses),
    )


def _new_fullest(stored: Mapping[int, int], gets: Counter[int], loses: Counter[int]) -> tuple[str, ...]:
    """Return a warning if relieving the fullest broker would make another broker even fuller."""
    then = {broker: held + gets[broker] - loses[broker] for broker, held in stored.items()}
    before, after = (max(each, key=each.__getitem__, default=-1) for each in (stored, then))
    if before == after or not loses[before] or then[after] <= stored[before]:
        return ()
    return (f"Broker {after} will store {_size(then[after])}, more than broker {before} does now.",)


def _free(disks: LogDirs | None) -> int | None:
    """Return a broker's usable disk space, or None unless it has exactly one log directory.

    Several directories may share a volume, and the broker chooses among them.
    """
    return disks.directories[0].usable_bytes if disks is not None and len(disks.directories) == 1 else None


def _size(count: int) -> str:
    power = min(max(count.bit_length() - 1, 0) // 10, len(_UNITS) - 1)
    return f"{count / 1024**power:,.{1 if power else 0}f} {_UNITS[power]}"
