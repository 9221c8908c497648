"""The masks for the visitors of `ktui serve`. See `records/visitors.py`."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.decoded_text import DecodedText, RecordPart, TextForm
from ktui.adapters.common.masking import MASK
from ktui.adapters.dlq.masks import DeadLetterMasks

HIDDEN: Final = DecodedText(MASK, TextForm.TEXT, is_masked=True, shows_bytes=False)


class VisitorMasks(DeadLetterMasks):
    """Masks that say nothing about data that is hidden whole. Even a schema ID in an error is four of its bytes."""

    is_for_visitor = True

    def apply(
        self,
        reading: DecodedText,
        topic: str,
        part: RecordPart,
        headers: Sequence[tuple[str, bytes | None]] = (),
    ) -> DecodedText:
        masked = super().apply(reading, topic, part, headers)
        return HIDDEN if masked.is_masked and masked.text == MASK else masked
