"""A dead broker is flagged within two seconds among any number of brokers, and its outage keeps one start time."""

from __future__ import annotations

import asyncio
import random
import socket
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable
from itertools import pairwise
from typing import Any

import pytest

from ktui.adapters.alerts.causes import problem_sightings
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import ConnectError
from ktui.adapters.live.connect import make_cluster
from ktui.adapters.live.state_publisher import ClusterState, StateListener
from ktui.adapters.polling import liveness
from ktui.adapters.tunnels.tunnel import TunnelError
from ktui.tui.problems.verdict import health_verdict
from tests.support.network import simulated_cluster
from tests.support.network.simulated_cluster import SimulatedCluster, Values
from tests.support.outages.incident import contradictions, is_shown_up
from tests.support.virtual_time import seconds_until


class Cluster(SimulatedCluster, StateListener):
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
        self._monkeypatch, self._ping = monkeypatch, liveness.ping
        handlers = {ApiKey.DESCRIBE_CLUSTER: self._describe, ApiKey.LIST_TRANSACTIONS: lambda *_: {}}
        monkeypatch.setattr(simulated_cluster, "BROKERS", self.ids)
        monkeypatch.setattr(simulated_cluster, "_HANDLERS", {**simulated_cluster._HANDLERS, **handlers})
        monkeypatch.setattr(liveness, "ping", self._count_probe)

    def picture(self, picture: ClusterState) -> None:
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
            cluster.pictures.listen(self)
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
                {**each, "is_fenced": each["port"] in self.fenced} for each in simulated_cluster._brokers()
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


@pytest.mark.thorough_except("3")
@pytest.mark.parametrize("count", [3, 30])
def test_killed_broker_is_flagged_within_two_seconds(monkeypatch: pytest.MonkeyPatch, count: int) -> None:
    cluster, chance = Cluster(monkeypatch, count), random.Random(count)

    async def scenario() -> None:
        await asyncio.sleep(70)  # Polling has slowed down, and unused connections are closed.
        for broker in chance.choices(cluster.ids, k=10):
            await asyncio.sleep(chance.uniform(1, 4))
            cluster.disconnect(broker, ConnectionRefusedError())
            assert await cluster.until(broker, is_up=False) <= 2
            assert cluster.header == f"broker {broker} refuses connections"
            await asyncio.sleep(2)
            cluster.dial_errors.clear()
            await cluster.until(broker, is_up=True)

    cluster.watch(scenario)
    assert min(later - at for times in cluster.probes.values() for at, later in pairwise(times)) > 0.85


@pytest.mark.parametrize("pace", [1, 10])
def test_failed_rack_is_flagged_without_polling_the_survivors_once_per_broker(
    monkeypatch: pytest.MonkeyPatch, pace: int
) -> None:
    cluster = Cluster(monkeypatch, 12)
    rack = cluster.ids[4:]

    async def scenario() -> None:
        cluster.poll_state.pace = pace
        await asyncio.sleep(7)  # Polls are due at multiples of the interval, so the next slow one is far off.
        cluster.requests.clear()
        for broker in rack:
            cluster.disconnect(broker, ConnectionRefusedError())
            await asyncio.sleep(0.1)
        await asyncio.sleep(1)
        assert not any(is_shown_up(cluster.states[-1], broker) for broker in rack)
        polls = [each for each in cluster.requests if (each.api, each.broker) == ("DescribeLogDirs", 1)]
        assert 1 <= len(polls) <= 3

    cluster.watch(scenario)


@pytest.mark.parametrize("isr_lead_s", [0, 2])
@pytest.mark.parametrize(("broker", "hangs"), [(1, False), (2, False), (2, True)])
def test_every_state_of_an_outage_has_one_cause_and_one_start(
    monkeypatch: pytest.MonkeyPatch, broker: int, hangs: bool, isr_lead_s: int
) -> None:
    cluster = Cluster(monkeypatch)

    async def scenario() -> None:
        if hangs:
            cluster.held.update((broker, key) for key in ApiKey)
        else:
            cluster.disconnect(broker, ConnectionRefusedError())
        await asyncio.sleep(9)
        cluster.out_of_sync.add(broker)
        await asyncio.sleep(isr_lead_s)
        cluster.fenced.add(broker)
        await asyncio.sleep(10)
        assert cluster.header == f"broker {broker} is down"
        restarted = len(cluster.states)
        if broker == 1:  # As in ZooKeeper mode, it is listed before it listens.
            cluster.fenced.clear()
            await asyncio.sleep(3)
        for fault in (cluster.held, cluster.dial_errors, cluster.fenced, cluster.out_of_sync):
            fault.clear()
            await asyncio.sleep(4)
        assert cluster.header.startswith("OK")
        assert not [*contradictions(cluster.states, restarted, broker)]
        assert not any(state.snapshot.topics.health.offline for state in cluster.states)

    cluster.watch(scenario)


def test_silent_broker_that_is_never_fenced_does_not_delay_the_alerts_of_its_topics(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = Cluster(monkeypatch)

    async def scenario() -> None:
        cluster.disconnect(2, ConnectionRefusedError())
        cluster.out_of_sync.update((2, 3))
        await asyncio.sleep(29)
        sightings = problem_sightings(cluster.states[-1], lambda _: {})
        pending = {each.kind: each.hold_s for each in sightings if not each.is_explained}
        assert pending["broker-not-responding"] == 300
        assert pending.keys() & {"under-min-isr", "broker-catching-up"}

    cluster.watch(scenario)


def test_closed_idle_connections_blame_no_broker_and_cause_ever_fewer_probes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    cluster = Cluster(monkeypatch)

    async def scenario() -> None:
        for _ in range(60):
            cluster.disconnect(2)
            await asyncio.sleep(1)

    cluster.watch(scenario)
    assert all(is_shown_up(state, 2) for state in cluster.states)
    assert 0 < len(cluster.probes[2]) - len(cluster.probes[3]) <= 8


def test_flood_of_refused_connections_causes_one_probe_per_second(monkeypatch: pytest.MonkeyPatch) -> None:
    cluster = Cluster(monkeypatch)

    async def scenario() -> None:
        cluster.dial_errors[2] = ConnectionRefusedError()  # Its open connections work, so it is never silent.
        cluster.probes.clear()
        for _ in range(50):
            with pytest.raises(ConnectError):
                await cluster.poll_state.pool.open(2, timeout_s=1)
            await asyncio.sleep(0.1)

    cluster.watch(scenario)
    assert 4 <= len(cluster.probes[2]) <= 6
    assert all(is_shown_up(state, 2) for state in cluster.states)


@pytest.mark.parametrize("brokers", [(2,), (1, 2, 3)])
def test_dropped_tunnel_blames_no_broker(monkeypatch: pytest.MonkeyPatch, brokers: tuple[int, ...]) -> None:
    cluster = Cluster(monkeypatch)

    async def scenario() -> None:
        cluster.dial_errors = dict.fromkeys(cluster.ids, TunnelError("the tunnel has closed"))
        for broker in brokers:
            cluster.disconnect(broker)
        await asyncio.sleep(10)
        cluster.dial_errors.clear()
        await asyncio.sleep(10)

    cluster.watch(scenario)
    assert not [each for state in cluster.states for each in state.problems.problems if each.about.broker]
