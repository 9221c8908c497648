"""Explains a key search without matches by showing a stored key."""

from __future__ import annotations

from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MASK
from ktui.adapters.parsing.json_fields import FieldPath
from ktui.adapters.records._key_values import has_type_of, key_value
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.matching._key_test import KeyTest
from ktui.adapters.records.matching.fields import format_path
from ktui.adapters.records.record import Record, TimestampType

EXAMPLE: Final = "A stored key looks like this: "
"""The start of the hint after a certain miss, which is not a warning."""
_MAX_LENGTH: Final = 200
_PLACEHOLDER_FILTERS: Final = {b"<null>": "key=null", b"<empty>": 'key=""'}


def describe_example(test: KeyTest, topic: str, decoder: Decoder) -> str:
    """Return a hint with the first key that was tested, as it is displayed."""
    assert test.example is not None
    headers = tuple(test.example.headers)
    reading = decoder.read_part(
        Record(topic, 0, 0, -1, TimestampType.NONE, test.example.key, None, headers), RecordPart.KEY
    )
    # A dead-letter record names its source topic in a header, and has that topic's masks too.
    is_hidden = any(
        decoder.is_masked(value.decode(errors="replace"), RecordPart.KEY) for _, value in headers if value
    )
    text = MASK if is_hidden else reading.text[:_MAX_LENGTH] + "…" * (len(reading.text) > _MAX_LENGTH)
    if test.typed is not None and (wanted := _PLACEHOLDER_FILTERS.get(test.typed.typed)):
        return (
            f"{test.typed.typed.decode()} is only a placeholder. To find such keys, use the filter {wanted}."
        )
    if not test.is_impossible:
        return EXAMPLE + text
    advice, stored = "", key_value(reading)
    if test.typed is not None and isinstance(stored, dict) and not is_hidden:
        name = next((name for name, value in stored.items() if has_type_of(test.typed._value, value)), None)
        if name is not None:
            advice = (
                f" To select by one field, use a filter such as key{format_path(FieldPath((name,)))}=VALUE."
            )
    if test._size is not None and not (is_hidden or reading.is_masked):
        advice = f" Yours has {test._size} bytes, and the following one has {len(test.example.key or b'')}."
    return f"No stored key has this type.{advice} {EXAMPLE}{text}"
