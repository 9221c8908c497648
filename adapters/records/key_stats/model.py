"""The limits of a key sample, and its result."""

from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum
from typing import Final, NamedTuple

from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.records.record import Record
from ktui.frozen import frozen

MAX_TOP_KEYS: Final = 1_000
MIN_COVERAGE: Final = 0.9
"""The coverage below which a sample does not describe the whole topic."""


@frozen
class SampleLimits:
    """The limits of a sample. Reading stops at whichever is reached first."""

    records: int = 50_000
    bytes: int = 64 << 20
    """The bytes to fetch. Each leader can exceed this by one response, because it returns a batch whole."""
    seconds: float = 20.0


class SampleLimit(StrEnum):
    """A limit that cut a sample short of the planned number of records."""

    BYTES = "size"
    TIME = "time"


class SkewCause(StrEnum):
    """The reason why one partition receives more records than the others."""

    NONE = "none"
    """The partitions are not skewed."""
    HOT_KEY = "hot-key"
    FEW_KEYS = "few-keys"
    NO_KEYS = "no-keys"
    OTHER = "other"
    """The busiest partition has many keys, and none of them explains the skew."""


class Skew(NamedTuple):
    """The busiest partition, compared with the mean of all partitions."""

    ratio: float
    partition: int
    share: float
    """The partition's fraction of the records written."""


class Percentiles(NamedTuple):
    """The distribution of a size in bytes. All but `max` are rounded up to three significant digits."""

    p50: int
    p95: int
    p99: int
    max: int


@frozen
class KeyShare:
    """One key and its frequency."""

    record: Record
    """A sampled record with this key, without its value. Show the key only through a `Decoder`, which masks it."""
    share: float
    """The key's estimated fraction of all records in the window, including those without a key."""
    count: int
    """The number of sampled records with this key."""
    partitions: tuple[int, ...]
    """The partitions in which the key was found, starting with the one that has most of its records."""

    @property
    def partition(self) -> int:
        return self.partitions[0]


@frozen
class KeyStats:
    """The statistics of one sample. Counts refer to the sample, and shares are estimates for the whole window."""

    topic: str
    partition_count: int
    window_s: float | None = None
    """The length of the sampled period, which ends now. None means all retained records."""
    records_written: int = 0
    """The offsets written in the window, which include transaction markers and compacted records."""
    records_read: int = 0
    bytes_read: int = 0
    partitions_read: int = 0
    skipped_partitions: int = 0
    """The number of partitions that have records in the window, but were left out in favour of busier ones."""
    coverage: float | None = None
    """The fraction of `records_written` that the sample represents, or None if that is unknown.

    It leaves out the partitions that were not read, and the offsets that open transactions hold back.
    """
    unread: Mapping[int, FailureReason] = field(default_factory=dict)
    """The reason for each partition that could not be read, or only in part."""
    failed: tuple[int, ...] = ()
    """The unread partitions that failed or timed out, as opposed to those that the sample leaves out by design."""
    stopped_by: SampleLimit | None = None
    keys: tuple[KeyShare, ...] = ()
    """The most frequent keys, in descending order. The empty key is a key, and the null key is not."""
    distinct_keys: int = 0
    is_distinct_exact: bool = True
    null_keys: int = 0
    null_key_share: float | None = None
    tombstones: int = 0
    tombstone_share: float | None = None
    key_sizes: Percentiles | None = None
    value_sizes: Percentiles | None = None
    """The uncompressed sizes of the values, without tombstones."""
    largest_batch_bytes: int | None = None
    """The stored size of the largest fetched batch, which is the size that `max.message.bytes` limits."""
    max_message_bytes: int | None = None
    is_compacted: bool | None = None
    skew: Skew | None = None
    """The skew, or None if nothing was written or the offsets of a partition are unknown."""
    cause: SkewCause | None = None
    """The cause of the skew, or None if the sample does not show whether there is one or what it is."""
    explanation: str = ""
    """A sentence that gives the evidence for `cause`, or says why it is unknown. It never contains a key."""
    advice: str | None = None
