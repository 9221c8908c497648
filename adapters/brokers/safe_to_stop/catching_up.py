"""Measures the lag of the replicas that block a stop, and estimates when they will be in sync."""

import asyncio
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import StopAssessment, StopVerdict, UnsafeReason
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.common.errors import AdapterError
from ktui.frozen import frozen

MAX_MEASURED_PARTITIONS: Final = 5_000
"""The maximum number of partitions measured for each blocking reason."""
type _Replica = tuple[str, int, int]
"""A replica, as its topic, partition index and broker ID."""


@frozen
class ReplicaGaps:
    """The number of bytes by which out-of-sync replicas trail their leaders at one point in time."""

    at: float
    """The `time.monotonic()` value at which the sizes were read."""
    bytes: Mapping[_Replica, int]
    unreported: frozenset[_Replica] = frozenset()
    """The awaited replicas whose gap is unknown because a size was not reported."""


async def measure_replica_gaps(
    pool: BrokerPool, snapshot: ClusterSnapshot, assessment: StopAssessment, timeout_s: float
) -> ReplicaGaps:
    """Query log sizes and return how far each replica that blocks a stop trails its leader."""
    client = KafkaClient(pool, timeout_s=timeout_s)
    leaders = await asyncio.to_thread(dict, _awaited_replicas(snapshot, assessment))
    wanted: dict[int, dict[str, list[int]]] = {}
    for (topic, index, broker), leader in leaders.items():
        for holder in (broker, leader) if leader >= 0 else ():
            indexes = wanted.setdefault(holder, {}).setdefault(topic, [])
            if index not in indexes[-1:]:
                indexes.append(index)

    async def sizes(broker: int) -> Mapping[str, Mapping[int, int]]:
        describe = partial(describe_log_dirs, partitions=wanted[broker])
        try:
            return (await client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe)).replica_bytes
        except AdapterError:
            return {}

    with timed() as timing:
        replica_sizes = dict(zip(wanted, await asyncio.gather(*map(sizes, wanted)), strict=True))
    gaps: dict[_Replica, int] = {}
    for (topic, index, broker), leader in leaders.items():
        leader_size, replica_size = (
            replica_sizes.get(holder, {}).get(topic, {}).get(index) for holder in (leader, broker)
        )
        if leader_size is not None and replica_size is not None:
            gaps[topic, index, broker] = max(0, leader_size - replica_size)
    return ReplicaGaps(timing.at, gaps, frozenset(leaders.keys() - gaps.keys()))


def _awaited_replicas(
    snapshot: ClusterSnapshot, assessment: StopAssessment
) -> Iterator[tuple[_Replica, int]]:
    """Yield each out-of-sync replica that blocks a stop, with the leader of its partition."""
    blocks = {
        (topic, index, broker)
        for verdict in assessment.verdicts
        for reason in verdict.blocks
        for topic, index in islice(reason.partitions, MAX_MEASURED_PARTITIONS)
        for broker in reason.waits_for
    }
    for topic, index, broker in sorted(blocks):
        known = snapshot.topics.get(topic)
        if known is None:
            continue
        partition = partition_at(known.table, index)
        if broker in partition.replicas and broker not in partition.isr:
            yield (topic, index, broker), partition.leader


def with_catch_up_estimates(
    assessment: StopAssessment, before: ReplicaGaps | None, now: ReplicaGaps
) -> StopAssessment:
    """Return the verdicts with an estimated wait on each block, extrapolated from two measurements."""
    if before is None:
        return assessment

    def with_time(reason: UnsafeReason) -> UnsafeReason:
        seconds = _estimate_wait_s(reason, before, now)
        return reason if seconds is None else replace(reason, ready_in_s=seconds)

    def of(verdict: StopVerdict) -> StopVerdict:
        return replace(verdict, blocks=tuple(map(with_time, verdict.blocks)))

    return replace(assessment, verdicts=tuple(map(of, assessment.verdicts)))


def _estimate_wait_s(reason: UnsafeReason, before: ReplicaGaps, now: ReplicaGaps) -> float | None:
    """Return the seconds until the slowest awaited broker catches up, or None if one is stalled or unmeasured."""
    partitions = list(islice(reason.partitions, MAX_MEASURED_PARTITIONS))
    times = []
    for broker in reason.waits_for:
        replicas = [(topic, index, broker) for topic, index in partitions]
        if not now.unreported.isdisjoint(replicas):
            return None
        if measured := [replica for replica in replicas if replica in now.bytes]:
            remaining = sum(now.bytes[replica] for replica in measured)
            caught_up = sum(before.bytes.get(replica, now.bytes[replica]) for replica in measured) - remaining
            if caught_up <= 0:
                return None
            times.append(remaining * (now.at - before.at) / caught_up)
    return max(times, default=None)
