"""A probe times the broker, and not ktui or its quota."""

import asyncio
import time
from types import SimpleNamespace

import pytest

from ktui.adapters.brokers.latency.probe import Probe, probe
from ktui.adapters.brokers.latency.responses import ResponseLog
from ktui.adapters.client.connections.link import VersionRange


async def probe_stub(throttle_ms: int = 0) -> Probe:
    async def versions() -> dict[int, VersionRange]:
        return {18: VersionRange(0, 4)}

    async def request(*_: object, **__: object) -> bytes:
        await asyncio.sleep(0.03)
        return bytes(6) + throttle_ms.to_bytes(4)

    link = SimpleNamespace(versions=versions, request=request)
    return await probe(SimpleNamespace(link=lambda *_, **__: link), 1, 2.0)


@pytest.mark.slow
async def test_latency_probe_does_not_time_a_response_that_arrives_while_ktui_is_paused() -> None:
    asyncio.get_running_loop().call_soon(time.sleep, 0.2)
    assert (await probe_stub()).ms is None


async def test_response_times_are_ignored_for_a_while_after_the_broker_throttles_a_probe() -> None:
    log = ResponseLog()
    log.add(await probe_stub(throttle_ms=900), 0)
    for now in range(1, 20):
        log.add(Probe(900.0 if now < 11 else 2.0), now)
    assert log.summarise(20, 1).upper_quartile_ms == 2


def test_response_time_is_unknown_if_every_probe_times_out() -> None:
    log = ResponseLog()
    for now in range(10):
        log.add(Probe(2_000.0, has_timed_out=True), now)
    assert log.summarise(10, 1) is None


def test_untimed_latency_probe_keeps_earlier_response_times_and_reports_that_ktui_was_too_busy() -> None:
    log = ResponseLog()
    for now in range(10):
        log.add(Probe(2.0), now)
    log.add(Probe(None), 10)
    assert log.error == "ktui was too busy to time the responses"
    assert log.summarise(10, 1).upper_quartile_ms == 2
