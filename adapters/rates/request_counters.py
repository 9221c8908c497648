"""Parses the metrics that explain a broker's latency. As in `metrics_text.py`, names are matched by their parts."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import field
from enum import StrEnum
from typing import Final

from ktui.frozen import mutable

Sample = tuple[str, Mapping[str, str], float]
"""A metric's name, labels and value."""


class Phase(StrEnum):
    """A part of a request's time in the broker. `TOTAL` is the sum of the others, without `THROTTLE`."""

    TOTAL = "total"
    REQUEST_QUEUE = "request_queue"
    LOCAL = "local"
    REMOTE = "remote"
    RESPONSE_QUEUE = "response_queue"
    RESPONSE_SEND = "response_send"
    THROTTLE = "throttle"


_TIMER_ATTRIBUTES: Final = ("Count", "Mean", "50thPercentile")
JOLOKIA_READS: Final = {
    "kafka.network:type=RequestMetrics,name=*TimeMs,request=Produce": _TIMER_ATTRIBUTES,
    "kafka.network:type=RequestMetrics,name=ThrottleTimeMs,request=FetchConsumer,*": _TIMER_ATTRIBUTES,
    "kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent,*": ("Value",),
    "kafka.server:type=Produce,*": ("byte-rate", "throttle-time"),
    "kafka.server:type=Fetch,*": ("throttle-time",),
    "java.lang:type=GarbageCollector,*": ("CollectionTime",),
}
"""The attributes to read, by MBean pattern."""

_LINE_MARKERS: Final = ("roduce", "hrottle", "dle", "ollection")
_NOT_ALPHANUMERIC: Final = re.compile(r"[^a-z0-9]")
_PHASES: Final = {f"{phase.replace('_', '')}timems": phase for phase in Phase}
CONTROL_PLANE: Final = "controlplane"
"""The prefix of the threads behind `control.plane.listener.name`, which serve only the controller."""
_STATISTIC_LABELS: Final = frozenset({"quantile", "percentile", "aggregate", "attribute"})
_CONCURRENT_COLLECTORS: Final = ("Cycles", "ConcurrentMarkSweep")
"""The endings of collectors whose time includes work that does not pause the broker."""


@mutable
class Timer:
    """The exported statistics of one phase. The mean and the sum cover the broker's whole lifetime."""

    count: float | None = None
    sum_ms: float | None = None
    mean_ms: float | None = None
    median_ms: float | None = None

    @property
    def total_ms(self) -> float | None:
        """The time of all requests together, or None if the endpoint exports only percentiles."""
        if self.sum_ms is None and self.mean_ms is not None and self.count is not None:
            return self.mean_ms * self.count
        return self.sum_ms


@mutable
class RequestCounters:
    """One reading of a broker's latency metrics. Those that are not exported are None or absent."""

    produce: dict[Phase, Timer] = field(default_factory=dict)
    fetch_throttle: Timer = field(default_factory=Timer)
    """The other phases of a fetch mostly measure `fetch.max.wait.ms`."""
    network_idle: float | None = None
    gc_s: dict[str, float] = field(default_factory=dict)
    """The total pause time by collector."""
    client_bytes_in: defaultdict[str, float] = field(default_factory=lambda: defaultdict(float))
    """The bytes per second by client. A broker measures them only while a quota is set."""
    throttled_clients: set[str] = field(default_factory=set)


def may_be_request_metric(line: str) -> bool:
    """Return whether a line of Prometheus text is worth parsing."""
    return any(map(line.__contains__, _LINE_MARKERS))


def parse_request_counters(samples: Iterable[Sample]) -> RequestCounters:
    """Collect the latency metrics among a broker's samples."""
    counters = RequestCounters()
    for raw_name, raw_labels, value in samples:
        name = _normalise(raw_name)
        labels = {_normalise(key): text for key, text in raw_labels.items()}
        full_name = name + _normalise(labels.get("name", ""))
        if "requestmetrics" in name:
            if timer := _find_timer(counters, full_name, labels.get("request")):
                _set_statistic(timer, name, labels, value)
        elif "networkprocessoravgidle" in full_name and CONTROL_PLANE not in full_name:
            counters.network_idle = min(value, 1.0)
        elif name.endswith(("gccollectionsecondssum", "garbagecollectorcollectiontime")):
            collector = labels.get("gc") or labels.get("name", "")
            if not collector.endswith(_CONCURRENT_COLLECTORS):
                counters.gc_s[collector] = value if "seconds" in name else value / 1000
        elif value > 0 and (client := labels.get("clientid") or labels.get("user")):
            if name.endswith("throttletime"):
                counters.throttled_clients.add(client)
            elif name.endswith("byterate") and "produce" in name + labels.get("resource", "").lower():
                counters.client_bytes_in[client] += value
    return counters


def _find_timer(counters: RequestCounters, full_name: str, request: str | None) -> Timer | None:
    phase = next((phase for part, phase in _PHASES.items() if part in full_name), None)
    if request == "Produce" and phase is not None:
        return counters.produce.setdefault(phase, Timer())
    return counters.fetch_throttle if request == "FetchConsumer" and phase is Phase.THROTTLE else None


def _set_statistic(timer: Timer, name: str, labels: Mapping[str, str], value: float) -> None:
    if labels.get("quantile") in ("0.5", "0.50") or name.endswith("50thpercentile"):
        timer.median_ms = value
    elif name.endswith(("count", "total")):
        timer.count = value
    elif name.endswith("sum"):
        timer.sum_ms = value
    elif name.endswith("mean"):
        timer.mean_ms = value
    elif name.endswith("timems") and timer.count is None and _STATISTIC_LABELS.isdisjoint(labels):
        timer.count = value if value.is_integer() else None  # Confluent's rules give the count no suffix.


def _normalise(name: str) -> str:
    return _NOT_ALPHANUMERIC.sub("", name.lower())
