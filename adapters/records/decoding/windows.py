"""Separates a Kafka Streams windowed key into the key and its window."""

import struct
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple

from ktui.adapters.common.decoded_text import DecodedText, TextForm

_PLAUSIBLE_MS: Final = range(10**12, 4 * 10**12)
"""The years 2001 to 2096."""
_POSSIBLE_MS: Final = range(10**14)
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)


class Window(NamedTuple):
    """A serialized key, with the start of its time window, or the start and end of its session."""

    key: bytes
    bounds_ms: tuple[int, ...]

    def around(self, inner: DecodedText) -> DecodedText:
        """Return the decoded key as `key@start` or `key@start/end`."""
        times = (
            (_EPOCH + timedelta(milliseconds=ms)).isoformat(timespec="milliseconds") for ms in self.bounds_ms
        )
        window = "/".join(time.removesuffix("+00:00").removesuffix(".000") + "Z" for time in times)
        return DecodedText(
            f"{inner.text}@{window}", TextForm.WINDOWED, inner.note, schema=inner.schema, inner=inner
        )


def split_window(data: bytes, *, is_stated: bool = False) -> Window | None:
    """Return the parts of a windowed key, or None. Unless the format `is_stated`, the times must be plausible."""
    if 0 not in data[-12:]:
        return None
    if len(data) > 16:
        end, start = struct.unpack(">qq", data[-16:])
        if start in _PLAUSIBLE_MS and end in _PLAUSIBLE_MS and start <= end:
            return Window(data[:-16], (start, end))
    # The changelog of a window store appends a sequence number of four bytes.
    window = _time_window(data, _PLAUSIBLE_MS) or _time_window(data[:-4], _PLAUSIBLE_MS)
    if window and not is_stated and window.key in (b"\0", b"\0\0"):
        return None  # These zeros start a schema ID, whose other bytes resemble a time.
    return window or (_time_window(data, _POSSIBLE_MS) if is_stated else None)


def _time_window(data: bytes, times: range) -> Window | None:
    start = int.from_bytes(data[-8:])
    return Window(data[:-8], (start,)) if len(data) > 8 and start in times else None
