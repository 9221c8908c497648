"""Detects timestamps that were typed where an offset is expected. As offsets, they would lie past every record."""

import re
from collections.abc import Iterable
from typing import Final

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.request_errors import kafka_error

_EPOCH_DIGITS: Final = (10, 13, 16, 19)
"""The number of digits of an epoch time in seconds, milliseconds, microseconds and nanoseconds."""
_FIRST_S = 1_000_000_000
_LAST_S = 4_102_444_800
"""The years 2001 to 2099."""
_COMPACT_DATE: Final = re.compile(r"20\d\d(?:0[1-9]|1[0-2])(?:0[1-9]|[12]\d|3[01])(?:\d{4}|\d{6})?")


def looks_like_timestamp(offset: int) -> bool:
    """Return whether the number resembles a time, such as `1797937200000`, `20261218` or `20261218130000`."""
    text = str(offset)
    is_epoch = len(text) in _EPOCH_DIGITS and _FIRST_S <= int(text[:10]) <= _LAST_S
    return is_epoch or _COMPACT_DATE.fullmatch(text) is not None


def reject_timestamp_offset(offset: int, ends: Iterable[int], not_done: str, option: str) -> None:
    """Raise RequestError if the offset is past the end of every partition and looks like a timestamp.

    The message suggests `option`, which accepts times.
    """
    if looks_like_timestamp(offset) and all(offset > end for end in ends):
        text = f"{not_done}: offset {offset} is beyond the end of every partition. If it is a timestamp, use {option}."
        raise kafka_error(ErrorCode.OFFSET_OUT_OF_RANGE, text)
