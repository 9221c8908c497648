"""Measures the lag of the replicas that block a stop, and estimates when they will be in sync."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final, TypeAlias

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.stopping.model import Judgement, Reason, Verdict
from ktui.frozen import frozen

MOST: Final = 5_000
"""The maximum number of partitions measured for each blocking reason."""
_Copy: TypeAlias = tuple[str, int, int]
"""A replica, as its topic, partition index and broker ID."""


@frozen
class Gaps:
    """The number of bytes by which out-of-sync replicas trail their leaders at one point in time."""

    at: float
    """The `time.monotonic()` value at which the sizes were read."""
    bytes: Mapping[_Copy, int]
    untold: frozenset[_Copy] = frozenset()
    """The awaited replicas whose gap is unknown because a size was not reported."""


async def measure(
    pool: BrokerPool, snapshot: ClusterSnapshot, judgement: Judgement, timeout_s: float
) -> Gaps:
    """Query log sizes and return how far each replica that blocks a stop trails its leader."""
    client = KafkaClient(pool, timeout_s=timeout_s)
    leaders = await asyncio.to_thread(dict, _lacking(snapshot, judgement))
    wanted: dict[int, dict[str, list[int]]] = {}
    for (topic, index, broker), leader in leaders.items():
        for each in (broker, leader) if leader >= 0 else ():
            indexes = wanted.setdefault(each, {}).setdefault(topic, [])
            if index not in indexes[-1:]:
                indexes.append(index)

    async def sizes(broker: int) -> Mapping[str, Mapping[int, int]]:
        describe = partial(describe_log_dirs, partitions=wanted[broker])
        try:
            return (await client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe)).replica_bytes
        except AdapterError:
            return {}

    with timed() as timing:
        told = dict(zip(wanted, await asyncio.gather(*map(sizes, wanted)), strict=True))
    gaps: dict[_Copy, int] = {}
    for (topic, index, broker), leader in leaders.items():
        whole, part = (told.get(each, {}).get(topic, {}).get(index) for each in (leader, broker))
        if whole is not None and part is not None:
            gaps[topic, index, broker] = max(0, whole - part)
    return Gaps(timing.at, gaps, frozenset(leaders.keys() - gaps.keys()))


def _lacking(snapshot: ClusterSnapshot, judgement: Judgement) -> Iterator[tuple[_Copy, int]]:
    """Yield each out-of-sync replica that blocks a stop, with the leader of its partition."""
    blocks = {
        (topic, index, broker)
        for verdict in judgement.verdicts
        for reason in verdict.blocks
        for topic, index in islice(reason.partitions, MOST)
        for broker in reason.waits_for
    }
    for topic, index, broker in sorted(blocks):
        known = snapshot.topics.get(topic)
        if known is None:
            continue
        partition = partition_at(known.table, index)
        if broker in partition.replicas and broker not in partition.isr:
            yield (topic, index, broker), partition.leader


def with_pace(judgement: Judgement, before: Gaps | None, now: Gaps) -> Judgement:
    """Return the verdicts with an estimated wait on each block, extrapolated from two measurements."""
    if before is None:
        return judgement

    def with_time(reason: Reason) -> Reason:
        seconds = _left_s(reason, before, now)
        return reason if seconds is None else replace(reason, ready_in_s=seconds)

    def of(verdict: Verdict) -> Verdict:
        return replace(verdict, blocks=tuple(map(with_time, verdict.blocks)))

    return replace(judgement, verdicts=tuple(map(of, judgement.verdicts)))


def _left_s(reason: Reason, before: Gaps, now: Gaps) -> float | None:
    """Return the seconds until the slowest awaited broker catches up, or None if one is stalled or unmeasured."""
    partitions = list(islice(reason.partitions, MOST))
    times = []
    for broker in reason.waits_for:
        copies = [(topic, index, broker) for topic, index in partitions]
        if not now.untold.isdisjoint(copies):
            return None
        if measured := [copy for copy in copies if copy in now.bytes]:
            left = sum(now.bytes[copy] for copy in measured)
            caught_up = sum(before.bytes.get(copy, now.bytes[copy]) for copy in measured) - left
            if caught_up <= 0:
                return None
            times.append(left * (now.at - before.at) / caught_up)
    return max(times, default=None)
