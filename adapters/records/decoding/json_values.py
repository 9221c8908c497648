"""Converts a decoded key to the text that a user would type."""

import json

from ktui.adapters.common.decoded_text import DecodedText


def key_text(reading: DecodedText) -> str:
    """Return a decoded key as a user would type it: a string without its quotes, and anything else as JSON.

    >>> from ktui.adapters.common.decoded_text import TextForm
    >>> key_text(DecodedText('"c42"', TextForm.AVRO)), key_text(DecodedText('{"id":7}', TextForm.AVRO))
    ('c42', '{"id":7}')
    """
    if not reading.text.startswith('"'):
        return reading.text
    text: str = json.loads(reading.text)
    return text
