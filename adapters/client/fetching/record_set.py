"""The verified result of a fetch from one partition."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.requests.fetch_wire import FetchedPartition
from ktui.adapters.common.errors import ProtocolError

OUTCOME_UNKNOWN: Final = "the marker of an earlier aborted transaction may be lost"


class Damage(NamedTuple):
    """Offsets that cannot be read from one replica. They end where the next verified batch begins."""

    partition: int
    offsets: range
    broker: int
    cause: str

    @property
    def reason(self) -> str:
        return f"corrupt on broker {self.broker}: {self.cause}"

    def __str__(self) -> str:
        first = self.offsets[0]
        last = self.offsets[-1]
        subject = f"offset {first} is" if first == last else f"offsets {first} to {last} are"
        return f"partition {self.partition}: {subject} corrupt on broker {self.broker} ({self.cause})"


class RecordSet(NamedTuple):
    """One partition's share of a Fetch response. Its batches stay compressed until the caller decodes them.

    Each offset from `offset` up to `next_offset` is in a batch, is in `damage`, or was removed by compaction.
    """

    offset: int
    """The offset that was requested. The first batch may begin before it."""
    data: bytes
    """The whole response, which `batches` point into."""
    batches: Sequence[RecordBatch]
    """The verified batches."""
    visible: Sequence[RecordBatch]
    """`batches` without transaction markers and, when reading committed records, without aborted transactions."""
    header: FetchedPartition
    readable_end: int
    """The last stable offset when reading committed records, and otherwise the high watermark. -1 is unknown."""
    is_gap: bool = False
    """Whether compaction has removed every batch from `offset` to `readable_end`."""
    damage: Sequence[Damage] = ()
    probed_bytes: int = 0
    """The size of the further fetches that were needed to explain missing offsets."""

    @property
    def next_offset(self) -> int:
        """The offset for the next fetch."""
        if self.is_gap:
            return self.readable_end
        after = self.batches[-1].last_offset + 1 if self.batches else self.offset
        return max(after, self.damage[-1].offsets.stop) if self.damage else after

    @property
    def is_held_back(self) -> bool:
        """Whether there are more records, but an open transaction blocks them."""
        return self.readable_end <= self.next_offset < self.header.high_watermark

    def covered(self, stop: int | None) -> range:
        """Return the offsets below `stop` that this record set accounts for."""
        return range(self.offset, self.next_offset if stop is None else min(stop, self.next_offset))

    def damage_before(self, stop: int | None) -> list[Damage]:
        """Return the damage from the requested offset up to `stop`."""
        clipped = (one._replace(offsets=overlap(one.offsets, self.covered(stop))) for one in self.damage)
        return [one for one in clipped if one.offsets]

    def require_intact(self, stop: int | None = None) -> None:
        """Raise ProtocolError if an offset below `stop` is damaged."""
        if damage := self.damage_before(stop):
            raise ProtocolError(str(damage[0]))


def overlap(first: range, second: range) -> range:
    return range(max(first.start, second.start), min(first.stop, second.stop))


def offsets_of(batch: RecordBatch) -> range:
    return range(batch.base_offset, batch.last_offset + 1)
