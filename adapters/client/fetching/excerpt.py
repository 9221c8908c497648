"""The stretch of a partition's log that one fetch returned."""

from bisect import bisect_left
from collections.abc import Collection
from typing import Final, NamedTuple

from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.batches.verified import DamagedRange, DamageKind, ranges_between, read_batches
from ktui.adapters.client.requests.fetch_wire import FetchedPartition

_FINGERPRINT_BYTES: Final = 21
"""A batch's offset, length, leader epoch, magic and checksum."""
_LIMIT_UNIT: Final = 1 << 10


class Excerpt(NamedTuple):
    """One partition of a Fetch response, with the fields of `VerifiedBatches`. It is empty after an error."""

    offset: int
    """The offset that was fetched."""
    data: bytes
    header: FetchedPartition
    batches: list[RecordBatch]
    damage: list[DamagedRange]
    rest: int
    rest_offset: int | None

    @staticmethod
    def read(offset: int, data: bytes, header: FetchedPartition, *, is_whole: bool = False) -> Excerpt:
        log_end = header.high_watermark if header.high_watermark >= offset else None
        found = read_batches(
            data, header.start, header.end, offset=offset, log_end=log_end, is_whole=is_whole
        )
        return Excerpt(offset, data, header, found.batches, found.damage, found.rest, found.rest_offset)

    @property
    def size(self) -> int:
        return self.header.end - self.header.start

    @property
    def ends_segment(self) -> bool:
        """Whether the bytes stop after a whole batch, although the log continues.

        A size limit cuts through a batch, unless it is the first or the sizes add up to a round number.
        """
        return (
            len(self.batches) > 1
            and self.batches[-1].end == self.header.end
            and self.batches[-1].last_offset + 1 < self.readable_end(read_committed=True)
            and self.size % _LIMIT_UNIT != 0
        )

    def readable_end(self, read_committed: bool) -> int:
        header = self.header
        return header.last_stable if read_committed and header.last_stable >= 0 else header.high_watermark

    def first_from(self, offset: int) -> RecordBatch | None:
        """Return the first batch that reaches an offset."""
        index = bisect_left(self.batches, offset, key=lambda batch: batch.last_offset)
        return self.batches[index] if index < len(self.batches) else None

    def damage_at(self, offset: int) -> DamageKind | None:
        """Return the kind of damage that covers an offset, if any."""
        for damage in self.damage:
            if damage.first_offset <= offset and (damage.stop_offset is None or offset < damage.stop_offset):
                return damage.kind
        return None

    def fingerprint(self, position: int) -> bytes | None:
        """Return the bytes that identify the batch at a position in any response, or None if they are cut off."""
        end = position + _FINGERPRINT_BYTES
        return bytes(self.data[position:end]) if end <= self.header.end else None

    def find(self, fingerprint: bytes | None) -> RecordBatch | None:
        return next((batch for batch in self.batches if self.fingerprint(batch.start) == fingerprint), None)

    @property
    def before_last(self) -> int:
        """The offset at which the last batch would begin in a log without holes."""
        return self.batches[-2].last_offset + 1 if len(self.batches) > 1 else self.offset

    def without(self, fingerprints: Collection[bytes | None]) -> Excerpt:
        """Return the excerpt with these batches marked as out of order."""
        if not fingerprints:
            return self
        batches = [batch for batch in self.batches if self.fingerprint(batch.start) not in fingerprints]
        kinds = {damage.start: damage.kind for damage in self.damage}
        damage = ranges_between(batches, self.header.start, self.rest, self.offset, kinds)
        return self._replace(batches=batches, damage=list(damage))
