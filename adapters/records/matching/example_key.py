"""Explains the result of a key search by showing stored keys."""

from collections.abc import Callable
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.masking import MASK
from ktui.adapters.common.parsing.json_fields import FieldPath
from ktui.adapters.records.decoding.binary_keys import is_undecoded, read_binary
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.stray_bytes import is_binary_key
from ktui.adapters.records.filters.conditions import KeyContains, KeyMatches, KeyStarts, PartialRecord
from ktui.adapters.records.filters.key_words import quote
from ktui.adapters.records.key_values import has_type_of, key_value, selects
from ktui.adapters.records.matching.fields import format_path
from ktui.adapters.records.matching.key_test import KeyTest
from ktui.adapters.records.matching.matched_keys import MAX_COUNTED
from ktui.adapters.records.record import Record, TimestampType

EXAMPLE: Final = "A stored key looks like this: "
"""The start of the hint after a certain miss, which is not a warning."""
_MAX_LENGTH: Final = 200
_PLACEHOLDER_FILTERS: Final = {b"<null>": "key=null", b"<empty>": 'key=""'}


def describe_example(test: KeyTest, topic: str, decoder: Decoder) -> str:
    """Return a hint with the first key that was tested, as it is displayed."""
    assert test.example is not None
    reading = _read(test.example, topic, decoder)
    text = _shorten(reading.text)
    if test.typed is not None and (wanted := _PLACEHOLDER_FILTERS.get(test.typed.typed)):
        return (
            f"{test.typed.typed.decode()} is only a placeholder. To find such keys, use the filter {wanted}."
        )
    is_hex = is_undecoded(reading) and text.startswith("0x")
    is_requested = test.uses_notation or (test.hex is not None and test.hex.is_requested)
    if is_hex and isinstance(test.condition, KeyContains | KeyStarts | KeyMatches) and not is_requested:
        return f"To search the hexadecimal digits of keys, put 0x before them. {EXAMPLE}{text}"
    if not test.is_uncompared:
        return EXAMPLE + text
    advice = _field_advice(test, reading, has_type_of)
    if test.size is not None and not reading.is_masked:
        advice = f" Yours has {test.size} bytes, and the following one has {len(test.example.key or b'')}."
    return f"No stored key has this type.{advice} {EXAMPLE}{text}"


def describe_digits(test: KeyTest, topic: str, decoder: Decoder) -> str:
    """Return a hint with the key that displays the typed digits, and the filter that finds it."""
    assert test.with_digits is not None
    assert test.hex is not None
    text = _shorten(_read(test.with_digits, topic, decoder).text)
    return (
        f"Nothing matches, but the key {text} has these digits. To find it, use the filter {test.hex.search}"
    )


def describe_suspect(test: KeyTest, topic: str, decoder: Decoder) -> str:
    """Return a hint with the key that is similar to the typed one, or contains it."""
    assert test.suspect is not None
    assert test.similar is not None
    reading = _read(test.suspect, topic, decoder)
    key = test.suspect.key or b""
    is_text = not reading.is_masked and (reading.is_json or not is_binary_key(key))
    if is_text and (similar := test.similar.find(key, reading)):
        shown = _escape(quote(similar))
        return f"No key equals {_typed_text(test)}, but {shown} is similar. To find it, use the filter key={shown}"
    advice = _field_advice(test, reading, selects) or " To find it, paste the whole key."
    return f"No key equals {_typed_text(test)}, but {_shorten(reading.text)} contains it.{advice}"


def describe_matches(test: KeyTest, topic: str, decoder: Decoder) -> str:
    """Return a hint that the typed key selects several stored keys."""
    count = test.matched.count
    examples = test.matched.examples
    readings = [_read(each, topic, decoder) for each in examples]
    texts = [reading.text for reading in readings]
    if texts[0] == texts[1] and all(reading.shows_bytes for reading in readings):
        keys = (each.key or b"" for each in examples)
        texts = [
            read_binary(key).text if is_binary_key(key) else key.decode(errors="replace") for key in keys
        ]
    amount = f"{'at least ' * (count == MAX_COUNTED)}{count:,} different stored keys"
    listed = " and ".join(map(_shorten, texts))
    return f"{_typed_text(test)} matches {amount}{', such as' if count > 2 else ':'} {listed}"


def _read(stored: PartialRecord, topic: str, decoder: Decoder) -> DecodedText:
    """Return a key as it is displayed."""
    headers = tuple(stored.headers)
    # A dead-letter record names its source topic in a header, and has that topic's masks too.
    if any(
        decoder.is_masked(value.decode(errors="replace"), RecordPart.KEY) for _, value in headers if value
    ):
        return DecodedText(MASK, TextForm.TEXT, is_masked=True, shows_bytes=False)
    return decoder.read_part(
        Record(
            topic=topic,
            partition=0,
            offset=0,
            timestamp=-1,
            timestamp_type=TimestampType.NONE,
            key=stored.key,
            value=None,
            headers=headers,
        ),
        RecordPart.KEY,
    )


def _field_advice(test: KeyTest, reading: DecodedText, fits: Callable[[object, object], bool]) -> str:
    """Suggest the first field that fits the typed value, as a sentence with a leading space."""
    if test.typed is not None and isinstance(stored := key_value(reading), dict):
        for name, value in stored.items():
            if fits(test.typed.value, value):
                return f" To select by one field, use a filter such as key{format_path(FieldPath((name,)))}=VALUE."
    return ""


def _typed_text(test: KeyTest) -> str:
    assert test.typed is not None
    return _shorten(test.typed.typed.decode(errors="replace"))


def _shorten(text: str) -> str:
    """Return the start of a key on one line, in a form that can be pasted."""
    start = _escape(text[:_MAX_LENGTH]) + "…" * (len(text) > _MAX_LENGTH)
    return start if start == start.strip() else f'"{start}"'


def _escape(text: str) -> str:
    """Return text with escapes in place of the characters that cannot be seen, other than spaces."""
    return "".join(each if each.isprintable() else _escape_character(ord(each)) for each in text)


def _escape_character(code: int) -> str:
    if code < 0x80:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code <= 0xFFFF else f"\\U{code:08x}"
