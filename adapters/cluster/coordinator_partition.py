"""Maps a group ID or transactional ID to its partition of the coordinators' internal topic."""

from functools import lru_cache
from itertools import count
from typing import Final
from zlib import crc32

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


@lru_cache(maxsize=4)
def probe_names(partitions: int) -> tuple[str, ...]:
    """Return an unused group ID or transactional ID for each partition of the internal topic."""
    found: dict[int, str] = {}
    # Consecutive numbers would have similar hashes, and miss partitions if their count is a multiple of 31.
    names = (f"ktui-probe-{crc32(b'%d' % number):08x}" for number in count())
    while len(found) < partitions:
        name = next(names)
        found.setdefault(coordinator_partition(name, partitions), name)
    return tuple(found[index] for index in range(partitions))
