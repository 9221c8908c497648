"""A dead broker is flagged within two seconds among any number of brokers, and its outage keeps one start time."""

import asyncio
import random
from itertools import pairwise

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.errors import ConnectError
from ktui.adapters.watch.alerts.causes import problem_observations
from tests.adapters.live.failing_brokers import Cluster
from tests.support.outages.incident import contradictions, is_shown_up

pytestmark = pytest.mark.slow


@pytest.mark.extended(unless=["3"])
@pytest.mark.parametrize("count", [3, 30])
def test_killed_broker_is_flagged_within_two_seconds(monkeypatch: pytest.MonkeyPatch, count: int) -> None:
    cluster = Cluster(monkeypatch, count)
    chance = random.Random(count)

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
        observations = problem_observations(cluster.states[-1], lambda _: {})
        pending = {each.kind: each.hold_s for each in observations if not each.is_explained}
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
    assert not [each for state in cluster.states for each in state.problems.problems if each.subject.broker]
