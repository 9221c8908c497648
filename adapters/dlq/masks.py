"""Masking for dead letters. A dead letter holds a record from another topic, so that topic's masks also apply."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MASK, MaskRule, Masks
from ktui.adapters.dlq.conventions import CONVENTIONS
from ktui.adapters.records.record import Headers

_SOURCE_TOPIC_HEADERS: Final = frozenset(convention.origin[0] for convention in CONVENTIONS)
_RAW_DATA_HEADERS: Final = frozenset(
    ("deserialization-failure-data", "springDeserializerExceptionKey", "springDeserializerExceptionValue")
)
"""The headers in which Quarkus and Spring store the bytes that they could not deserialize."""
_KEY_HEADERS: Final = frozenset(("__debezium.oldkey", "__debezium.newkey"))
"""The headers in which Debezium stores a row's other key when its primary key changes."""


def origin_headers(headers: Headers) -> Headers:
    """Return the headers that `DeadLetterMasks` needs to find the masks of a record."""
    return tuple(header for header in headers if header[0] in _SOURCE_TOPIC_HEADERS)


class DeadLetterMasks(Masks):
    """Masks that also apply the source topic's rules to any record whose headers identify it as a dead letter."""

    source_headers = _SOURCE_TOPIC_HEADERS

    def rules_for(
        self, topic: str, part: RecordPart, headers: Sequence[tuple[str, bytes | None]] = ()
    ) -> tuple[MaskRule, ...]:
        """Return the mask rules for the record's own topic and for each source topic named in its headers."""
        rules = super().rules_for(topic, part)
        for name, value in headers if self.rules else ():
            if value and name in _SOURCE_TOPIC_HEADERS:
                rules += super().rules_for(value.decode(errors="replace"), part)
        return rules

    def mask_headers(self, topic: str, headers: Headers) -> Headers:
        """Return the headers for display, hiding those that contain a copy of a masked key or value."""
        if not any(self.rules_for(topic, part, headers) for part in RecordPart):
            return headers
        hidden = _RAW_DATA_HEADERS
        if self.rules_for(topic, RecordPart.KEY, headers):
            hidden |= _KEY_HEADERS
        return tuple((name, MASK.encode() if name in hidden else value) for name, value in headers)
