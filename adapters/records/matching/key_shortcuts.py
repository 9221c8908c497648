"""Remembers how keys were decoded, so that a search can dismiss similar keys without the whole decoder."""

from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.schema_ids import PREFIX, has_schema_prefix
from ktui.adapters.records.decoding.binary_keys import SCALAR_SIZES, is_undecoded
from ktui.adapters.records.decoding.windows import split_window

_MAX_REMEMBERED: Final = 1_000


class KeyShortcuts:
    """The kinds of keys that were read so far. It applies only to detected formats, and keys without an ID header."""

    def __init__(self) -> None:
        self._undecoded: set[tuple[bytes, int]] = set()
        self._avro: dict[bytes, DecodedText] = {}

    def learn(self, key: bytes, reading: DecodedText) -> None:
        if reading.note or reading.inner or len(self._undecoded) + len(self._avro) >= _MAX_REMEMBERED:
            return
        if is_undecoded(reading) and len(key) not in SCALAR_SIZES and key[0] < 0x20:
            self._undecoded.add(_shape(key))
        elif reading.form is TextForm.AVRO and has_schema_prefix(key) and reading.underlying is None:
            self._avro[key[:PREFIX]] = reading

    def is_undecoded(self, key: bytes) -> bool:
        """Return whether a key has the start and size of one that could not be decoded."""
        return bool(self._undecoded) and _shape(key) in self._undecoded and split_window(key) is None

    def avro_text(self, key: bytes) -> bytes | None:
        """Return the type name and JSON of a key whose Avro schema was used before, or None for any other key."""
        known = self._avro.get(key[:PREFIX])
        if known is None or (reader := known.reader) is None or split_window(key):
            return None
        try:
            text = f"{reader.type_of(key[PREFIX:])} {reader.read(key[PREFIX:])}"
        except Exception:  # noqa: BLE001 - the decoder reads the key again, and reports why it fails
            return None
        return text.encode("utf-8", "backslashreplace")


def _shape(key: bytes) -> tuple[bytes, int]:
    return key[: 2 if key[0] else PREFIX], len(key)
