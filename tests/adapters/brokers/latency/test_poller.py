"""What the latency poller concludes over time."""

import time
from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.brokers.latency import poller
from ktui.adapters.brokers.latency.model import LatencySnapshot
from ktui.adapters.brokers.latency.probe import Probe
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.rates import sleep
from ktui.adapters.rates.exact import BrokerCounters
from ktui.adapters.rates.request_counters import RequestCounters
from tests.adapters.brokers.latency.measurements import FAR, FAST, STALLING

BROKERS = tuple(Broker(each, "127.0.0.1", each, None, BrokerState.UP) for each in (1, 2))


class Simulation:
    """A poller of two brokers on a simulated clock. Broker 1 is always fast."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.clock = 0.0
        self.epoch = time.time()
        self.gc_s = 0.0
        clocks = SimpleNamespace(monotonic=lambda: self.clock, time=lambda: self.epoch + self.clock)
        for module in (poller, sleep):
            monkeypatch.setattr(module, "time", clocks)
        self.metrics: Any = SimpleNamespace(errors={}, wait_s=lambda _: 0.0)
        state: Any = SimpleNamespace(brokers=BROKERS, pace=1.0)
        self.poller = poller.LatencyPoller(state, lambda: ClusterSnapshot(brokers=BROKERS), self.metrics)

    def run(self, times_ms: tuple[float, ...], gc_share: float = 0.0) -> LatencySnapshot:
        """Measure broker 2 every two seconds, and return the last diagnosis."""
        for ms in times_ms:
            self.clock += 2
            self.gc_s += 2 * gc_share
            counters = BrokerCounters(requests=RequestCounters(gc_s={"G1": self.gc_s}))
            self.metrics.on_reading(2, counters, self.clock, 2)
            for broker, response_ms in zip(BROKERS, (2.0, ms), strict=True):
                self.poller._responses[poller._identity(broker)].add(Probe(response_ms), self.clock)
            latency = self.poller.assess()
        return latency


def test_latency_measurements_are_discarded_after_the_host_wakes_from_sleep(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    simulation = Simulation(monkeypatch)
    simulation.run(FAST)
    simulation.epoch += 3_600
    simulation.gc_s += 36
    assert simulation.run(FAR[:3]).brokers[2].activity.gc_share == 0
    assert simulation.run(FAR).brokers[2].is_slow is None


@pytest.mark.parametrize(("times_ms", "gc_share", "recovers"), [(STALLING, 0, True), (FAST, 0.5, False)])
def test_gc_pause_warning_does_not_clear_while_broker_metrics_are_unavailable(
    monkeypatch: pytest.MonkeyPatch, times_ms: tuple[float, ...], gc_share: float, recovers: bool
) -> None:
    simulation = Simulation(monkeypatch)
    assert simulation.run(times_ms * 3, gc_share).slow_brokers
    simulation.metrics.errors[2] = "connection refused"
    assert simulation.run(FAST * 2).has_recovered(2) is recovers
