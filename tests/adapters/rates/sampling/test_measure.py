"""Rates over a stated time, for commands."""

import asyncio
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from itertools import cycle
from typing import cast

import pytest

from ktui.adapters.client.connections.link import Link, VersionRange
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.response_times import record_timing
from ktui.adapters.client.requests.log_dirs import LogDirs
from ktui.adapters.client.requests.offsets.wire import API_KEY
from ktui.adapters.rates.keys import MeasuredRate, RateMethod
from ktui.adapters.rates.sampling import measure as module
from ktui.adapters.rates.sampling.measure import ThroughputMeasurement, measure_rates
from tests.adapters.client.connections.stub import Stub
from tests.adapters.client.requests.offsets.responses import Row, offsets_response
from tests.adapters.rates.sampling.leaders import VERSION, Leaders, topic, watched
from tests.support.clusters.stubs import StubLink, StubPool

SECONDS = 0.3


class Disks:
    """The replica sizes that every broker reports, by topic and partition."""

    def __init__(self) -> None:
        self.sizes: dict[str, dict[int, int]] = {}
        self.request_count = 0

    async def describe(self, _link: Link) -> LogDirs:
        self.request_count += 1
        return LogDirs((), {name: dict(sizes) for name, sizes in self.sizes.items()})


@asynccontextmanager
async def moving(leaders: Leaders, disks: Disks, **moved: tuple[int, int]) -> AsyncIterator[None]:
    """Add records and bytes to partition 0 of these topics after the first sample."""

    async def move() -> None:
        while disks.request_count < 3 or not (leaders.requests[1] and leaders.requests[2]):  # noqa: ASYNC110 - counters
            await asyncio.sleep(0.001)
        for name, (records, size) in moved.items():
            leaders.offsets[name, 0] = leaders.offsets.get((name, 0), 0) + records
            disks.sizes[name][0] += size

    task = asyncio.create_task(move())
    yield
    await task


def is_rate_of(count: int, rate: float | None, began: float) -> bool:
    """Check the rate, given that the samples were between SECONDS and the elapsed time apart."""
    return rate is not None and count / (time.monotonic() - began) <= rate <= count / SECONDS


async def measured(
    monkeypatch: pytest.MonkeyPatch, disks: Disks, **moved: tuple[int, int]
) -> ThroughputMeasurement:
    monkeypatch.setattr(module, "describe_log_dirs", disks.describe)
    monkeypatch.setattr(
        module, "MAX_MARGIN_RATIO", 1e9
    )  # accept the first response: the traffic comes after it
    topics = (topic("a", (1, 2)), topic("b", (2,)), topic("lost", (3, -1)), topic("none", (-1,)))
    disks.sizes = {"a": {0: 1000, 1: 1000}, "b": {0: 1000}}
    async with watched(*topics) as cluster:
        await cluster.leaders.stubs[3].stop()
        cluster.leaders.offsets["a", 0] = 1000
        async with moving(cluster.leaders, disks, **moved):
            return await measure_rates(cluster.state.pool, cluster.leaders.snapshot(), SECONDS)


async def test_message_and_byte_rates_are_measured_from_offset_and_log_size_growth(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    began = time.monotonic()
    found = await measured(monkeypatch, Disks(), a=(300, 30_000))
    rate = found.topics["a"]
    assert is_rate_of(300, rate.messages_per_s, began)
    assert is_rate_of(30_000, rate.bytes_per_s, began)
    assert rate.bytes_method is RateMethod.LOG_GROWTH
    assert found.topics["b"] == MeasuredRate(0.0, 0.0, RateMethod.LOG_GROWTH)


async def test_measured_rate_is_unknown_for_a_topic_on_a_dead_broker(monkeypatch: pytest.MonkeyPatch) -> None:
    found = await measured(monkeypatch, Disks())
    assert found.topics["lost"] == found.topics["none"] == MeasuredRate(None, None, None)
    assert ("throughput", "broker 3") in {(fault.what, fault.where) for fault in found.faults}


async def test_measured_byte_rate_is_unknown_if_retention_shrinks_the_log(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    began = time.monotonic()
    found = await measured(monkeypatch, Disks(), a=(300, -900))
    assert is_rate_of(300, found.topics["a"].messages_per_s, began)
    assert found.topics["a"].bytes_per_s is None


async def test_measured_rates_are_unknown_if_the_end_offset_decreases(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    found = await measured(monkeypatch, Disks(), a=(-300, 0))
    assert found.topics["a"] == MeasuredRate(None, None, None)


class LateProgram(StubPool, StubLink):
    """A broker at 1,000 records per second whose responses are processed late, on a fake clock."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *late_s: float) -> None:
        self.now = 100.0
        self._late_s = cycle(late_s)
        monkeypatch.setattr(module, "_pause", self._pause)
        monkeypatch.setattr(module, "describe_log_dirs", Disks().describe)

    async def _pause(self, seconds: float) -> None:
        self.now += seconds

    def link(self, node: object, lane: object, *, timeout_s: float) -> LateProgram:
        return self

    async def versions(self) -> Mapping[int, VersionRange]:
        return {API_KEY: VersionRange(1, VERSION)}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        sent_at = self.now
        self.now = self.now + 0.001
        response = offsets_response(version, [("orders", [Row(0, round(self.now * 1000))])])
        self.now += next(self._late_s)
        record_timing(sent_at, self.now)
        return response


async def measured_late(program: LateProgram) -> ThroughputMeasurement:
    snapshot = Leaders([topic("orders", (1,))], stubs={1: Stub()}).snapshot()
    return await measure_rates(cast(BrokerPool, program), snapshot, 10)


async def test_measured_rate_stays_accurate_if_ktui_processes_some_responses_late(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    found = await measured_late(LateProgram(monkeypatch, 2.4, 0.3, 0.02, 0.002))
    assert found.topics["orders"].messages_per_s == pytest.approx(1000, rel=0.005)
    assert found.faults == ()


async def test_rate_measurement_reports_an_error_margin_if_every_response_is_processed_late(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    found = await measured_late(LateProgram(monkeypatch, 0.8))
    (fault,) = found.faults
    assert (fault.where, fault.reason.split(" because ")[0]) == (
        "broker 1",
        "rates are accurate only to within 8 %",
    )
