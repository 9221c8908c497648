"""Keys that identify a rate series (topic, broker, partition or cluster), and types for measured rates."""

from enum import Enum, StrEnum
from typing import Final, NamedTuple

from ktui.frozen import frozen


class ClusterKey(Enum):
    """The sentinel key for the rates of the whole cluster."""

    CLUSTER = "cluster"


CLUSTER: Final = ClusterKey.CLUSTER

type RateKey = str | int | tuple[str, int] | ClusterKey
"""A topic name, a broker ID, a partition as (topic, index), or the cluster."""


class RateMethod(StrEnum):
    """The method by which a rate was measured."""

    OFFSETS = "offsets"
    """End offset deltas. These count replicated records, including transaction markers and aborted records."""
    LOG_GROWTH = "log-growth"
    """The growth of the leaders' logs."""
    RECORD_SIZE = "record-size"
    """An estimate from the record count and an earlier record size, because a log shrank or its leader changed."""
    METRICS = "metrics"
    """The brokers' own counters."""


class UnmeasuredPartitions(NamedTuple):
    """The sampled partitions that are missing from the cluster's rate."""

    example: str
    """One of them, such as `payments-0`."""
    total: int


class BytesRate(NamedTuple):
    """A rate in bytes per second, with the method that measured it."""

    per_s: float
    method: RateMethod


@frozen
class MeasuredRate:
    """The measured throughput of one topic.

    A rate is None if a partition could not be sampled twice or was truncated between the samples.
    """

    messages_per_s: float | None
    bytes_per_s: float | None
    bytes_method: RateMethod | None
