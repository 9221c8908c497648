"""Delta encoding of lists. Each item is a blob that is written when it changes and decoded only when it is needed.

    [[0, 40], 3, [41, 9]]    the first 40 items of the previous list, then blob 3, then 9 items from index 41

A seek across half an hour of two thousand groups therefore decodes each group only once.
"""

import json
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.common.gc_tuning import CONSOLE_MIN_OBJECTS_TO_FREEZE, freeze_allocations
from ktui.adapters.recordings.json_codec import Plain
from ktui.adapters.recordings.payload import Blobs, blob_appender

type Pieces = list[Any]


class _EncodedItem(NamedTuple):
    """An item of the previous list, with its index and encoded form."""

    place: int
    item: object
    blob: bytes


class ListWriter[T]:
    """An encoder that writes each version of a list as a delta from the previous version."""

    def __init__(self, key: Callable[[T], str], write: Callable[[T], Plain]) -> None:
        self._key = key
        self._write = write
        self._entries: list[_EncodedItem] = []
        self._by_key: dict[str, _EncodedItem] = {}

    def encode_delta(self, items: Iterable[T], blobs: Blobs) -> Pieces | None:
        """Encode `items` as a delta from the previous list, or return None if nothing has changed.

        New and changed items are appended to `blobs`.
        """
        pieces: Pieces = []
        entries = list[_EncodedItem]()
        by_key = dict[str, _EncodedItem]()
        append_blob = blob_appender(blobs)
        for index, item in enumerate(items):
            key = self._key(item)
            old = self._by_key.get(key)
            if old is not None and (old.item is item or old.item == item):
                blob = old.blob
                _append_reference(pieces, old.place)
            else:
                blob = json.dumps(self._write(item), separators=(",", ":")).encode()
                pieces.append(append_blob(blob))
            by_key[key] = entry = _EncodedItem(index, item, blob)
            entries.append(entry)
        is_same = pieces == ([[0, len(self._entries)]] if self._entries else [])
        self._entries = entries
        self._by_key = by_key
        return None if is_same else pieces

    def encode_full(self, blobs: Blobs) -> Pieces:
        """Encode the latest list in full, for a reader that starts at this point."""
        append_blob = blob_appender(blobs)
        return [append_blob(entry.blob) for entry in self._entries]


def _append_reference(pieces: Pieces, index: int) -> None:
    """Append a reference to the previous list's item at `index`, extending the last range if it is adjacent."""
    last = pieces[-1] if pieces else None
    if isinstance(last, list) and last[0] + last[1] == index:
        last[1] += 1
    else:
        pieces.append([index, 1])


class ListReader[T]:
    """A decoder that rebuilds a list from deltas and decodes its items lazily."""

    def __init__(self, read: Callable[[Plain], T]) -> None:
        self._read = read
        self._slots: list[bytes | T | None] = []
        """Each item as undecoded bytes, as a decoded value, or as None if it cannot be decoded."""
        self._items: tuple[T, ...] | None = ()

    def apply_delta(self, pieces: Pieces, blobs: Sequence[bytes]) -> None:
        """Apply a delta from `ListWriter`. Raises TypeError, ValueError or IndexError if it is malformed."""
        slots: list[bytes | T | None] = []
        for piece in pieces:
            if isinstance(piece, int):
                slots.append(blobs[piece])
                continue
            start, count = piece
            slots += self._slots[start : start + count]
            if len(slots) > len(self._slots) + len(pieces):
                raise ValueError("a list delta refers to more items than the previous list has")
        self._slots = slots
        self._items = None

    def items(self) -> tuple[T, ...]:
        """Return the decodable items. The same tuple is returned until the next delta."""
        if self._items is None:
            with freeze_allocations(least=CONSOLE_MIN_OBJECTS_TO_FREEZE):
                self._slots = [
                    self._try_decode(slot) if isinstance(slot, bytes) else slot for slot in self._slots
                ]
            self._items = tuple(slot for slot in self._slots if not isinstance(slot, bytes | None))
        return self._items

    @property
    def is_complete(self) -> bool:
        """Return whether every item could be decoded. A newer ktui may write problem types that this version
        does not know.
        """
        return len(self.items()) == len(self._slots)

    def _try_decode(self, blob: bytes) -> T | None:
        """Decode one item, or return None if that fails."""
        try:
            return self._read(json.loads(blob))
        except ProtocolError, TypeError, ValueError, LookupError, AttributeError, RecursionError:
            return None
