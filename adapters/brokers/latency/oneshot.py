"""Measures the brokers' latency for a command, more often than the console does and only for as long as needed."""

import asyncio
import time
from collections.abc import Callable
from typing import Final

from ktui.adapters.brokers.latency.model import LatencySnapshot
from ktui.adapters.brokers.latency.poller import LatencyPoller
from ktui.adapters.brokers.latency.responses import MIN_SAMPLES
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.polling.poller import PollState
from ktui.adapters.rates.exact import ExactRates
from ktui.adapters.rates.sampling.broker_counters import MetricsPoller

DEFAULT_DURATION_S: Final = 10.0
_PERIOD_S: Final = 0.15
_PROGRESS_INTERVAL_S: Final = 0.5


async def measure_latency(
    state: PollState,
    snapshot: Callable[[], ClusterSnapshot],
    duration_s: float | None,
    on_progress: Callable[[float, dict[int, float]], None],
) -> LatencySnapshot:
    """Measure for `duration_s`, or by default until every working broker and endpoint has given enough readings.

    `on_progress` receives the seconds that are left of the duration, and the wait for each awaited endpoint.
    """
    metrics = MetricsPoller(state, ExactRates(), snapshot)
    timeout_s = state.target.timeout_s
    poller = LatencyPoller(state, snapshot, metrics, period_s=_PERIOD_S, is_patient=True)
    ends_at = time.monotonic() + (duration_s or DEFAULT_DURATION_S)
    async with asyncio.TaskGroup() as tasks:
        running = [tasks.create_task(poller.run()), tasks.create_task(metrics.run())]
        while True:
            await asyncio.sleep(_PROGRESS_INTERVAL_S)
            latency = poller.assess()
            left_s = ends_at - time.monotonic()
            waits = {} if duration_s else _awaited_endpoints(poller, latency)
            awaits_probes = not duration_s and -left_s < MIN_SAMPLES * timeout_s and _lacks_probes(latency)
            if left_s <= 0 and not waits and not awaits_probes:
                break
            on_progress(max(left_s, 0.0), waits)
        for task in running:
            task.cancel()
    return latency


def _awaited_endpoints(poller: LatencyPoller, latency: LatencySnapshot) -> dict[int, float]:
    return {
        broker: each.metrics_wait_s
        for broker, each in latency.brokers.items()
        if each.metrics_wait_s is not None and poller.awaits_metrics(each)
    }


def _lacks_probes(latency: LatencySnapshot) -> bool:
    return any(not (each.response or each.response_error) for each in latency.brokers.values())
