"""The key partitioners of common Kafka producers.

Sources: Utils.murmur2 and BuiltInPartitioner (Java clients; also librdkafka murmur2, franz-go and
kafka-python); rdkafka_msg.c (librdkafka's default consistent_random, and fnv1a); partitioner.go (sarama); the
original murmur2 of kafkajs, which uses floating point and reads the last bytes twice; ByteArrayPartitioner and
String.hashCode (Scala producers, Spring Cloud Stream and older kafka-node).
"""

import struct
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import repeat
from typing import Final
from zlib import crc32

type Hash = Callable[[bytes], int]
type HashToPartition = Callable[[int, int], int]
"""A function that maps an unsigned 32-bit hash and a partition count to a partition."""

DEFAULT_PARTITIONER: Final = "murmur2"
_MASK: Final = 0xFFFFFFFF
_SEED: Final = 0x9747B28C
_MULTIPLIER: Final = 0x5BD1E995
_LANE_BYTES: Final = 8


def murmur2(key: bytes) -> int:
    """Return the unsigned murmur2 hash of a key, as Kafka's Java client computes it."""
    return _murmur2_lanes(len(key), lambda start: int.from_bytes(key[start : start + 4], "little"), 1)


def _murmur2_each(keys: Sequence[bytes]) -> Sequence[int]:
    """Return the murmur2 hashes of keys of one length. They are hashed side by side, which is ten times as fast."""
    length = len(keys[0])
    data = b"".join(keys)
    lane_bytes = _LANE_BYTES * len(keys)

    def words_at(start: int) -> int:
        lanes = bytearray(lane_bytes)
        for position in range(start, min(start + 4, length)):
            lanes[position - start :: _LANE_BYTES] = data[position::length]
        return int.from_bytes(lanes, "little")

    ones = int.from_bytes((1).to_bytes(_LANE_BYTES, "little") * len(keys), "little")
    hashes = _murmur2_lanes(length, words_at, ones)
    return struct.unpack(f"<{len(keys)}Q", hashes.to_bytes(lane_bytes, "little"))


def _murmur2_lanes(length: int, words_at: Callable[[int], int], ones: int) -> int:
    """Compute murmur2 in each 64-bit lane of an integer. A lane holds the product of two 32-bit words.

    `words_at` returns the four bytes of each key at a position, and `ones` has a 1 in each lane.
    """
    mask = _MASK * ones
    state = (_SEED ^ length) * ones
    whole = length & ~3
    for position in range(0, whole, 4):
        word = words_at(position) * _MULTIPLIER & mask
        word = (word ^ word >> 24 & mask) * _MULTIPLIER & mask
        state = state * _MULTIPLIER & mask ^ word
    if whole < length:
        state = (state ^ words_at(whole)) * _MULTIPLIER & mask
    state = (state ^ state >> 13 & mask) * _MULTIPLIER & mask
    return state ^ state >> 15 & mask


def murmur2_kafkajs(key: bytes) -> int:
    """Return the murmur2 variant of kafkajs 1, which uses JavaScript floats and also mixes in a short last word."""
    state: float = float(_to_signed(_SEED ^ len(key)))
    for position in range(0, len(key), 4):
        four = key[position : position + 4]
        word = float(sum(four[:3][i] << 8 * i for i in range(len(four[:3]))))
        word += _to_signed(four[3] << 24) if len(four) > 3 else 0
        word *= _MULTIPLIER
        word = float(_to_signed(_int32(word) ^ _int32(word) >> 24))
        word *= _MULTIPLIER
        state = float(_to_signed(_int32(state * _MULTIPLIER) ^ _int32(word)))
    rest = key[len(key) & ~3 :]
    if rest:
        state = float(_to_signed(_int32(state) ^ int.from_bytes(rest, "little"))) * _MULTIPLIER
    state = float(_to_signed(_int32(state) ^ _int32(state) >> 13)) * _MULTIPLIER
    return _int32(state) ^ _int32(state) >> 15


def fnv1a(key: bytes) -> int:
    """Return the 32-bit FNV-1a hash of a key."""
    state = 0x811C9DC5
    for byte in key:
        state = (state ^ byte) * 0x01000193 & _MASK
    return state


def java_string_hash(key: bytes) -> int:
    """Return Java's `String.hashCode` of an ASCII key, unsigned."""
    state = 0
    for byte in key:
        state = state * 31 + byte & _MASK
    return state


def java_bytes_hash(key: bytes) -> int:
    """Return Java's `Arrays.hashCode` of a byte array, unsigned."""
    state = 1
    for byte in key:
        state = state * 31 + (byte - 256 if byte > 127 else byte) & _MASK
    return state


def _int32(number: float) -> int:
    """Truncate a number to 32 bits like JavaScript's ToInt32, but unsigned."""
    return int(number) & _MASK


def _to_signed(number: int) -> int:
    """Interpret the low 32 bits of a number as a signed integer."""
    number &= _MASK
    return number - (1 << 32) if number >> 31 else number


def _masked_modulo(value: int, count: int) -> int:
    """Map a hash to a partition after clearing its sign bit."""
    return (value & 0x7FFFFFFF) % count


def _unsigned_modulo(value: int, count: int) -> int:
    """Map a hash to a partition, treating the hash as unsigned."""
    return value % count


def _absolute_modulo(value: int, count: int) -> int:
    """Map a hash to a partition by the absolute value of its signed form, as Go and Java division rounds
    towards zero.
    """
    return abs(_to_signed(value)) % count


PARTITIONERS: Final[Mapping[str, tuple[Hash, HashToPartition]]] = {
    "murmur2": (murmur2, _masked_modulo),
    "crc32": (crc32, _unsigned_modulo),
    "fnv1a": (fnv1a, _absolute_modulo),
    "fnv1a-reference": (fnv1a, _masked_modulo),
    "fnv1a-unsigned": (fnv1a, _unsigned_modulo),
    "murmur2-kafkajs": (murmur2_kafkajs, _masked_modulo),
    "murmur2-absolute": (murmur2, _absolute_modulo),
    "murmur2-unsigned": (murmur2, _unsigned_modulo),
    "crc32-absolute": (crc32, _absolute_modulo),
    "crc32-masked": (crc32, _masked_modulo),
    "java-string": (java_string_hash, _absolute_modulo),
    "java-string-masked": (java_string_hash, _masked_modulo),
    "java-bytes": (java_bytes_hash, _absolute_modulo),
    "java-bytes-masked": (java_bytes_hash, _masked_modulo),
}
"""The known partitioners by name, most common first. If several fit the samples, the first is reported."""


def partition_for_key(name: str, key: bytes, count: int) -> int:
    """Return the partition that the named partitioner assigns to a key among `count` partitions."""
    hash_key, choose = PARTITIONERS[name]
    return choose(hash_key(key), count)


def partitions_for_keys(name: str, keys: Iterable[bytes | None], count: int) -> dict[bytes | None, int]:
    """Return the partition of each key that is not null, as `partition_for_key` does."""
    hash_key, choose = PARTITIONERS[name]
    by_length: defaultdict[int, list[bytes]] = defaultdict(list)
    for key in set(keys):
        if key is not None:
            by_length[len(key)].append(key)
    partitions: dict[bytes | None, int] = {}
    for alike in by_length.values():
        hashes = _murmur2_each(alike) if hash_key is murmur2 else map(hash_key, alike)
        partitions.update(zip(alike, map(choose, hashes, repeat(count)), strict=True))
    return partitions
