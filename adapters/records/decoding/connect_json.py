"""Unwraps the `{"schema": …, "payload": …}` envelope of Kafka Connect's JsonConverter, applying its logical types."""

import re
from dataclasses import replace
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.exact_json import dump_exact_json, parse_json_last_wins
from ktui.adapters.records.decoding.connect_types import convert, read_logical

ENVELOPE_START: Final = r'\s*\{\s*"(?:schema|payload)"'
_ENVELOPE_START: Final = re.compile(ENVELOPE_START)


def unwrap_envelope(reading: DecodedText) -> DecodedText:
    """Return the payload of an envelope with readable decimals and times. Return anything else unchanged."""
    if not _ENVELOPE_START.match(reading.text):
        return reading
    try:
        match parse_json_last_wins(reading.text):
            case {"schema": None | {"type": str()} as schema, "payload": payload, **rest} if not rest:
                text = dump_exact_json(convert(payload, schema, read_logical))
                return replace(reading, text=text, form=TextForm.CONNECT)
    except ValueError, RecursionError:
        pass
    return reading
