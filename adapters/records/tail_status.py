"""The state, counters and positions of a tail, from which its account is derived. Import them from `tail_snapshot`."""

from enum import StrEnum

from ktui.adapters.common.offset_account import OffsetAccount
from ktui.frozen import frozen


class TailState(StrEnum):
    """The current activity of a tail."""

    STARTING = "starting"
    """The tail is looking up partitions and offsets."""
    SAMPLING = "sampling"
    """The tail is reading a few records from every partition to detect the partitioner."""
    READING = "reading"
    """The tail has more records to read."""
    WAITING = "waiting"
    """The tail has caught up and is waiting for new records."""
    ENDED = "ended"


class StopReason(StrEnum):
    """The reason that a tail ended."""

    END = "end"
    """The tail reached the end offsets that it found at the start."""
    MAX = "max"
    """The requested number of records matched."""
    TIME = "time"
    """The tail has followed for as long as was requested."""
    INTERRUPT = "interrupt"
    """The tail was stopped by its user."""
    DELETED = "deleted"
    """The topic was deleted or recreated."""
    FAILED = "failed"
    """The tail cannot continue. `TailSnapshot.message` gives the reason."""


class Bottleneck(StrEnum):
    """The limit that keeps a tail from reading faster."""

    RATE_LIMIT = "rate limit"
    QUOTA = "quota"
    OUTPUT = "output"
    """The receiver does not take the records as fast as they are fetched."""


@frozen
class TailCounts:
    """Exact counters for a tail, where `matched == shown + dropped` and `matched <= seen` always hold.

    The first four counters apply to the current filter. When the filter changes, the retained records are
    scanned again and counted as seen, and the tail continues from its position. The other counters run from the
    start.
    """

    seen: int = 0
    """The number of records read, whether they were decoded or skipped by a search. Aborted records and records
    before the start position are not counted.
    """
    matched: int = 0
    shown: int = 0
    """The number of matched records that the snapshot holds or that were delivered to a consumer."""
    dropped: int = 0
    """The number of matched records evicted from the snapshot by the memory limit."""
    behind: int = 0
    """The number of offsets between the read positions and the ends of the partitions being read."""
    held_back: int = 0
    """The number of offsets blocked by an open transaction under read_committed isolation."""
    lost: int = 0
    """The number of offsets deleted, by retention or otherwise, before they could be read."""
    damaged: int = 0
    """The number of damaged ranges and undecodable batches. The snapshot's notes identify them."""
    bytes: int = 0
    """The total size of all fetch responses, including those for sampling."""
    bytes_per_s: float = 0.0
    """The fetch rate over the last few seconds."""
    records_per_s: float = 0.0
    """The rate of records seen over the last few seconds."""
    older: int = 0
    """The number of matched records that are older than the start time, which is a position and not a filter."""
    bottleneck: Bottleneck | None = None


@frozen
class PartitionerEvidence:
    """What sampling suggests about how producers map keys to partitions. This is evidence, not proof."""

    partitioner: str | None = None
    """The name of the partitioner that explains every sample, or None if none does or none was sought."""
    samples: int = 0
    """The number of keyed records examined, from the head and tail of every partition and while reading."""
    keys: int = 0
    """The number of distinct keys among the samples."""
    partition: int | None = None
    """The search key's own partition. It is read first or, if the spec has a partitioner, alone."""
    why_all: str | None = None
    """The reason that the partition of the filter's one key is unknown, or None if that is not the case."""
    integer_bits: int | None = None
    """The width of the keys, 32 or 64, if the samples look like binary integers, or else None."""


@frozen
class PartitionPosition:
    """A tail's read position and status in one partition. Offsets are None until they are known."""

    partition: int
    start: int | None
    position: int | None
    """The offset of the next record to read."""
    end: int | None
    """The offset at which reading stops, or the latest reported end offset."""
    is_read: bool
    """False if the filter or the spec's partitioner excludes this partition."""
    broker: int | None = None
    """The broker being fetched from (the leader or a follower in our rack), or None if none is available."""
    blocked_reason: str | None = None
    """A sentence that explains why the partition cannot currently be read."""
    is_scanned: bool = True
    """False until every record that existed at the start has been examined."""
    held_back: int = 0
    lost: int = 0
    damaged: int = 0
    """This partition's share of the counter in `TailCounts`, as are `held_back` and `lost`."""
    missing_start: int | None = None
    """The requested start offset, if it is outside the log."""
    why_start_unknown: str | None = None
    """The reason that the offset for the start time is unknown."""
    was_truncated: bool = False
    """Whether the log lost its end during the read, so that records may have been removed or skipped."""
    log_start: int | None = None
    seen: int = 0
    """The number of records scanned since `start`."""
    offsets: OffsetAccount = OffsetAccount()
    is_start_compacted: bool = False
    """Whether compaction has removed the record at the requested start offset."""
    holds_only_uncommitted: bool = False
    """Whether `held_back` is known to include no committed record."""
