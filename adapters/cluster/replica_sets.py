"""Interns replica sets as integers. A cluster has few distinct sets, so a partition stores a number, not a tuple.

Each broker gets a one-byte code. The number of a set with up to three brokers is composed of their codes, with
the first broker in the lowest byte. Sources that parse many partitions at once can therefore build a column of
numbers from columns of bytes. Larger sets are numbered sequentially.

The lookup tables only grow. Any thread may read them, and writers hold the lock.
"""

import sys
from array import array
from collections.abc import Iterable
from math import inf
from threading import Lock
from typing import Final

EMPTY_REPLICA_SET: Final = 0
"""The number of the empty set."""

UNREPORTED_REPLICA_SET: Final = 1
"""The number for a set that the source does not report. It decodes to a set that contains only broker -1."""

NO_PREFERRED_LEADER: Final = -3
"""The preferred leader of the empty set. It is neither a broker ID nor a marker that a leader column can hold."""

_WIDTH: Final = 4
_MAX_SMALL_SET: Final = 3
"""The maximum size of a set whose number is composed of broker codes. The fourth byte marks larger sets."""
_CODE_OFFSETS: Final = range(_MAX_SMALL_SET) if sys.byteorder == "little" else range(_WIDTH - 1, 0, -1)
"""The byte offsets of the broker codes within a native int32."""
_LARGE_SET_OFFSET: Final = _WIDTH - 1 - _CODE_OFFSETS[0]
_BYTE_VALUES: Final = 256
_FIRST_LARGE: Final = _BYTE_VALUES**_MAX_SMALL_SET

_lock: Final = Lock()
_brokers: list[int] = []
"""The broker IDs, indexed by their one-byte codes."""
_broker_numbers: dict[int, int] = {}
_by_last_byte: Final = bytearray(2 * _BYTE_VALUES)
"""A translation table indexed by the last byte of a broker ID.

The first half holds the broker's code, and the second half holds the second-to-last byte of its ID. Both are
written in one operation and copied in one. If they belonged to different brokers, a column would name the wrong
brokers.
"""
_id_bytes: Final = [bytearray(_BYTE_VALUES) for _ in range(_WIDTH)]
"""Four translation tables from a broker's code to each byte of its ID as a native int32."""


def _add_broker(broker: int) -> None:
    """Assign the next one-byte code to a broker ID."""
    for table, byte in zip(_id_bytes, array("i", [broker]).tobytes(), strict=True):
        table[len(_brokers)] = byte
    _broker_numbers[broker] = len(_brokers)
    _brokers.append(broker)


_add_broker(NO_PREFERRED_LEADER)  # Its code, 0, means no broker.
_add_broker(-1)


class _ReplicaSetCache(dict[int, tuple[int, ...]]):
    """A cache from interned number to broker IDs, which decodes small sets on first use."""

    def __missing__(self, number: int) -> tuple[int, ...]:
        replicas = self[number] = tuple(_brokers[part] for part in number.to_bytes(_WIDTH, "little") if part)
        return replicas


class _PreferredLeaderCache(dict[int, int]):
    """A cache from the interned number of a replica set to its first broker, the preferred leader."""

    def __missing__(self, number: int) -> int:
        preferred = self[number] = next(iter(_sets[number]), NO_PREFERRED_LEADER)
        return preferred


_sets: Final = _ReplicaSetCache()
_preferred: Final = _PreferredLeaderCache()
_numbers: dict[tuple[int, ...], int] = {}


def intern_replicas(replicas: Iterable[int]) -> int:
    """Return the interned number of a list of broker IDs. Order matters, because the first is the preferred leader."""
    key = tuple(replicas)
    number = _numbers.get(key)
    return _intern_new(key) if number is None else number


def _intern_new(key: tuple[int, ...]) -> int:
    """Assign a number to a replica set that was not interned yet, and return it."""
    with _lock:
        if (known := _numbers.get(key)) is not None:
            return known
        parts = bytes(map(_broker_code, key)) if len(key) <= _MAX_SMALL_SET else b"\0"
        number = _FIRST_LARGE + len(_numbers) if 0 in parts else int.from_bytes(parts, "little")
        _sets[number] = key
        _numbers[key] = number
        return number


def _broker_code(broker: int) -> int:
    """Return a broker's one-byte code, assigning one if needed, or 0 if no code is available for it."""
    number = _broker_numbers.get(broker, 0)
    if not number and len(_brokers) < _BYTE_VALUES and 0 <= broker < _BYTE_VALUES * _BYTE_VALUES:
        number = len(_brokers)
        _add_broker(broker)
    if number and broker >= 0:
        _by_last_byte[broker % _BYTE_VALUES :: _BYTE_VALUES] = bytes((number, broker // _BYTE_VALUES))
    return number


def intern_replica_column(rows: bytes, place: int, stride: int, replicas: int) -> bytes | None:
    """Return the interned number of the replica set in each fixed-size row, as a column of native int32.

    Each row is `stride` bytes long and has `replicas` big-endian int32 broker IDs starting at offset `place`.
    The result is None if the sets must be interned one by one, because they are too large or two broker IDs end
    in the same byte.
    """
    if replicas > _MAX_SMALL_SET:
        return None
    numbers = bytearray(len(rows) // stride * _WIDTH)
    for source_offset, target_offset in zip(
        range(place, place + _WIDTH * replicas, _WIDTH), _CODE_OFFSETS, strict=False
    ):
        ids = [rows[source_offset + byte :: stride] for byte in range(_WIDTH)]
        brokers = _broker_codes(ids)
        if brokers is None:
            with _lock:
                for id_bytes in set(zip(*ids, strict=True)):
                    _broker_code(int.from_bytes(id_bytes, "big"))
            brokers = _broker_codes(ids)
            if brokers is None:
                return None
        numbers[target_offset::_WIDTH] = brokers
    return bytes(numbers)


def _broker_codes(ids: list[bytes]) -> bytes | None:
    """Translate broker IDs, given as four byte columns, to their codes. Return None if any ID has no code."""
    first, second, third, last = ids
    known = bytes(_by_last_byte)
    numbers = last.translate(known[:_BYTE_VALUES])
    zeros = bytes(len(last))
    is_known = third == last.translate(known[_BYTE_VALUES:]) and first == second == zeros and 0 not in numbers
    return numbers if is_known else None


def lookup_replicas(number: int) -> tuple[int, ...]:
    """Return the broker IDs of an interned replica set."""
    return _sets[number]


def membership_mask(raw: bytes, brokers: Iterable[int]) -> bytes:
    """Return one byte per replica set in a column, which is 0 if the set contains none of these brokers.

    Sets of more than three brokers are always marked.
    """
    table = bytearray(_BYTE_VALUES)
    larger = raw[_LARGE_SET_OFFSET::_WIDTH]
    for broker in brokers:
        table[_broker_numbers.get(broker, 0)] = 1
    table[0] = 0
    marks = int.from_bytes(larger, "little")
    for offset in _CODE_OFFSETS:
        marks |= int.from_bytes(raw[offset::_WIDTH].translate(table), "little")
    return marks.to_bytes(len(larger), "little")


def may_have_single_replica(numbers: memoryview[int]) -> bool:
    """Return whether any of the interned sets might have only one broker.

    This is a fast check: in a small set of two or more brokers, the second byte is never 0.
    """
    raw = numbers.tobytes()
    return 0 in raw[_CODE_OFFSETS[1] :: _WIDTH] or any(raw[_LARGE_SET_OFFSET::_WIDTH])


def smallest_set_size(numbers: memoryview[int]) -> float:
    """Return the number of brokers in the smallest interned set that is not empty, or infinity if there is none.

    Small sets are not decoded, because thirty brokers can form tens of thousands of them.
    """
    raw = numbers.tobytes()
    if raw[_LARGE_SET_OFFSET::_WIDTH].strip(b"\0"):
        return min(filter(None, map(len, map(_sets.__getitem__, set(numbers)))))
    # A set of n brokers has the code 0 in every position from n on.
    up_to_size = [*(raw[offset::_WIDTH].count(0) for offset in _CODE_OFFSETS), len(numbers)]
    return next((size for size, count in enumerate(up_to_size) if count > up_to_size[0]), inf)


def largest_set_size(numbers: memoryview[int]) -> int:
    """Return the number of brokers in the largest interned set, or 0 if there is none. Small sets are not decoded."""
    raw = numbers.tobytes()
    if raw[_LARGE_SET_OFFSET::_WIDTH].strip(b"\0"):
        return max(map(len, map(_sets.__getitem__, set(numbers))))
    return sum(bool(raw[offset::_WIDTH].strip(b"\0")) for offset in _CODE_OFFSETS)


def preferred_leader_id(number: int) -> int:
    """Return the first broker of an interned replica set, or `NO_PREFERRED_LEADER` if the set is empty."""
    return _preferred[number]


def preferred_leader_column(numbers: memoryview[int]) -> bytes:
    """Return the preferred leader of each interned replica set, as a column of native int32."""
    raw = numbers.tobytes()
    if raw[_LARGE_SET_OFFSET::_WIDTH].strip(b"\0"):
        return array("i", map(_preferred.__getitem__, numbers)).tobytes()
    first = raw[_CODE_OFFSETS[0] :: _WIDTH]
    preferred = bytearray(len(raw))
    for offset, table in enumerate(_id_bytes):
        preferred[offset::_WIDTH] = first.translate(table)
    return bytes(preferred)
