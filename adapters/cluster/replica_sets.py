"""Replica sets as numbers: a cluster has few distinct ones, so a partition holds a number instead of a tuple.

That of a set of up to three brokers is put together of theirs, a byte for each, the first one lowest. So sources that
read many partitions at once make a column of them out of columns of bytes. Larger sets are numbered as they come.

The tables only grow: any thread may read them, and who adds to them has the lock.
"""

from __future__ import annotations

import sys
from array import array
from collections.abc import Iterable
from threading import Lock
from typing import Final

EMPTY: Final = 0
"""The number of the empty set."""

NOT_TOLD: Final = 1
"""The number that stands for a set of which the source does not tell; as a set it is that of a broker -1."""

NOBODY: Final = -3
"""The preferred leader of the empty set: no broker, and no mark that a leader column may hold."""

_WIDTH: Final = 4
_SMALL: Final = 3
"""Brokers of a set whose number is put together; the fourth byte counts the larger ones."""
_PLACES: Final = range(_SMALL) if sys.byteorder == "little" else range(_WIDTH - 1, 0, -1)
"""Of their bytes in a native int32."""
_LARGE_PLACE: Final = _WIDTH - 1 - _PLACES[0]
_BYTES: Final = 256
_FIRST_LARGE: Final = _BYTES**_SMALL

_adding: Final = Lock()
_brokers: list[int] = []
"""By the numbers of brokers."""
_broker_numbers: dict[int, int] = {}
_by_last_byte: Final = bytearray(2 * _BYTES)
"""The number of the broker whose id ends so, and in the second half the byte before that one. Both are written in one
step and copied in one: with one of them of another broker, a column would name brokers that are not in it."""
_id_bytes: Final = [bytearray(_BYTES) for _ in range(_WIDTH)]
"""By the numbers of brokers: the bytes of their ids as native int32."""


def _add_broker(broker: int) -> None:
    for table, byte in zip(_id_bytes, array("i", [broker]).tobytes(), strict=True):
        table[len(_brokers)] = byte
    _broker_numbers[broker] = len(_brokers)
    _brokers.append(broker)


_add_broker(NOBODY)  # Its number, 0, stands for none.
_add_broker(-1)


class _Sets(dict[int, tuple[int, ...]]):
    """By their numbers."""

    def __missing__(self, number: int) -> tuple[int, ...]:
        replicas = self[number] = tuple(_brokers[part] for part in number.to_bytes(_WIDTH, "little") if part)
        return replicas


class _Preferred(dict[int, int]):
    """The first of each set."""

    def __missing__(self, number: int) -> int:
        preferred = self[number] = next(iter(_sets[number]), NOBODY)
        return preferred


_sets: Final = _Sets()
_preferred: Final = _Preferred()
_numbers: dict[tuple[int, ...], int] = {}


def number_of(replicas: Iterable[int]) -> int:
    """The number of this ordered set of broker ids; the order is kept (the first replica is the preferred leader)."""
    key = tuple(replicas)
    number = _numbers.get(key)
    return _added(key) if number is None else number


def _added(key: tuple[int, ...]) -> int:
    with _adding:
        if (known := _numbers.get(key)) is not None:
            return known
        parts = bytes(map(_number_of_broker, key)) if len(key) <= _SMALL else b"\0"
        number = _FIRST_LARGE + len(_numbers) if 0 in parts else int.from_bytes(parts, "little")
        _sets[number] = key
        _numbers[key] = number
        return number


def _number_of_broker(broker: int) -> int:
    """0: it has none, as there are too many."""
    number = _broker_numbers.get(broker, 0)
    if not number and len(_brokers) < _BYTES and 0 <= broker < _BYTES * _BYTES:
        number = len(_brokers)
        _add_broker(broker)
    if number and broker >= 0:
        _by_last_byte[broker % _BYTES :: _BYTES] = bytes((number, broker // _BYTES))
    return number


def numbers_in(rows: bytes, place: int, stride: int, replicas: int) -> bytes | None:
    """The numbers of sets that stand in equal rows, as native int32; each is a run of big-endian int32 from `place` on.

    None: they have to be looked up one by one. Either they are larger, or the ids of two brokers end in the same byte.
    """
    if replicas > _SMALL:
        return None
    numbers = bytearray(len(rows) // stride * _WIDTH)
    for at, to in zip(range(place, place + _WIDTH * replicas, _WIDTH), _PLACES, strict=False):
        ids = [rows[at + byte :: stride] for byte in range(_WIDTH)]
        brokers = _brokers_of(ids)
        if brokers is None:
            with _adding:
                for each in set(zip(*ids, strict=True)):
                    _number_of_broker(int.from_bytes(each, "big"))
            brokers = _brokers_of(ids)
            if brokers is None:
                return None
        numbers[to::_WIDTH] = brokers
    return bytes(numbers)


def _brokers_of(ids: list[bytes]) -> bytes | None:
    """Their numbers, by the four bytes of their ids; None where one is not known."""
    (first, second, third, last), known = ids, bytes(_by_last_byte)
    numbers, nothing = last.translate(known[:_BYTES]), bytes(len(last))
    is_known = third == last.translate(known[_BYTES:]) and first == second == nothing and 0 not in numbers
    return numbers if is_known else None


def replicas_of(number: int) -> tuple[int, ...]:
    """The broker ids that were interned under this number."""
    return _sets[number]


def marked_where_among(raw: bytes, brokers: Iterable[int]) -> bytes:
    """A byte for each set in a column, 0 where none of these brokers is in it; larger sets are marked in any case."""
    table = bytearray(_BYTES)
    larger = raw[_LARGE_PLACE::_WIDTH]
    for broker in brokers:
        table[_broker_numbers.get(broker, 0)] = 1
    table[0] = 0
    marks = int.from_bytes(larger, "little")
    for place in _PLACES:
        marks |= int.from_bytes(raw[place::_WIDTH].translate(table), "little")
    return marks.to_bytes(len(larger), "little")


def may_have_one_copy(numbers: memoryview[int]) -> bool:
    """Whether a set among them may be a single broker, quickly: the second of two has a byte of its own, not 0."""
    raw = numbers.tobytes()
    return 0 in raw[_PLACES[1] :: _WIDTH] or any(raw[_LARGE_PLACE::_WIDTH])


def preferred_of(number: int) -> int:
    """The first replica, which is the preferred leader; NOBODY for the empty set."""
    return _preferred[number]


def all_preferred(numbers: memoryview[int]) -> bytes:
    """The same for many, as a column of native int32."""
    raw = numbers.tobytes()
    if raw[_LARGE_PLACE::_WIDTH].strip(b"\0"):
        return array("i", map(_preferred.__getitem__, numbers)).tobytes()
    first, preferred = raw[_PLACES[0] :: _WIDTH], bytearray(len(raw))
    for place, table in enumerate(_id_bytes):
        preferred[place::_WIDTH] = first.translate(table)
    return bytes(preferred)
