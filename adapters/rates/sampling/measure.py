"""Measure throughput once for CLI commands, from every partition's end offset at the start and end of an interval."""

import asyncio
import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.offsets.table import EndOffsets, decode
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure, broker_location
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import run_steps
from ktui.adapters.rates.keys import MeasuredRate, RateMethod
from ktui.adapters.rates.sampling.offsets_channel import (
    LeaderOffsetsRequest,
    OffsetsChannel,
    OffsetsLinks,
    RawOffsetsResponse,
)
from ktui.adapters.rates.sampling.offsets_requests import build_offset_requests
from ktui.frozen import frozen

_pause = asyncio.sleep
LOG_DIRS_S: Final = 10.0
MAX_MARGIN_RATIO: Final = 0.005
"""The accepted uncertainty of a sample's timestamp, as a fraction of the measured interval."""
MAX_RETRIES: Final = 6
"""The maximum number of times a request is repeated to get a more precise timestamp."""
WARNING_ERROR_RATIO: Final = 0.03
"""The possible relative error of a rate above which a warning is reported."""

type TimedOffset = tuple[float, int]
"""A monotonic time, and the end offset or size at that time."""
type PartitionReadings = dict[str, dict[int, TimedOffset]]
"""Timed readings by topic and partition index."""


@frozen
class ThroughputMeasurement:
    """The measured rates by topic, and the failures that occurred while measuring."""

    topics: Mapping[str, MeasuredRate] = field(default_factory=dict)
    faults: tuple[ReadFailure, ...] = ()


@dataclass(slots=True)
class _ClusterSample:
    """The end offsets and replica sizes of a cluster, read at about the same time."""

    offsets: PartitionReadings = field(default_factory=dict)
    sizes: PartitionReadings = field(default_factory=dict)
    margins: dict[int, float] = field(default_factory=dict)
    """The uncertainty of each broker's offset timestamps, in seconds."""
    faults: dict[tuple[str, str], ReadFailure] = field(default_factory=dict)

    def fail(self, what: str, where: str, error: AdapterError | str) -> None:
        """Record a failure or warning for a kind of data (`what`) at a location (`where`)."""
        kind = None if isinstance(error, str) else error.kind
        self.faults[what, where] = ReadFailure(what, where, str(error), time.time(), kind=kind)


async def measure_rates(
    pool: OffsetsLinks, snapshot: ClusterSnapshot, seconds: float
) -> ThroughputMeasurement:
    """Measure the throughput of all topics from two samples taken `seconds` apart.

    A broker that fails to respond affects only its own topics.
    """
    topics = list(snapshot.topics)
    channels = {
        broker.id: OffsetsChannel(pool, broker.id, timeout_s=LOG_DIRS_S) for broker in snapshot.brokers
    }
    up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
    first = await _sample_cluster(pool, channels, topics, up, seconds * MAX_MARGIN_RATIO)
    await _pause(seconds)
    second = await _sample_cluster(pool, channels, topics, up, seconds * MAX_MARGIN_RATIO)
    _warn_if_imprecise(first, second, seconds)
    rates = {topic.name: _topic_rate(topic, first, second) for topic in topics}
    return ThroughputMeasurement(rates, tuple((first.faults | second.faults).values()))


def _warn_if_imprecise(first: _ClusterSample, second: _ClusterSample, seconds: float) -> None:
    """Add a warning for each broker that responded so slowly that its rates are imprecise."""
    for broker in first.margins.keys() & second.margins.keys():
        error = (first.margins[broker] + second.margins[broker]) / seconds
        if error > WARNING_ERROR_RATIO:
            reason = (
                f"rates are accurate only to within {100 * error:.0f} % because the broker responds slowly. "
                "Measure over a longer interval"
            )
            second.fail("throughput", broker_location(broker), reason)


async def _sample_cluster(
    pool: OffsetsLinks,
    channels: Mapping[int, OffsetsChannel],
    topics: list[Topic],
    up: Iterable[int],
    margin_s: float,
) -> _ClusterSample:
    """Read the end offsets of the topics and the replica sizes of the brokers in `up`, concurrently."""
    sample = _ClusterSample()
    requests = await run_steps(build_offset_requests(topics))
    sizes = asyncio.gather(*(_sample_sizes(pool, broker, sample) for broker in up))
    await asyncio.gather(
        *(
            _sample_offsets(channels[b], entries, sample, margin_s)
            for b, entries in requests.items()
            if b in channels
        )
    )
    await sizes
    return sample


async def _request_precise_offsets(
    channel: OffsetsChannel, request: LeaderOffsetsRequest, margin_s: float
) -> RawOffsetsResponse:
    """Repeat a request until its timestamp is within `margin_s`, and return the most precisely timed response.

    Gives up after a fixed number of retries.
    """
    best = await channel.send(request)
    for _ in range(MAX_RETRIES):
        if best.margin_s <= margin_s:
            break
        best = min(best, await channel.send(request), key=lambda response: response.margin_s)
    return best


async def _sample_offsets(
    channel: OffsetsChannel, requests: Iterable[LeaderOffsetsRequest], sample: _ClusterSample, margin_s: float
) -> None:
    """Add one broker's end offsets to the sample, stopping at the first failed request."""
    for request in requests:
        try:
            response = await _request_precise_offsets(channel, request, margin_s)
            decoded = await run_steps(decode(response.version, response.data))
        except AdapterError as error:
            sample.fail("throughput", broker_location(channel.broker), error)
            return
        sample.margins[channel.broker] = max(response.margin_s, sample.margins.get(channel.broker, 0.0))
        _collect_offsets(decoded.answer, response.at, channel.broker, sample)


def _collect_offsets(response: EndOffsets, at: float, broker: int, sample: _ClusterSample) -> None:
    """Add the end offsets and partition errors of a ListOffsets response to the sample."""
    rows = response.rows
    for name, first, end in rows.topics:
        known = sample.offsets.setdefault(name, {})
        for row in range(first, end):
            if not rows.errors[row]:
                known[rows.indexes[row]] = (at, response.offsets[row])
                continue
            error = error_for_code(rows.errors[row], needs=f"Describe on topic {name}")
            sample.fail("throughput", f"{name} on broker {broker}", error)


async def _sample_sizes(pool: OffsetsLinks, broker: int, sample: _ClusterSample) -> None:
    """Add one broker's replica sizes from DescribeLogDirs to the sample, or record the failure."""
    try:
        with timed() as timing:
            response = await describe_log_dirs(pool.link(broker, Lane.LOG_DIRS, timeout_s=LOG_DIRS_S))
    except AdapterError as error:
        sample.fail("log dirs", broker_location(broker), error)
        return
    at = timing.at
    for name, sizes in response.replica_bytes.items():
        known = sample.sizes.setdefault(name, {})
        known.update({_replica_key(broker, index): (at, size) for index, size in sizes.items()})


def _replica_key(broker: int, index: int) -> int:
    """Pack a broker ID and a partition index into one key, because every replica reports its own size."""
    return broker << 32 | index


def _topic_rate(topic: Topic, first: _ClusterSample, second: _ClusterSample) -> MeasuredRate:
    """Compute a topic's message and byte rates between two samples."""
    leaders = column(topic.table, Column.LEADER)
    led = [(index, leader) for index, leader in enumerate(leaders) if leader >= 0]
    before = first.offsets.get(topic.name, {})
    after = second.offsets.get(topic.name, {})
    growths = [_growth(before.get(index), after.get(index)) for index, _ in led]
    if not led or None in growths:
        return MeasuredRate(None, None, None)
    messages = sum(rate for rate, _ in filter(None, growths))
    if not messages:
        return MeasuredRate(0.0, 0.0, RateMethod.LOG_GROWTH)
    sizes_before = first.sizes.get(topic.name, {})
    sizes_after = second.sizes.get(topic.name, {})
    keys = [_replica_key(leader, index) for index, leader in led]
    sizes = [_growth(sizes_before.get(key), sizes_after.get(key)) for key in keys]
    return _estimate_byte_rate(messages, [part for part in growths if part is not None], sizes)


def _estimate_byte_rate(
    messages: float, parts: list[tuple[float, int]], sizes: list[tuple[float, int] | None]
) -> MeasuredRate:
    """Return the message rate with a byte rate estimated from the mean record size of the logs that grew.

    Logs that shrank are assumed to have the same record size. Rates are compared instead of totals, because
    sizes and offsets are read at different times.
    """
    pairs = [(size[0], part[0]) for size, part in zip(sizes, parts, strict=True) if size and part[1]]
    grown = [(size, records) for size, records in pairs if size > 0]
    records = sum(records for _, records in grown)
    if not records:
        return MeasuredRate(messages, None, None)
    mean = sum(size for size, _ in grown) / records
    return MeasuredRate(messages, messages * mean, RateMethod.LOG_GROWTH)


def _growth(before: TimedOffset | None, after: TimedOffset | None) -> tuple[float, int] | None:
    """Return the increase between two readings as (per second, total), or None if it is unknown or negative."""
    if before is None or after is None or after[1] < before[1] or after[0] <= before[0]:
        return None
    return (after[1] - before[1]) / (after[0] - before[0]), after[1] - before[1]
