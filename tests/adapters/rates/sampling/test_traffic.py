"""The traffic of polling message rates with the default settings."""

import asyncio
import random
import struct
import time
from collections.abc import Mapping
from typing import Final

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.primitive_types import uvarint, uvarint_bytes
from ktui.adapters.client.requests.offsets.wire import API_KEY, offsets_format
from ktui.adapters.common.addresses import Address
from ktui.adapters.polling.poller import PollState
from ktui.adapters.rates.sampling.idle_poller import IdleTopicsPoller
from ktui.adapters.rates.sampling.poller import RatesPoller
from tests.support.clusters.rates_cluster import cluster
from tests.support.clusters.stubs import StubLink, StubPool
from tests.support.virtual_time import run_virtual

VERSION: Final = 11
MEASURED_S: Final = 15.0
VISIBLE: Final = 40


class SimulatedLeader(StubLink):
    """Responds to ListOffsets at once, with some topics active, and counts the traffic."""

    def __init__(self, pool: SimulatedPool) -> None:
        self._pool = pool

    async def versions(self) -> Mapping[int, VersionRange]:
        return {API_KEY: VersionRange(1, VERSION)}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        answer = self._respond(body)
        self._pool.bytes += len(body) + len(answer)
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


class SimulatedPool(StubPool):
    """A pool of simulated leaders."""

    def __init__(self, active: set[str]) -> None:
        self.bytes = 0
        self._active = active
        self._began = time.monotonic()

    def link(self, _node: int | Address, _lane: Lane, *, timeout_s: float) -> SimulatedLeader:
        return SimulatedLeader(self)

    def offset(self, name: str) -> int:
        return int((time.monotonic() - self._began) * 1000) if name in self._active else 0

    def traffic(self) -> Mapping[Lane, object]:
        return {}


@pytest.mark.extended
@pytest.mark.parametrize(
    ("partitions", "per_topic", "brokers", "active", "warm_s"),
    [(10_000, 20, 6, 100, 6), (10_000, 3, 6, 1_000, 6), (200_000, 3, 30, 500, 40)],
)
def test_polling_message_rates_uses_less_than_300_kb_per_second(
    partitions, per_topic, brokers, active, warm_s, monkeypatch
) -> None:
    snapshot = cluster(partitions, per_topic, brokers)
    names = [topic.name for topic in snapshot.topics]

    async def bytes_per_s() -> float:
        pool = SimulatedPool(set(random.Random(2).sample(names, active)))
        poll = PollState(ConnectionConfig(), pool, pool, lambda events: None)
        poll.watched = frozenset(names[:VISIBLE])
        rates = RatesPoller(poll, lambda: snapshot)
        tasks = [asyncio.create_task(poller.run()) for poller in (rates, IdleTopicsPoller(rates))]
        await asyncio.sleep(warm_s)
        before = pool.bytes
        await asyncio.sleep(MEASURED_S)
        assert not any(task.done() for task in tasks)
        assert rates.view.topics.slots
        return (pool.bytes - before) / MEASURED_S

    assert 0 < run_virtual(bytes_per_s(), monkeypatch) < 300_000
