"""Prints keys that cannot be decoded: as escaped text if they are mostly printable, and otherwise in hexadecimal."""

import re
from dataclasses import replace
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.schema_ids import PREFIX, has_schema_prefix
from ktui.adapters.records.decoding.windows import split_window

_LETTER: Final = r"[-.:/@0-9A-Za-z_\u00c0-\u00ff]"
"""A character of a typical identifier. Only a quarter of all random bytes are one."""
_WORD: Final = re.compile(f"{_LETTER}+")
_TERMINATED: Final = re.compile(rf"{_LETTER}+\0|{_LETTER}{{6,}}\0+")
_MIN_WORD: Final = 4
_MIN_TAGGED_WORD: Final = 3
"""A Protobuf tag and a fitting length are evidence too, so a shorter word is enough after them."""
_CERTAIN_WORD: Final = 10
"""The length of a word that practically never occurs in random bytes."""
_MAX_SEPARATORS: Final = 4
SCALAR_SIZES: Final = (4, 8, 16)
_EXAMINED_BYTES: Final = 256
_NEEDS_CARE: Final = re.compile(r"[^ -\[\]-~]|\A | \Z")
_ESCAPE: Final = re.compile(rb"\\x([0-9a-f]{2})")


def is_mostly_printable(key: bytes, *, is_among_text: bool = False) -> bool:
    """Return whether a binary key holds text.

    A key that could be a number or a UUID needs stronger evidence, unless the topic's other keys hold text.
    """
    if len(key) in (4, 8) and not key[0]:
        return False
    is_framed = key.startswith(b"\0\0") and has_schema_prefix(key)
    could_be_scalar = len(key) in SCALAR_SIZES and not (is_framed or is_among_text)
    payload = key[PREFIX * is_framed : _EXAMINED_BYTES]
    text = payload.decode("utf-8", "replace")
    words = list(map(len, _WORD.findall(text)))
    longest = max(words, default=0)
    if longest >= _CERTAIN_WORD or _TERMINATED.fullmatch(text) or _starts_with_string(payload):
        return True
    if could_be_scalar:
        return is_joined_text(key)
    if "\ufffd" not in text:  # Random bytes are rarely valid UTF-8.
        return longest >= _MIN_WORD or 2 * sum(map(str.isprintable, text)) > max(len(text), 2)
    return longest >= _MIN_WORD and 3 * sum(words) >= 2 * len(text)


def is_joined_text(data: bytes) -> bool:
    """Return whether data that has the size of a UUID is text with a few separators. No standard UUID is."""
    if len(data) != 16 or "\ufffd" in (text := data.decode("utf-8", "replace")):
        return False
    return sum(map(len, _WORD.findall(text))) + text.count(" ") >= len(text) - _MAX_SEPARATORS


def has_certain_word(key: bytes) -> bool:
    """Return whether a key has a word that is too long to be there by chance."""
    words = _WORD.findall(key[:_EXAMINED_BYTES].decode("utf-8", "replace"))
    return any(len(word) >= _CERTAIN_WORD for word in words)


def _starts_with_string(data: bytes) -> bool:
    """Return whether data starts with a word and its length, as the first field of Protobuf or Avro does."""
    if len(data) < _MIN_WORD:
        return False
    if data[0] == 0x0A and data[1] >= min(_MIN_TAGGED_WORD, len(data) - 2) and _is_word(data[2:], data[1]):
        return True
    return data[0] % 2 == 0 and data[0] >= max(2 * _MIN_WORD, len(data)) and _is_word(data[1:], data[0] // 2)


def _is_word(data: bytes, size: int) -> bool:
    return size <= len(data) and _WORD.fullmatch(data[:size].decode("utf-8", "replace")) is not None


def read_binary(key: bytes) -> DecodedText:
    """Return an undecoded key as it is displayed. Both notations have the form `HEX`, because neither is a value."""
    return read_in_notation(key, is_escaped=is_mostly_printable(key))


def read_in_notation(key: bytes, *, is_escaped: bool) -> DecodedText:
    """Return an undecoded key as escaped text, or else in hexadecimal."""
    if not is_escaped:
        return _read_hex(key)
    text = _NEEDS_CARE.sub(_escape, key.decode("utf-8", "surrogateescape"))
    return DecodedText(text, TextForm.HEX, is_escaped=True)


def _read_hex(key: bytes) -> DecodedText:
    return DecodedText(f"0x{key.hex()}", TextForm.HEX)


def _escape(found: re.Match[str]) -> str:
    if found[0].isascii():
        return f"\\x{ord(found[0]):02x}"
    if found[0].isprintable():
        return found[0]
    return "".join(f"\\x{byte:02x}" for byte in found[0].encode("utf-8", "surrogateescape"))


def unescape(printed: bytes) -> bytes:
    """Return the bytes of a key that was printed as escaped text."""
    return _ESCAPE.sub(lambda found: bytes.fromhex(found[1].decode()), printed)


def is_undecoded(reading: DecodedText) -> bool:
    """Return whether a key, or the key in a window, is displayed as bytes although the user did not ask for that."""
    inner = reading.inner or reading
    return inner.form is TextForm.HEX and (inner.is_escaped or inner.text.startswith("0x"))


def in_hex(reading: DecodedText, key: bytes) -> DecodedText:
    """Return an escaped key in hexadecimal, as exports have it, and any other reading unchanged."""
    if not (reading.inner or reading).is_escaped or not reading.shows_bytes:
        return reading
    window = split_window(key, is_stated=True) if reading.inner else None
    return replace(window.around(_read_hex(window.key)) if window else _read_hex(key), note=reading.note)
