"""A console that has been idle for five minutes shows a fault within a second of one that is in use."""

import asyncio
from typing import Any, Final

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.polling import topics
from ktui.adapters.polling.rest import REST_PERIOD_S
from ktui.adapters.rates.sampling import poller as rates_poller
from tests.adapters.live.proxied_cluster import Proxied
from tests.support.network.distant_cluster import Values
from tests.support.virtual_time import seconds_until

pytestmark = pytest.mark.slow

IDLE_S: Final = 300
ACTIVE_S: Final = IDLE_S % 9 + 9
"""A short time that leaves the routine probes of three brokers in the same phase."""
BROKER_FAULTS: Final = ("killed", "killed-behind-proxy", "hung", "hung-behind-proxy")
HIDDEN: Final = "hidden"


class Cluster(Proxied):
    """Brokers with a topic that is off the screen."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *, may_describe_quorum: bool) -> None:
        super().__init__(monkeypatch)
        self.topics = {"orders": (2, 3, 1), HIDDEN: (1,)}
        self._is_isr_short = False
        monkeypatch.setattr(topics, "_RESTING_BYTES_PER_S", 10)
        monkeypatch.setattr(rates_poller, "_MIN_RESTING_BYTES", 0)
        monkeypatch.setattr(rates_poller, "_MIN_TOPICS_WITH_HISTORY", 0)
        if not may_describe_quorum:
            denial = {"error_code": ErrorCode.CLUSTER_AUTHORIZATION_FAILED}
            self.overrides.update({(broker, ApiKey.DESCRIBE_QUORUM): denial for broker in self.ids})

    def inject(self, fault: str, broker: int) -> None:
        match fault:
            case "killed":
                self.disconnect(broker, ConnectionRefusedError())
            case "killed-behind-proxy":
                self.kill(broker, "closes")
            case "hung" | "hung-behind-proxy":
                self.held.update((broker, key) for key in ApiKey)
                if fault == "hung-behind-proxy":  # Its health check fails, so it closes new connections.
                    self.closing.add(broker)
            case "new-leader":
                self.topics[HIDDEN] = (broker,)
            case "shrunken-isr":
                self._is_isr_short = True

    async def until_shown(self, fault: str, broker: int) -> float:
        if fault in BROKER_FAULTS:
            return await self.until(broker, is_up=False)

        def is_shown() -> bool:
            topic = self.states[-1].snapshot.topics.get(HIDDEN)
            return bool(topic.health.unhealthy) or column(topic.table, Column.LEADER)[0] == broker

        return await seconds_until(is_shown)

    def _metadata(self, request: Any, broker: int) -> Values:
        response = super()._metadata(request, broker)
        for topic in response["topics"]:
            if topic["name"] == HIDDEN and self._is_isr_short:
                topic["partitions"][0]["isr_nodes"] = (1, 3)
        return response


def _delay_s(
    fault: str, broker: int, phase: int, *, is_idle: bool, may_describe_quorum: bool = True
) -> float:
    delays_s: list[float] = []

    async def scenario() -> None:
        cluster.poll_state.watched = frozenset({"orders"})
        await asyncio.sleep((IDLE_S if is_idle else ACTIVE_S) + phase)
        assert cluster.poll_state.is_resting == is_idle
        cluster.poll_state.rests = is_idle
        cluster.inject(fault, broker)
        delays_s.append(await cluster.until_shown(fault, broker))

    with pytest.MonkeyPatch.context() as monkeypatch:
        cluster = Cluster(monkeypatch, may_describe_quorum=may_describe_quorum)
        cluster.watch(scenario)
    return delays_s[0]


@pytest.mark.extended(unless=["*-1-0"])
@pytest.mark.parametrize("phase", range(3))
@pytest.mark.parametrize("broker", [1, 2], ids=["1", "2"])
@pytest.mark.parametrize("fault", BROKER_FAULTS)
def test_idle_console_shows_a_failed_broker_as_soon_as_an_active_one(
    fault: str, broker: int, phase: int
) -> None:
    assert _delay_s(fault, broker, phase, is_idle=True) <= _delay_s(fault, broker, phase, is_idle=False) + 0.1


@pytest.mark.extended(unless=["*-quorum-*"])
@pytest.mark.parametrize("phase", range(REST_PERIOD_S))
@pytest.mark.parametrize("may_describe_quorum", [True, False], ids=["quorum", "denied"])
@pytest.mark.parametrize("fault", ["new-leader", "shrunken-isr"])
def test_idle_console_shows_a_change_of_an_off_screen_topic_within_a_second_of_an_active_one(
    fault: str, may_describe_quorum: bool, phase: int
) -> None:
    idle_s, active_s = (
        _delay_s(fault, 2, phase, is_idle=is_idle, may_describe_quorum=may_describe_quorum)
        for is_idle in (True, False)
    )
    assert idle_s <= active_s + 1.1
