"""A refresh reaches every poller of a live cluster."""

import asyncio
import re
import time
from collections import Counter, defaultdict
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from ktui import adapters
from ktui.adapters.brokers.latency.poller import LatencyPoller
from ktui.adapters.common.poll_loop import PollLoop
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.connectors.poller import ConnectorPoller
from ktui.adapters.connectors.worker import ConnectWorker
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.mirror.poller import FlowPoller
from ktui.adapters.transactions.poller import TransactionPoller
from tests.support.network.distant_cluster import DistantCluster

pytestmark = pytest.mark.slow

START_UP_S = 5.0
"""The simulated time from which only a refresh starts a poll."""
OUTSIDE_THE_POLL_SOURCE = {
    "ConnectorPoller",
    "FlowPoller",
    "GroupPoller",
    "LatencyPoller",
    "TransactionPoller",
}


def test_refresh_makes_every_poller_poll_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    polls = Counter[str]()
    sleep = PollLoop._sleep_unless_hurried

    async def sleep_until_hurried(loop: PollLoop, seconds: float) -> None:
        await sleep(loop, seconds if time.monotonic() + seconds < START_UP_S else 3_600)
        polls[type(loop).__name__] += 1

    monkeypatch.setattr(PollLoop, "_sleep_unless_hurried", sleep_until_hurried)
    monkeypatch.setattr(ConnectWorker, "connectors", AsyncMock(return_value=()))
    brokers = DistantCluster(round_trip_s=0.01)

    async def scenario() -> None:
        cluster = make_cluster(replace(brokers.target, connect=(WebAddress("http://127.0.0.1:1"),)))
        running = asyncio.create_task(cluster.run(with_groups=True, with_connectors=True))
        await asyncio.sleep(30)
        pollers = {type(loop).__name__ for loop in cluster._loops}
        assert pollers > {*OUTSIDE_THE_POLL_SOURCE, "BrokersPoller", "RatesPoller"}
        found = Mock(transactions=["open"])
        monkeypatch.setattr(cluster.transactions, "_latest", found)  # Otherwise, it sees no reason to scan.
        monkeypatch.setattr(TransactionPoller, "scan", AsyncMock())
        polls.clear()
        await asyncio.sleep(1)
        assert not polls
        cluster.refresh()
        await asyncio.sleep(0.001)
        assert polls.keys() == pollers - {"EachControllerPoller"}  # It waits for an unhealthy quorum.
        running.cancel()
        await asyncio.wait([running])
        await cluster.close()
        assert not cluster._loops

    brokers.run(scenario(), monkeypatch)


def test_held_refresh_key_causes_one_poll_per_second(monkeypatch: pytest.MonkeyPatch) -> None:
    polled_at = defaultdict[type[PollLoop], list[float]](list)
    pause = PollLoop._pause

    async def noted_pause(loop: PollLoop, seconds: float) -> None:
        await pause(loop, seconds)
        polled_at[type(loop)].append(time.monotonic())

    monkeypatch.setattr(PollLoop, "_pause", noted_pause)
    monkeypatch.setattr(ConnectWorker, "connectors", AsyncMock(return_value=()))
    brokers = DistantCluster(round_trip_s=0.01)

    async def scenario() -> None:
        cluster = make_cluster(replace(brokers.target, connect=(WebAddress("http://127.0.0.1:1"),)))
        running = asyncio.create_task(cluster.run(with_groups=True, with_connectors=True))
        await asyncio.sleep(START_UP_S)
        polled_at.clear()
        for _ in range(6):
            cluster.refresh()
            last_press_at = time.monotonic()
            await asyncio.sleep(0.1)
        await asyncio.sleep(1)
        running.cancel()
        await asyncio.wait([running])
        await cluster.close()
        for kind in (ConnectorPoller, FlowPoller, LatencyPoller):
            assert len(polled_at[kind]) <= 2
            assert polled_at[kind][-1] >= last_press_at

    brokers.run(scenario(), monkeypatch)


def test_no_poller_has_a_loop_of_its_own() -> None:
    sources = (path.read_text() for path in Path(adapters.__file__).parent.rglob("*.py"))
    assert [name for text in sources for name in re.findall(r"^class (\w+Poller):", text, re.MULTILINE)] == []
