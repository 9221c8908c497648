"""The record batches of the metadata log, which `reader.py` produces. Records are left as bytes."""

from typing import Final

from ktui.frozen import frozen

MAX_BATCH_BYTES: Final = 64 << 20
"""The largest accepted batch. Kafka's controllers write none above 8 MiB."""


class CorruptLogBatchError(ValueError):
    """Raised for bytes that are not a valid batch.

    `position` is where the batch starts, and `next_position` is where the next batch may start.
    """

    def __init__(self, position: int, reason: str, next_position: int | None = None) -> None:
        super().__init__(reason)
        self.position = position
        self.next_position = next_position
        """The position of the next batch, or None if this batch's length is unreliable too."""


@frozen
class LogBatch:
    """A record batch of the metadata log, with a verified checksum."""

    base_offset: int
    last_offset: int
    epoch: int
    """The leader epoch in which the batch was appended, or the snapshot's epoch."""
    timestamp_ms: int
    """The time at which the leader appended the batch, or at which the snapshot was taken."""
    is_control: bool
    count: int
    records: bytes
    """The decompressed records."""
