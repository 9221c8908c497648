"""Parse a broker's JMX counters from Prometheus text or a Jolokia JSON response.

Prometheus metric names depend on exporter rules that differ between sites, so they are matched by their parts.
For example, `kafka_server_brokertopicmetrics_bytesin_total{topic="t"}` and
`kafka_server_BrokerTopicMetrics_Count{name="BytesInPerSec",topic="t"}` are the same metric.
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from math import isfinite
from typing import Any, Final

from ktui.adapters.rates.exact import MAX_IDLE_RATIO, BrokerCounters
from ktui.adapters.rates.request_counters import (
    CONTROL_PLANE,
    JOLOKIA_READS,
    RequestCounters,
    Sample,
    may_be_request_metric,
    parse_request_counters,
)

_LINE: Final = re.compile(r"^([a-zA-Z_:][\w:]*)(?:\{(.*)\})?\s+(\S+)")
_LABEL: Final = re.compile(r'([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"')
_NOT_ALPHANUMERIC: Final = re.compile(r"[^a-z0-9]")
_IGNORED_METRICS: Final = ("replicationbytes", "reassignmentbytes", "rejectedbytes")
_COUNTER_SUFFIXES: Final = ("total", "count")
_IDLE: Final = "requesthandleravgidle"
_CONTROLLER_IDLE: Final = f"controller{_IDLE}"
"""Since Kafka 4.2, a combined node has one metric per handler pool, plus one for both pools (KIP-1207)."""
_BROKER_IDLE: Final = f"broker{_IDLE}"
_IDLE_SUFFIXES: Final = ("percent", "oneminuterate", "idle")
_MIN_IDLE_NS: Final = 1e6
"""A running broker has been idle for longer than this, and neither a ratio nor a percentage gets near it."""
_BARE_BYTES: Final = ("bytesinpersec", "bytesoutpersec")

BYTES_IN: Final = "kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec"
BYTES_OUT: Final = "kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec"
HANDLER_IDLE: Final = "kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent"
_HANDLER_POOLS: Final = "kafka.server:type=KafkaRequestHandlerPool,name=*RequestHandlerAvgIdlePercent"
_MBEAN_TAG: Final = re.compile(r'[:,]([\w-]+)=("(?:[^"\\]|\\.)*"|[^,]*)')


@dataclass(slots=True)
class _CountersBuilder:
    """An accumulator for the metric values found while parsing one response."""

    bytes_in: float | None = None
    bytes_out: float | None = None
    topic_in: dict[str, float] = field(default_factory=dict)
    topic_out: dict[str, float] = field(default_factory=dict)
    idle: float | None = None
    idle_ns: float | None = None
    bare_bytes: list[tuple[bool, str | None, float]] = field(default_factory=list)
    """The direction, topic and value of byte metrics whose names have no statistic."""
    is_of_broker: bool = False
    """Whether the idle values come from the metric that covers only the broker's handler pool."""

    def put(self, *, is_in: bool, topic: str | None, value: float) -> None:
        """Store a bytes-in or bytes-out counter for a topic, or for the whole broker if `topic` is None."""
        if topic is not None:
            (self.topic_in if is_in else self.topic_out)[topic] = value
        elif is_in:
            self.bytes_in = value
        else:
            self.bytes_out = value

    def counters(self, requests: RequestCounters) -> BrokerCounters:
        """Build the broker's counters from the collected values."""
        has_counters = self.topic_in or self.topic_out or (self.bytes_in, self.bytes_out) != (None, None)
        # Confluent's rules export the counters under these names. Other rules export rates, which have fractions.
        if not has_counters and all(value.is_integer() for _, _, value in self.bare_bytes):
            for is_in, topic, value in self.bare_bytes:
                self.put(is_in=is_in, topic=topic, value=value)
        return BrokerCounters(
            bytes_in=_total_or_sum(self.bytes_in, self.topic_in),
            bytes_out=_total_or_sum(self.bytes_out, self.topic_out),
            topic_bytes_in=self.topic_in,
            topic_bytes_out=self.topic_out,
            handler_idle=self.idle,
            handler_idle_ns=self.idle_ns,
            is_idle_of_broker_pool=self.is_of_broker,
            requests=requests,
        )

    def put_idle(self, full_name: str, normalised: str, value: float) -> None:
        """Store a handler idle metric, preferring the broker's pool over the combined broker and controller pools.

        `normalised` is the normalised metric name, and `full_name` is that name followed by its `name` label.
        """
        is_of_broker = _BROKER_IDLE in full_name
        if _CONTROLLER_IDLE in full_name or (self.is_of_broker and not is_of_broker):
            return
        if is_of_broker and not self.is_of_broker:
            self.is_of_broker = True
            self.idle = None
            self.idle_ns = None
        if not normalised.endswith((*_COUNTER_SUFFIXES, *_IDLE_SUFFIXES)):
            return
        # The suffix proves nothing: Confluent's rules name the ratio `_total`, and give the counter no suffix.
        if value >= _MIN_IDLE_NS or normalised.endswith("count"):
            self.idle_ns = value
        elif 0 <= value <= MAX_IDLE_RATIO:
            self.idle = min(value, 1.0)


def _total_or_sum(reported: float | None, topics: Mapping[str, float]) -> float | None:
    """Return the reported total, or the sum over all topics if the exporter omits the total."""
    return sum(topics.values()) if reported is None and topics else reported


def parse_prometheus(lines: Iterable[str]) -> BrokerCounters:
    """Parse a broker's counters from Prometheus text. Counters that are not exported are None."""
    builder = _CountersBuilder()
    lines = list(lines)
    for name, labels, value in prometheus_samples(line for line in lines if "ytes" in line or "dle" in line):
        _collect_sample(name, labels, value, builder)
    return builder.counters(parse_request_counters(prometheus_samples(filter(may_be_request_metric, lines))))


def prometheus_samples(lines: Iterable[str]) -> Iterator[tuple[str, Mapping[str, str], float]]:
    """Yield the name, labels and value of each sample, skipping comments and malformed lines."""
    for line in lines:
        match = _LINE.match(line)
        if match is not None and (value := _parse_float(match[3])) is not None:
            yield match[1], dict(_LABEL.findall(match[2] or "")), value


def _collect_sample(name: str, labels: Mapping[str, str], value: float, builder: _CountersBuilder) -> None:
    """Add one Prometheus sample to the builder if it is a byte counter or a handler idle metric."""
    normalised = _NOT_ALPHANUMERIC.sub("", name.lower())
    full_name = normalised + _NOT_ALPHANUMERIC.sub("", labels.get("name", "").lower())
    if _IDLE in full_name:
        if CONTROL_PLANE not in full_name:
            builder.put_idle(full_name, normalised, value)
        return
    if "brokertopicmetrics" not in normalised or any(other in full_name for other in _IGNORED_METRICS):
        return
    is_in = "bytesin" in full_name
    topic = labels.get("topic") or None
    if normalised.endswith(_BARE_BYTES):
        builder.bare_bytes.append((is_in, topic, value))
    elif normalised.endswith(_COUNTER_SUFFIXES) and (is_in or "bytesout" in full_name):
        builder.put(is_in=is_in, topic=topic, value=value)


def _parse_float(text: str) -> float | None:
    """Return the text as a float, or None if it is not a finite number."""
    try:
        value = float(text)
    except ValueError:
        return None
    return value if isfinite(value) else None


def jolokia_request() -> bytes:
    """Return the body of a Jolokia bulk read request for the byte counters and the handler idle ratio."""
    reads = [
        {"type": "read", "mbean": mbean + pattern, "attribute": "Count"}
        for mbean in (BYTES_IN, BYTES_OUT)
        for pattern in ("", ",topic=*")
    ]
    reads.append({"type": "read", "mbean": HANDLER_IDLE, "attribute": "OneMinuteRate"})
    return json.dumps(reads).encode()


def full_jolokia_request() -> bytes:
    """Return `jolokia_request` with added reads for each handler pool and the latency metrics."""
    reads = [
        {"type": "read", "mbean": mbean, "attribute": attributes}
        for mbean, attributes in {_HANDLER_POOLS: ("Count",), **JOLOKIA_READS}.items()
    ]
    return json.dumps([*json.loads(jolokia_request()), *reads]).encode()


def parse_jolokia(text: str) -> BrokerCounters:
    """Parse a broker's counters from the response to `jolokia_request` or `full_jolokia_request`.

    Raises ValueError if the text is not a Jolokia response.
    """
    responses = json.loads(text)
    if not isinstance(responses, list) or not all(isinstance(response, dict) for response in responses):
        raise ValueError("not a Jolokia response")
    builder = _CountersBuilder()
    for response in responses:
        request = response.get("request")
        mbean = str(request.get("mbean", "")) if isinstance(request, dict) else ""
        if isinstance(value := response.get("value"), int | float):
            if "RequestHandlerAvgIdlePercent" in mbean:
                builder.idle = min(max(value, 0.0), 1.0) if value <= MAX_IDLE_RATIO else None
            elif "BytesInPerSec" in mbean or "BytesOutPerSec" in mbean:
                builder.put(is_in="BytesInPerSec" in mbean, topic=None, value=float(value))
    samples = list(jolokia_samples(responses))
    for sample in samples:
        _collect_sample(*sample, builder)
    return builder.counters(parse_request_counters(samples))


def jolokia_samples(responses: Iterable[Any]) -> Iterator[Sample]:
    """Yield the numbers in the responses to pattern reads, named as by a JMX exporter without rules."""
    for response in responses:
        mbeans = response.get("value") if isinstance(response, dict) else None
        for mbean, attributes in mbeans.items() if isinstance(mbeans, dict) else ():
            tags = {key: text.strip('"') for key, text in _MBEAN_TAG.findall(mbean)}
            for attribute, value in attributes.items() if isinstance(attributes, dict) else ():
                if isinstance(value, int | float) and isfinite(value):
                    yield f"{mbean.partition(':')[0]}_{tags.get('type')}_{attribute}", tags, float(value)
