"""Simulated brokers that can fail, with a console that watches them."""

import asyncio
import socket
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.live.state_publisher import ClusterState, StateListener
from ktui.adapters.polling import liveness
from ktui.tui.problems.verdict import health_verdict
from tests.support.network import distant_cluster
from tests.support.network.distant_cluster import DistantCluster, Values
from tests.support.outages.incident import is_shown_up
from tests.support.virtual_time import seconds_until


class Cluster(DistantCluster, StateListener):
    """Brokers that can die, and every state of a console that watches them. Only the first three lead partitions."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, count: int = 3) -> None:
        self.ids = (1, 2, 3, *range(104, 101 + count))
        super().__init__(0.01, dict.fromkeys(self.ids, "cluster-a"))
        self.dial_errors: dict[int, Exception] = {}
        self.fenced: set[int] = set()
        self.out_of_sync: set[int] = set()
        self.states: list[ClusterState] = []
        self.probes: defaultdict[int, list[float]] = defaultdict(list)
        self._serving: defaultdict[int, list[Any]] = defaultdict(list)
        self._monkeypatch = monkeypatch
        self._ping = liveness.ping
        handlers = {ApiKey.DESCRIBE_CLUSTER: self._describe, ApiKey.LIST_TRANSACTIONS: lambda *_: {}}
        monkeypatch.setattr(distant_cluster, "BROKERS", self.ids)
        monkeypatch.setattr(distant_cluster, "_HANDLERS", {**distant_cluster._HANDLERS, **handlers})
        monkeypatch.setattr(liveness, "ping", self._count_probe)

    def on_state(self, picture: ClusterState) -> None:
        self.states.append(picture)

    @property
    def header(self) -> str:
        return health_verdict(self.states[-1].snapshot, self.states[-1].problems).words

    def disconnect(self, broker: int, error: Exception | None = None) -> None:
        """Close a broker's connections, and fail new ones with `error`."""
        if error is not None:
            self.dial_errors[broker] = error
        for task in self._serving.pop(broker, ()):
            task.cancel()

    async def until(self, broker: int, *, is_up: bool) -> float:
        return await seconds_until(lambda: is_shown_up(self.states[-1], broker) == is_up)

    def watch(self, scenario: Callable[[], Awaitable[None]]) -> None:
        async def work() -> None:
            cluster = make_cluster(self.target)
            self.poll_state = cluster.poll.state
            self.poll_state.rests = True
            cluster.publisher.listen(self)
            running = asyncio.create_task(cluster.run(with_groups=False))
            try:
                await asyncio.sleep(5.5)
                del self.states[:-1]
                await scenario()
            finally:
                running.cancel()
                await asyncio.wait([running])
                await cluster.close()

        self.run(work(), self._monkeypatch)

    async def _count_probe(self, link: Any) -> float:
        self.probes[link.address.port].append(time.monotonic())
        return await self._ping(link)

    async def _dial(self, found: Any, progress: Any) -> socket.socket:
        if (error := self.dial_errors.get(found[0][1][1])) is not None:
            raise error.with_traceback(None)
        return await super()._dial(found, progress)

    async def _serve(self, sock: socket.socket, broker: int, connection: int) -> None:
        if broker in self.dial_errors:
            return sock.close()
        self._serving[broker].append(asyncio.current_task())
        return await super()._serve(sock, broker, connection)

    def _describe(self, request: Any, broker: int) -> Values:
        return {
            "brokers": [
                {**each, "is_fenced": each["port"] in self.fenced} for each in distant_cluster._brokers()
            ]
        }

    def _metadata(self, request: Any, broker: int) -> Values:
        response = super()._metadata(request, broker)
        isr = tuple(each for each in self.ids if each not in self.out_of_sync)
        for row in (row for topic in response["topics"] for row in topic.get("partitions", ())):
            row.update(isr_nodes=isr, leader_id=row["leader_id"] if row["leader_id"] in isr else isr[0])
        return {
            **response,
            "brokers": [each for each in response["brokers"] if each["port"] not in self.fenced],
        }
