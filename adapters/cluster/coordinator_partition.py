"""Maps a group ID or transactional ID to its partition of the coordinators' internal topic."""

from __future__ import annotations

from typing import Final

_MIN_INT_BITS: Final = 1 << 31
"""The bit pattern of Java's `Integer.MIN_VALUE`, which has no absolute value. Kafka uses 0 instead."""


def coordinator_partition(key: str, partitions: int) -> int:
    """Return the partition of the internal topic that stores a group ID or transactional ID.

    This is the absolute value of Java's hashCode, as `Utils.abs` defines it, modulo the number of partitions.
    """
    units = key.encode("utf-16-be", "surrogatepass")
    hashed = 0
    for offset in range(0, len(units), 2):
        hashed = (31 * hashed + int.from_bytes(units[offset : offset + 2], "big")) & 0xFFFFFFFF
    if hashed > _MIN_INT_BITS:
        hashed = (1 << 32) - hashed
    return (0 if hashed == _MIN_INT_BITS else hashed) % partitions
