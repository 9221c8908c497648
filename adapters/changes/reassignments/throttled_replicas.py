"""Pure functions for a topic's throttled-replica lists, such as `0:1,0:2` (partition:broker) or `*` for all.

A list is read, merged and written as a whole, as `ReassignPartitionsCommand` does. ZooKeeper-mode brokers
before 3.3 cannot append to a list that does not exist (`AdminManager.prepareIncrementalConfigs`).
"""

from collections.abc import Collection, Iterable
from typing import Final

from ktui.adapters.client.types import TopicPartition

ALL_REPLICAS: Final = "*"
"""The entry that throttles all replicas. It is never combined with others, and is kept because a user set it on
purpose.
"""


def split_entries(value: str | None) -> tuple[str, ...]:
    """Split a throttled-replica list into its non-empty entries."""
    return tuple(entry for part in (value or "").split(",") if (entry := part.strip()))


def has_empty_entry(value: str) -> bool:
    """Return whether a list has an empty entry (`,0:1`), which keeps brokers from 2.6 to 3.2 from starting."""
    return bool(value) and not all(part.strip() for part in value.split(","))


def add_entries(value: str | None, added: Iterable[str]) -> str:
    """Return the throttled-replica list with these entries added. A list of `*` stays `*`."""
    current = split_entries(value)
    return ALL_REPLICAS if ALL_REPLICAS in current else ",".join(dict.fromkeys((*current, *added)))


def remove_entries(value: str | None, gone: Collection[str]) -> str | None:
    """Return the throttled-replica list without these entries, or None if nothing is left."""
    return ",".join(entry for entry in split_entries(value) if entry not in gone) or None


def entries_to_keep(value: str | None, topic: str, moving: Collection[TopicPartition]) -> frozenset[str]:
    """Return the existing entries that must remain after a reassignment.

    Entries for the partitions in `moving`, which were already being reassigned when it started, are not kept.
    """
    moved = {str(index) for name, index in moving if name == topic}
    return frozenset(entry for entry in split_entries(value) if entry.partition(":")[0] not in moved)
