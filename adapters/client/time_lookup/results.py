"""The results of a lookup by time."""

from collections.abc import Awaitable, Callable, Iterable, Mapping
from enum import Enum, auto

from ktui.adapters.client.types import OffsetAndTimestamp, OffsetSearch, Timestamps, TopicPartition
from ktui.adapters.common.errors import AdapterError


class NoRecord(Enum):
    """The evidence that a partition has no record at or after a time."""

    EMPTY_LOG = auto()
    MAX_TIMESTAMP = auto()
    """The largest timestamp in the log is earlier."""
    TIERED = auto()
    """All records are in tiered storage, whose search skips deleted segments."""
    SCANNED = auto()
    """The records that a lookup could not rule out were read."""
    OLDER_RECORD = auto()
    """A lookup found an older record, so no deleted segment is in the way.

    This is not proof, and an exact lookup never returns it. It is all that a broker before Kafka 3.0 reveals unless
    records are read.
    """


class InconclusiveLookupError(AdapterError):
    """The broker found no record at or after a time, but there may be one."""

    is_retriable = False

    def __init__(self, partition: TopicPartition, reason: str) -> None:
        super().__init__(f"cannot look up the time in {partition[0]}-{partition[1]}: {reason}")
        self.reason = reason


class UntimedRecordsError(InconclusiveLookupError):
    """The records have no timestamps, so a lookup by time never finds them."""

    def __init__(self, partition: TopicPartition) -> None:
        super().__init__(partition, "its last records have no timestamps")


type KnownResult = OffsetAndTimestamp | NoRecord
type TimeResult = KnownResult | AdapterError
"""The first record at or after a time, the evidence that there is none, or the reason why that is unknown."""
type Search = Callable[[Mapping[str, Iterable[int]], Timestamps], Awaitable[OffsetSearch]]
"""A function that sends ListOffsets for partitions, which are given as indexes by topic."""


def offset_or_end(result: KnownResult, end: int) -> int:
    """Return the offset that a time stands for in a log that ended at `end` before the lookup."""
    return end if isinstance(result, NoRecord) else min(result.offset, end)
