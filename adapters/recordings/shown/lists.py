"""A list in a recording: each item is a blob, written when it is new, and decoded when somebody looks at it.

    [[0, 40], 3, [41, 9]]    the first 40 items of the list before, blob 3, then 9 items from its 41st on

So a jump over half an hour of two thousand groups decodes each once.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Generic, NamedTuple, TypeVar

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.common.garbage import WORTH_KEEPING, kept
from ktui.adapters.recordings.payload import Blobs, blob_putter
from ktui.adapters.recordings.plain import Plain

T = TypeVar("T")
Pieces = list[Any]


class _Written(NamedTuple):
    place: int
    item: object
    blob: bytes


class ListWriter(Generic[T]):
    """Remembers the list that it took last."""

    def __init__(self, key: Callable[[T], str], write: Callable[[T], Plain]) -> None:
        self._key, self._write = key, write
        self._held: list[_Written] = []
        self._by_key: dict[str, _Written] = {}

    def take(self, items: Iterable[T], blobs: Blobs) -> Pieces | None:
        """How this list is made of the one before; None: it is the same."""
        pieces: Pieces = []
        held, by_key, put = list[_Written](), dict[str, _Written](), blob_putter(blobs)
        for place, item in enumerate(items):
            key = self._key(item)
            old = self._by_key.get(key)
            if old is not None and (old.item is item or old.item == item):
                blob = old.blob
                _keep(pieces, old.place)
            else:
                blob = json.dumps(self._write(item), separators=(",", ":")).encode()
                pieces.append(put(blob))
            by_key[key] = written = _Written(place, item, blob)
            held.append(written)
        is_same = pieces == ([[0, len(self._held)]] if self._held else [])
        self._held, self._by_key = held, by_key
        return None if is_same else pieces

    def whole(self, blobs: Blobs) -> Pieces:
        """The last list, in full, for a reader that begins here."""
        put = blob_putter(blobs)
        return [put(written.blob) for written in self._held]


def _keep(pieces: Pieces, place: int) -> None:
    last = pieces[-1] if pieces else None
    if isinstance(last, list) and last[0] + last[1] == place:
        last[1] += 1
    else:
        pieces.append([place, 1])


class ListReader(Generic[T]):
    """Follows a list from step to step."""

    def __init__(self, read: Callable[[Plain], T]) -> None:
        self._read = read
        self._slots: list[bytes | T | None] = []
        """Not decoded yet, decoded, or not to be decoded."""
        self._items: tuple[T, ...] | None = ()

    def take(self, pieces: Pieces, blobs: Sequence[bytes]) -> None:
        """TypeError, ValueError or IndexError for what is not a list."""
        slots: list[bytes | T | None] = []
        for piece in pieces:
            if isinstance(piece, int):
                slots.append(blobs[piece])
                continue
            start, count = piece
            slots += self._slots[start : start + count]
            if len(slots) > len(self._slots) + len(pieces):
                raise ValueError("a list contains itself")
        self._slots, self._items = slots, None

    def items(self) -> tuple[T, ...]:
        """The same object until the list is another one."""
        if self._items is None:
            with kept(least=WORTH_KEEPING):
                self._slots = [
                    self._decoded(slot) if isinstance(slot, bytes) else slot for slot in self._slots
                ]
            self._items = tuple(slot for slot in self._slots if not isinstance(slot, bytes | None))
        return self._items

    @property
    def is_whole(self) -> bool:
        """False where an item is left out: a later ktui may write a kind of problem that this one does not know."""
        return len(self.items()) == len(self._slots)

    def _decoded(self, blob: bytes) -> T | None:
        try:
            return self._read(json.loads(blob))
        except (ProtocolError, TypeError, ValueError, LookupError, AttributeError, RecursionError):
            return None
