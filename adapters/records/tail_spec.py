"""The settings that define what a tail reads and how."""

from dataclasses import replace
from enum import StrEnum
from typing import Final

from ktui.adapters.common.data_formats import (
    TEXT_FORMATS,
    RecordFormats,
)
from ktui.adapters.records.filters.filter import MATCH_ALL, Filter
from ktui.adapters.records.query_spec import NO_QUERY, RecordQuery
from ktui.adapters.records.tail_start import LATEST, Start
from ktui.frozen import frozen

DEFAULT_BYTES_PER_S: Final = 10_000_000
"""The default limit on the fetch rate of a following tail."""
DEFAULT_BUFFER_BYTES: Final = 32 << 20
AUTO_PARTITIONER: Final = "auto"
"""The partitioner that is inferred from sampled keys."""


class Isolation(StrEnum):
    """The isolation level, which determines which transactional records are shown."""

    READ_COMMITTED = "read_committed"
    """Only committed transactions are shown. Records after an open transaction are held back until it ends."""
    READ_UNCOMMITTED = "read_uncommitted"
    """All records are shown, including those of aborted and open transactions."""


class Delivery(StrEnum):
    """How matches reach the receiver. Merging partitions and parsing records take most of a scan's time."""

    BY_TIME = "by time"
    UNORDERED = "unordered"
    """Each batch is delivered at once. A partition's records are still in offset order."""
    COUNT_ONLY = "count only"
    """Like UNORDERED, but a batch in which everything matches is only counted."""


@frozen
class TailSpec:
    """The immutable settings of a tail: topic, start position, filter and limits.

    Each snapshot of a running tail includes the spec that is in effect.
    """

    topic: str
    """The topic name or, for a search, a comma-separated list of names and patterns."""
    start: Start = LATEST
    filter: Filter = MATCH_ALL
    follows: bool = True
    """Whether to wait for new records. If False, the tail stops at the end offsets it found at the start."""
    partitioner: str | None = None
    """The partitioner, or `AUTO_PARTITIONER`, that restricts a key search to one partition. None reads them all."""
    checks_every_key: bool = False
    """Whether the format `auto` is detected for each key, and not once per batch."""
    max_records: int | None = None
    """The number of matching records after which the tail stops."""
    bytes_per_s: int | None = DEFAULT_BYTES_PER_S
    """The fetch rate limit across all brokers, or None for no limit."""
    isolation: Isolation = Isolation.READ_COMMITTED
    """The isolation level. The default hides aborted records, whereas READ_UNCOMMITTED shows everything in the log."""
    wait_s: float = 0.0
    """How long a tail that does not follow waits for records behind an open transaction or on a failed broker."""
    kept_bytes: int = DEFAULT_BUFFER_BYTES
    """The memory limit for matched records. Beyond it, the oldest records are dropped and counted."""
    longest_value: int | None = 1 << 16
    """The length in bytes at which retained values are truncated, or None to keep them whole."""
    rack: str | None = None
    """The `client.rack` setting. If the cluster supports it, the tail fetches from a follower in this rack."""
    begun: int = 0
    """A restart counter. Changing it restarts the tail even if the start position is the same."""
    formats: RecordFormats = TEXT_FORMATS
    """The formats in which the filter reads keys and values. They are fixed while a tail runs."""
    query: RecordQuery = NO_QUERY
    """The question that `records/queries/` answers about the records. A plain tail ignores it."""
    delivery: Delivery = Delivery.BY_TIME
    detects_keys: bool = False
    """Whether the filter detects the format of keys although `formats` prints them as text."""
    duration_s: float | None = None
    """How long the command line follows, or None to follow until it is interrupted."""

    def beginning_at(self, start: Start) -> TailSpec:
        """Return a copy of this spec that restarts the tail at `start`, even if the start position is unchanged."""
        return replace(self, start=start, begun=self.begun + 1)
