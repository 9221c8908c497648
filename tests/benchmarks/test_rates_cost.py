"""The CPU time and traffic of polling throughput with the default settings."""

from __future__ import annotations

import asyncio
import gc
import random
import statistics
import struct
import time
from collections.abc import Mapping
from typing import Final, cast

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.primitive_types import uvarint, uvarint_bytes
from ktui.adapters.client.requests.offsets.wire import API_KEY, offsets_format
from ktui.adapters.common.addresses import Address
from ktui.adapters.polling.poller import PollState
from ktui.adapters.rates.sampling.idle_poller import IdleTopicsPoller
from ktui.adapters.rates.sampling.poller import RatesPoller
from tests.benchmarks.new_process import in_new_process
from tests.benchmarks.process_costs import speed
from tests.benchmarks.rates_cluster import cluster
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = pytest.mark.bench

VERSION: Final = 11
MEASURED_S: Final = 15.0
STEPS_S: Final = 6.0
CORE_PERCENT: Final = {10_000: 3.0, 200_000: 4.5}
"""The limit by the number of partitions."""
TARGET_PERCENT: Final = 3.0
BYTES_PER_S: Final = 300_000
VISIBLE: Final = 40
LONGEST_STEP_S: Final = 0.015


class SimulatedLeader:
    """Responds to ListOffsets at once, with some topics active, and records its own CPU time."""

    def __init__(self, pool: SimulatedPool) -> None:
        self._pool = pool

    async def versions(self) -> Mapping[int, VersionRange]:
        return {API_KEY: VersionRange(1, VERSION)}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        start = time.thread_time()
        answer = self._respond(body)
        self._pool.own_s += time.thread_time() - start
        self._pool.bytes += len(body) + len(answer)
        self._pool.requests += 1
        return answer

    def _respond(self, body: bytes) -> bytes:
        row = struct.Struct(">" + offsets_format(VERSION).fields)
        topics, at = uvarint(body, 5)
        parts = [bytes(4), uvarint_bytes(topics)]
        for _ in range(topics - 1):
            size, start = uvarint(body, at)
            name = body[start : start + size - 1].decode()
            count, rows_at = uvarint(body, start + size - 1)
            parts.append(body[at:rows_at])
            at = rows_at
            for _ in range(count - 1):
                (index,) = struct.unpack_from(">i", body, at)
                at += 17
                parts.append(row.pack(index, 0, -1, self._pool.offset(name), 0, 0))
            at += 1
            parts.append(b"\0")
        parts.append(b"\0")
        return b"".join(parts)


class SimulatedPool:
    """A pool of simulated leaders."""

    def __init__(self, active: set[str]) -> None:
        self.own_s = 0.0
        self.bytes = 0
        self.requests = 0
        self._active = active
        self._began = time.monotonic()

    def link(self, _node: int | Address, _lane: Lane, *, timeout_s: float) -> SimulatedLeader:
        return SimulatedLeader(self)

    def offset(self, name: str) -> int:
        return int((time.monotonic() - self._began) * 1000) if name in self._active else 0

    def traffic(self) -> Mapping[Lane, object]:
        return {}


class LongestStep:
    """Measures the event loop's longest step in CPU time, excluding that of the simulated leaders."""

    def __init__(self, pool: SimulatedPool) -> None:
        self.most_s = 0.0
        self._pool = pool

    async def watch(self) -> None:
        while True:
            start, own = time.thread_time(), self._pool.own_s
            await asyncio.sleep(0)
            self.most_s = max(self.most_s, time.thread_time() - start - (self._pool.own_s - own))


async def mean_speed(seconds: float) -> tuple[float, float]:
    """Probe the machine's speed once per second. Return the mean, and the CPU time that the probes took."""
    speeds, probe_s, until = [], 0.0, time.monotonic() + seconds
    while time.monotonic() < until:
        await asyncio.sleep(1)
        began = time.process_time()
        speeds.append(speed(0.05))
        probe_s += time.process_time() - began
    return statistics.mean(speeds), probe_s


@pytest.mark.parametrize(
    ("partitions", "per_topic", "brokers", "active", "warm_s"),
    [
        (10_000, 3, 6, 100, 6.0),
        (10_000, 20, 6, 100, 6.0),
        (10_000, 3, 6, 1000, 6.0),
        (200_000, 3, 30, 500, 40.0),
    ],
)
@in_new_process
async def test_polling_message_rates_stays_within_the_cpu_and_network_traffic_limits(
    partitions: int, per_topic: int, brokers: int, active: int, warm_s: float, report: Report
) -> None:
    snapshot = cluster(partitions, per_topic, brokers)
    names = [topic.name for topic in snapshot.topics]
    pool = SimulatedPool(set(random.Random(2).sample(names, min(active, len(names) // 2))))
    poll = PollState(ConnectionConfig(), cast(BrokerPool, pool), cast(BrokerPool, pool), lambda events: None)
    poll.watched = frozenset(names[:VISIBLE])
    rates = RatesPoller(poll, lambda: snapshot)
    quiet, step = IdleTopicsPoller(rates), LongestStep(pool)
    gc.collect()
    gc.freeze()
    tasks = [asyncio.create_task(question.run()) for question in (rates, quiet)]
    await asyncio.sleep(warm_s)
    wall, cpu, own, moved, request_count = (
        time.monotonic(),
        time.process_time(),
        pool.own_s,
        pool.bytes,
        pool.requests,
    )
    core_speed, probe_s = await mean_speed(MEASURED_S)
    seconds = time.monotonic() - wall
    share = 100 * core_speed * (time.process_time() - cpu - probe_s - (pool.own_s - own)) / seconds
    traffic, requests = (pool.bytes - moved) / seconds, (pool.requests - request_count) / seconds
    tasks.append(asyncio.create_task(step.watch()))
    await asyncio.sleep(STEPS_S)
    for task in tasks:
        assert not task.done(), task.exception()
        task.cancel()
    step_s = speed() * step.most_s
    what = f"throughput of {partitions:,} partitions, {per_topic} a topic, {active} topics move"
    report(
        what,
        f"{share:.2f} % of a reference core, {traffic / 1000:.0f} kB/s, {requests:.0f} requests/s",
        f"< {CORE_PERCENT[partitions]:g} % (target {TARGET_PERCENT:g}), < {BYTES_PER_S // 1000} kB/s",
    )
    report(
        f"{what}: longest step",
        f"{step_s * 1000:.1f} ms of a reference core",
        f"< {LONGEST_STEP_S * 1000:.0f} ms",
    )
    report(
        f"{what}: found to move", f"{len(rates.view.topics.slots)}, every {rates.view.active_period_s:.0f} s"
    )
    assert 0 < traffic < BYTES_PER_S
    assert_below(share, CORE_PERCENT[partitions])
    assert_below(step_s, LONGEST_STEP_S)
