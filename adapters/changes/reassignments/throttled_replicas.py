"""A topic's lists of throttled replicas: `0:1,0:2` (partition:broker), or `*` for all of them. Pure.

They are read, merged and set as a whole, as `ReassignPartitionsCommand` does: brokers before 3.3 with ZooKeeper do not
append to a list that is not there (`AdminManager.prepareIncrementalConfigs`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from ktui.adapters.client.types import TopicPartition

ALL: Final = "*"
"""Stands alone; whoever set it wants it to stay."""


def entries(value: str | None) -> tuple[str, ...]:
    """Without the empty ones."""
    return tuple(one for part in (value or "").split(",") if (one := part.strip()))


def is_damaged(value: str) -> bool:
    """Whether an entry is empty (`,0:1`): brokers from 2.6 to 3.2 do not start while a topic has such a list."""
    return bool(value) and not all(part.strip() for part in value.split(","))


def merged(value: str | None, added: Iterable[str]) -> str:
    """The list with these entries as well."""
    now = entries(value)
    return ALL if ALL in now else ",".join(dict.fromkeys((*now, *added)))


def without(value: str | None, gone: Collection[str]) -> str | None:
    """The list without these entries; None: nothing is left."""
    return ",".join(one for one in entries(value) if one not in gone) or None


def kept_after(value: str | None, topic: str, moving: Collection[TopicPartition]) -> frozenset[str]:
    """Entries of before a move that stay after it. `moving`: partitions that it found on the move; theirs go."""
    moved = {str(index) for name, index in moving if name == topic}
    return frozenset(one for one in entries(value) if one.partition(":")[0] not in moved)
