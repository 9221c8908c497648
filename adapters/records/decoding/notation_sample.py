"""Chooses one notation for all of a topic's undecoded keys. Judged alone, a number is printable now and then."""

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.records.decoding.binary_keys import (
    SCALAR_SIZES,
    has_certain_word,
    is_mostly_printable,
    is_undecoded,
    read_in_notation,
)
from ktui.adapters.records.decoding.formats import is_text
from ktui.adapters.records.decoding.windows import split_window
from ktui.frozen import frozen

_MIN_KEYS: Final = 6
_MAX_KEYS: Final = 64
_MIN_PRINTABLE_SHARE: Final = 0.25
"""Chance makes a few percent of keys printable. Text beside a random number can look binary in half of them."""
_SCALAR_FORMS: Final = frozenset((TextForm.INT32, TextForm.INT64, TextForm.FLOAT64, TextForm.UUID))


@frozen
class NotationSample:
    """Different binary keys of one topic that are not numbers or UUIDs, and how many of them hold text."""

    keys: frozenset[int] = frozenset()
    """Their hashes."""
    printable: int = 0

    @property
    def is_decided(self) -> bool:
        return len(self.keys) >= _MIN_KEYS

    def with_key(self, key: bytes) -> NotationSample:
        """Return the sample with this key, or the same object if the key adds nothing."""
        if len(self.keys) >= _MAX_KEYS or is_text(key) or hash(key) in self.keys:
            return self
        is_printable = is_mostly_printable(key)
        if len(key) in SCALAR_SIZES and not is_printable:
            return self
        return NotationSample(self.keys | {hash(key)}, self.printable + is_printable)

    def apply(self, reading: DecodedText, key: bytes, is_hash: Callable[[bytes], bool]) -> DecodedText:
        """Return a detected key in the topic's notation. A key that was decoded stays as it is."""
        inner = reading.inner or reading
        has_text = self.printable >= _MIN_PRINTABLE_SHARE * len(self.keys)
        if not (is_undecoded(inner) or (has_text and inner.form in _SCALAR_FORMS and not inner.is_by_schema)):
            return reading
        window = split_window(key, is_stated=True) if reading.inner else None
        own = window.key if window else key
        if inner.form in _SCALAR_FORMS:
            if not is_mostly_printable(own, is_among_text=True):
                return reading
            is_escaped = True
        elif has_text:
            is_escaped = inner.is_escaped or not is_hash(own)
        else:
            is_escaped = inner.is_escaped and has_certain_word(own)
        if is_escaped == inner.is_escaped:
            return reading
        chosen = read_in_notation(own, is_escaped=is_escaped)
        return replace(window.around(chosen) if window else chosen, note=reading.note)


NO_NOTATION: Final = NotationSample()
