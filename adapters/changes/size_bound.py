"""Bounds the size of a partition by its offsets, for a principal or a broker that cannot report the size."""

from typing import Final

from ktui.adapters.client.types import OffsetRange

MAX_MESSAGE_BYTES: Final = "max.message.bytes"
_DEFAULT_MAX_BYTES: Final = 1_048_588


def size_bound(offsets: OffsetRange, max_message_bytes: str | None) -> int | None:
    """Return the most that a partition's records can take, or None if the topic's limit is unknown.

    A batch has at least one offset. A limit below Kafka's default may be newer than the records.
    """
    count = offsets.end - offsets.first
    if max_message_bytes is None or not max_message_bytes.isdecimal():
        return None if count else 0
    return count * max(int(max_message_bytes), _DEFAULT_MAX_BYTES)
