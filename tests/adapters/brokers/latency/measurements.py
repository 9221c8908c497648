"""Builds diagnoses from invented measurements."""

from collections.abc import Iterable
from typing import Any, Final

from ktui.adapters.brokers.latency.diagnosis import diagnose
from ktui.adapters.brokers.latency.model import Activity, BrokerLatency, ResponseTimes
from ktui.adapters.brokers.latency.probe import Probe
from ktui.adapters.brokers.latency.responses import ResponseLog
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.rates.request_counters import Phase
from tests.support.clusters.tables import build_table

FAST: Final = (2.0,) * 20
FAR: Final = (152.0,) * 20
STALLING: Final = (2.0, 90.0, 180.0, 270.0) * 5
_TABLE: Final = build_table(Partition(index, index + 1, 0, (1, 2, 3), (1, 2, 3), (), 0) for index in range(3))


def responses(times: Iterable[float], period_s: float = 2.0) -> ResponseTimes | None:
    log = ResponseLog()
    now = 0.0
    for ms in times:
        log.add(Probe(ms), now := now + period_s + ms / 1000)
    return log.summarise(now, period_s)


def activity(**values: Any) -> Activity:
    """Return a healthy broker's activity, with these phases and fields changed."""
    phases = {phase: values.pop(phase.value, 1.0) for phase in Phase}
    healthy = {
        "produce_requests": 100,
        "throttle_ms": 0,
        "handler_idle": 0.9,
        "network_idle": 0.9,
        "gc_share": 0,
    }
    return Activity(produce_ms=phases, **healthy | values)


def diagnosed(
    *brokers: tuple[float, ...] | Activity | tuple[tuple[float, ...], Activity],
) -> dict[int, BrokerLatency]:
    """Diagnose brokers 1, 2 and so on, each given by its response times, its activity, or both."""
    measured = []
    for broker, given in enumerate(brokers, 1):
        times, work = (
            (FAST, given) if isinstance(given, Activity) else given if len(given) == 2 else (given, None)
        )
        measured.append(BrokerLatency(broker, responses(times), work, times, metrics_wait_s=work and 1.0))
    return diagnose(measured, TopicMap.of([Topic("orders", None, False, _TABLE)]))
