"""Fast decoding for repeated ListOffsets requests: compare everything but the offsets at once, then read those.

The comparison is exact. A response that differs in anything else is decoded in full, and may become the next
template.
"""

import struct
from collections.abc import Sequence

from ktui.adapters.client.requests.offsets.table import DecodedOffsets, EndOffsets, OffsetRows, decode
from ktui.adapters.client.requests.offsets.wire import offsets_format
from ktui.adapters.common.steps import Steps, StepTimer

_THROTTLE_BYTES = 4
_OFFSET_BYTES = 8
_BEFORE_OFFSET = 14
"""The size of the index, error code and timestamp that precede an entry's offset."""


class ResponseTemplate:
    """The byte pattern of a ListOffsets response, used to extract only the offsets from responses that match it."""

    __slots__ = ("_expected", "_mask", "_offsets", "rows")

    def __init__(self, rows: OffsetRows, expected: int, mask: int, offsets: struct.Struct) -> None:
        self.rows = rows
        self._expected = expected
        self._mask = mask
        self._offsets = offsets

    @staticmethod
    def from_response(version: int, data: bytes, decoded: DecodedOffsets) -> Steps[ResponseTemplate]:
        """Incrementally build a template from a response whose entries all have the same width."""
        form = offsets_format(version)
        pace = StepTimer()
        after = form.width - _BEFORE_OFFSET - _OFFSET_BYTES
        entry_mask = b"\xff" * _BEFORE_OFFSET + bytes(_OFFSET_BYTES) + b"\xff" * after
        entry_format = f"{_BEFORE_OFFSET}xq{after}x" if after else f"{_BEFORE_OFFSET}xq"
        mask_bytes = bytearray(b"\xff" * len(data))
        fields = [">"]
        at = 0
        for (_, first, end), start in zip(decoded.answer.rows.topics, decoded.starts, strict=True):
            size = (end - first) * form.width
            mask_bytes[start : start + size] = entry_mask * (end - first)
            fields += (f"{start - at}x", entry_format * (end - first))
            at = start + size
            if pace.is_over():
                yield
                pace.restart()
        if form.has_throttle:
            mask_bytes[:_THROTTLE_BYTES] = bytes(_THROTTLE_BYTES)
        yield
        offsets = struct.Struct("".join((*fields, f"{len(data) - at}x")))
        yield
        mask = int.from_bytes(mask_bytes, "little")
        return ResponseTemplate(decoded.answer.rows, int.from_bytes(data, "little") & mask, mask, offsets)

    def offsets(self, data: bytes) -> Sequence[int] | None:
        """Return the offset of each row, or None if the response differs from the template in more than its offsets."""
        if len(data) != self._offsets.size:
            return None
        if int.from_bytes(data, "little") & self._mask != self._expected:
            return None
        return self._offsets.unpack(data)


class RepeatedResponses:
    """A decoder for the responses to one repeated ListOffsets request.

    It builds a template once two consecutive responses differ only in their offsets.
    """

    __slots__ = ("_before", "_template", "_version")

    def __init__(self, version: int) -> None:
        self._version = version
        self._template: ResponseTemplate | None = None
        self._before: OffsetRows | None = None

    def decode(self, data: bytes) -> Steps[EndOffsets]:
        """Incrementally decode a response, using the template if it matches. Raises ProtocolError.

        Responses that differ only in their offsets share the same `rows` object.
        """
        if self._template is not None:
            offsets = self._template.offsets(data)
            if offsets is not None:
                return EndOffsets(self._template.rows, offsets, _throttle_ms(self._version, data))
            self._template = None
        decoded = yield from decode(self._version, data)
        response = decoded.answer
        before = self._before
        self._before = response.rows
        if before is not None and _rows_equal(before, response.rows):
            yield
            if not decoded.has_tags:
                self._template = yield from ResponseTemplate.from_response(self._version, data, decoded)
            self._before = response.rows
        return response


def _rows_equal(first: OffsetRows, second: OffsetRows) -> bool:
    """Return whether two responses have the same topics, partitions, errors and leader epochs."""
    return (
        first.topics == second.topics
        and first.indexes == second.indexes
        and first.errors == second.errors
        and first.epochs == second.epochs
    )


def _throttle_ms(version: int, data: bytes) -> int:
    """Return the response's throttle time, or 0 if the version has none."""
    value: int = struct.unpack_from(">i", data)[0] if offsets_format(version).has_throttle else 0
    return value
