"""Probes every broker, and publishes the diagnosis of their response times and metrics."""

import asyncio
import random
import time
from collections import defaultdict
from collections.abc import Callable
from typing import Final

from ktui.adapters.brokers.latency.activity import ActivityLog
from ktui.adapters.brokers.latency.diagnosis import diagnose
from ktui.adapters.brokers.latency.model import BrokerLatency, Cause, LatencySnapshot
from ktui.adapters.brokers.latency.probe import probe
from ktui.adapters.brokers.latency.problems import SlowBrokerTracker
from ktui.adapters.brokers.latency.responses import ResponseLog
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.common.errors import AdapterError, ConnectError, NoResponseError
from ktui.adapters.common.poll_loop import PollLoop
from ktui.adapters.polling.poller import PollState
from ktui.adapters.rates.sleep import SleepDetector
lazy from ktui.adapters.rates.exact import BrokerCounters
lazy from ktui.adapters.rates.sampling.broker_counters import MetricsPoller

PERIOD_S: Final = 2.0
_BROKERS_PER_PERIOD: Final = 30
"""A larger cluster is probed less often, so that the cost stays the same."""
_MAX_PACE: Final = 10.0


class LatencyPoller(PollLoop):
    """Measures the brokers' latency until it is cancelled. A broker that hangs delays only its own probes."""

    _tasks: asyncio.TaskGroup
    _min_hurried_pause_s = PERIOD_S / 2  # A burst of probes would outweigh the rest of the window.

    def __init__(
        self,
        state: PollState,
        snapshot: Callable[[], ClusterSnapshot],
        metrics: MetricsPoller | None,
        *,
        publish: Callable[[LatencySnapshot], None] | None = None,
        period_s: float = PERIOD_S,
        is_patient: bool = False,
    ) -> None:
        """Subscribe to `metrics`, which the caller runs. `is_patient` gives all probes their own connections."""
        super().__init__()
        self._state = state
        self._publish = publish
        self._snapshot = snapshot
        self._metrics = metrics
        self._base_period_s = period_s
        self._is_patient = is_patient
        self._responses: defaultdict[tuple[int, str | None, int | None], ResponseLog] = defaultdict(
            ResponseLog
        )
        self._activity: defaultdict[int, ActivityLog] = defaultdict(ActivityLog)
        self._probing: set[int] = set()
        self._tracker = SlowBrokerTracker()
        self._last_causes: dict[int, Cause] = {}
        self._sleep = SleepDetector()
        if metrics is not None:
            metrics.on_reading = self._add_reading

    async def run(self) -> None:
        """Probe all brokers at the same instants, so that a delay on the shared network affects them alike."""
        await self._state.is_oriented.wait()
        self._probing.clear()
        async with asyncio.TaskGroup() as self._tasks:
            await self._poll_forever(self._pause_s())

    async def _step(self) -> float:
        await self._state.pool.gate.take_turn()
        if self._publish is not None:
            self._publish(self.assess())
        for broker in self._snapshot().brokers:
            if broker.id not in self._probing:
                self._probing.add(broker.id)
                self._tasks.create_task(self._probe(broker))
        return self._pause_s()

    def _pause_s(self) -> float:
        """Return a random pause. With a fixed period, the probes could keep missing periodic stalls."""
        return self._period_s() * random.uniform(0.5, 1.5)

    def assess(self) -> LatencySnapshot:
        """Diagnose the brokers from the measurements so far."""
        if self._sleep.has_slept():
            # The brokers' counters grew while the monotonic clock stood still, and the network may be another one.
            self._activity.clear()
            self._responses.clear()
        snapshot = self._snapshot()
        clock = time.monotonic()
        for gone in self._responses.keys() - map(_identity, snapshot.brokers):
            del self._responses[gone]
        verdicts = diagnose(
            [self._measurements(broker, clock) for broker in snapshot.brokers], snapshot.topics
        )
        slow_brokers = self._tracker.update(verdicts, clock, time.time())
        self._last_causes = self._last_causes | {slow.broker: slow.cause for slow in slow_brokers}
        return LatencySnapshot(verdicts, slow_brokers, self._last_causes)

    def awaits_metrics(self, latency: BrokerLatency) -> bool:
        """Return whether a broker's activity is still to come. A process that responds to nothing is not awaited."""
        if latency.activity or latency.metrics_error or latency.broker not in self._state.up:
            return False
        return (
            bool(latency.response) or not latency.response_error or self._activity[latency.broker].has_reading
        )

    def _period_s(self) -> float:
        size_factor = max(1.0, len(self._state.brokers) / _BROKERS_PER_PERIOD)
        return self._base_period_s * size_factor * min(self._state.pace, _MAX_PACE)

    async def _probe(self, broker: Broker) -> None:
        log = self._responses[_identity(broker)]
        pool = self._state.pool
        is_patient = self._is_patient or log.needs_patience or pool.silence_s(broker.id) > 0
        try:
            if broker.state is BrokerState.UP:
                outcome = await probe(pool, broker.id, self._state.target.timeout_s if is_patient else None)
                log.add(outcome, time.monotonic())
            else:
                log.interrupt(f"the broker is {broker.state}")
                self._activity.pop(broker.id, None)
        except AdapterError as error:
            log.interrupt(str(error))
            log.needs_patience = (
                error.is_silent if isinstance(error, ConnectError) else isinstance(error, NoResponseError)
            )
        finally:
            self._probing.discard(broker.id)

    def _add_reading(self, broker: int, counters: BrokerCounters, read_at: float, next_in_s: float) -> None:
        self._activity[broker].add(counters, read_at, next_in_s)

    def _measurements(self, broker: Broker, clock: float) -> BrokerLatency:
        log = self._responses[_identity(broker)]
        metrics = self._metrics
        metrics_error = metrics.errors.get(broker.id) if metrics else None
        if metrics_error:
            self._activity.pop(broker.id, None)
        return BrokerLatency(
            broker.id,
            log.summarise(clock, self._period_s()),
            self._activity[broker.id].current(clock),
            tuple(log.history_ms),
            log.error,
            metrics_error,
            metrics.wait_s(broker.id) if metrics else None,
        )


def _identity(broker: Broker) -> tuple[int, str | None, int | None]:
    """Return the key of a broker's history. At a new address, the broker may be at another distance."""
    return broker.id, broker.host, broker.port
