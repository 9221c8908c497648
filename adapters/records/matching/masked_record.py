"""A stand-in for a record, which gives a filter the masked text in place of the stored bytes."""

from collections.abc import Callable

from ktui.adapters.common.decoded_text import DecodedText, RecordPart
from ktui.adapters.records.filters.conditions import RecordContents
from ktui.adapters.records.record import Headers


class MaskedRecord:
    """A record whose parts are decoded and masked on first use, which may raise `EvaluationPendingError`."""

    __slots__ = ("_mask", "_readings", "_stored", "headers", "timestamp")

    def __init__(
        self,
        stored: RecordContents,
        headers: Headers,
        mask: Callable[[RecordContents, RecordPart], DecodedText | None],
    ) -> None:
        self._stored = stored
        self._mask = mask
        self._readings: dict[RecordPart, DecodedText | None] = {}
        self.headers = headers
        self.timestamp = stored.timestamp

    def reading(self, part: RecordPart) -> DecodedText | None:
        """Return the masked text of the key or value, or None if its stored bytes may be shown."""
        if part not in self._readings:
            self._readings[part] = self._mask(self._stored, part)
        return self._readings[part]

    @property
    def key(self) -> bytes | None:
        return _encode(reading) if (reading := self.reading(RecordPart.KEY)) else self._stored.key

    @property
    def value(self) -> bytes | None:
        return _encode(reading) if (reading := self.reading(RecordPart.VALUE)) else self._stored.value


def _encode(reading: DecodedText) -> bytes:
    return reading.text.encode("utf-8", "backslashreplace")
