"""The partition that Java's producer chooses for a key."""

from aiokafka.partitioner import murmur2


def java(key: bytes) -> int:
    return int(murmur2(key)) & 0x7FFFFFFF
