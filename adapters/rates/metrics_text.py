"""Parse a broker's JMX counters from Prometheus text or a Jolokia JSON response.

Prometheus metric names depend on exporter rules that differ between sites, so they are matched by their parts.
For example, `kafka_server_brokertopicmetrics_bytesin_total{topic="t"}` and
`kafka_server_BrokerTopicMetrics_Count{name="BytesInPerSec",topic="t"}` are the same metric.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from ktui.adapters.rates.exact import Counters

_LINE: Final = re.compile(r"^([a-zA-Z_:][\w:]*)(?:\{(.*)\})?\s+(\S+)")
_LABEL: Final = re.compile(r'([a-zA-Z_]\w*)="((?:[^"\\]|\\.)*)"')
_NOT_ALPHANUMERIC: Final = re.compile(r"[^a-z0-9]")
_OTHERS: Final = ("replicationbytes", "reassignmentbytes", "rejectedbytes")
_COUNTERS: Final = ("total", "count")
_IDLE: Final = "requesthandleravgidle"
_OF_CONTROLLER: Final = f"controller{_IDLE}"
"""Since Kafka 4.2, a combined node has one metric per handler pool, plus one for both pools (KIP-1207)."""
_OF_BROKER: Final = f"broker{_IDLE}"
_IDLE_ENDS: Final = ("percent", "oneminuterate", "idle")
_MOST_IDLE: Final = 1.2
"""The highest accepted idle ratio. The broker's own meter can slightly exceed 1."""

BYTES_IN: Final = "kafka.server:type=BrokerTopicMetrics,name=BytesInPerSec"
BYTES_OUT: Final = "kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec"
HANDLER_IDLE: Final = "kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent"
_TOPIC: Final = re.compile(r'[:,]topic=("(?:[^"\\]|\\.)*"|[^,]+)')


@dataclass(slots=True)
class _Found:
    """An accumulator for the metric values found while parsing one response."""

    bytes_in: float | None = None
    bytes_out: float | None = None
    topic_in: dict[str, float] = field(default_factory=dict)
    topic_out: dict[str, float] = field(default_factory=dict)
    idle: float | None = None
    idle_ns: float | None = None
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

    def counters(self) -> Counters:
        """Build the broker's counters from the collected values."""
        return Counters(
            _total(self.bytes_in, self.topic_in),
            _total(self.bytes_out, self.topic_out),
            self.topic_in,
            self.topic_out,
            self.idle,
            self.idle_ns,
        )

    def put_idle(self, what: str, plain: str, value: float) -> None:
        """Store a handler idle metric, preferring the broker's pool over the combined broker and controller pools.

        `plain` is the normalised metric name, and `what` is that name followed by its `name` label.
        """
        is_of_broker = _OF_BROKER in what
        if _OF_CONTROLLER in what or (self.is_of_broker and not is_of_broker):
            return
        if is_of_broker and not self.is_of_broker:
            self.is_of_broker, self.idle, self.idle_ns = True, None, None
        if plain.endswith(_COUNTERS):
            self.idle_ns = value
        elif plain.endswith(_IDLE_ENDS) and 0 <= value <= _MOST_IDLE:
            self.idle = min(value, 1.0)


def _total(told: float | None, topics: Mapping[str, float]) -> float | None:
    """Return the reported total, or the sum over all topics if the exporter omits the total."""
    return sum(topics.values()) if told is None and topics else told


def parse_prometheus(lines: Iterable[str]) -> Counters:
    """Parse a broker's counters from Prometheus text. Counters that are not exported are None."""
    found = _Found()
    for line in lines:
        if line.startswith("#") or ("ytes" not in line and "dle" not in line):
            continue
        match = _LINE.match(line)
        value = _number(match[3]) if match else None
        if match is None or value is None:
            continue
        _take(match[1], dict(_LABEL.findall(match[2] or "")), value, found)
    return found.counters()


def _take(name: str, labels: Mapping[str, str], value: float, found: _Found) -> None:
    """Add one Prometheus sample to the builder if it is a byte counter or a handler idle metric."""
    plain = _NOT_ALPHANUMERIC.sub("", name.lower())
    what = plain + _NOT_ALPHANUMERIC.sub("", labels.get("name", "").lower())
    if _IDLE in what:
        found.put_idle(what, plain, value)
        return
    is_counter = plain.endswith(_COUNTERS) and "brokertopicmetrics" in plain
    if not is_counter or any(other in what for other in _OTHERS):
        return
    for part, is_in in (("bytesin", True), ("bytesout", False)):
        if part in what:
            found.put(is_in=is_in, topic=labels.get("topic") or None, value=value)


def _number(text: str) -> float | None:
    """Return the text as a float, or None if it is invalid or NaN."""
    try:
        value = float(text)
    except ValueError:
        return None
    return value if value == value else None


def jolokia_request() -> bytes:
    """Return the body of a Jolokia bulk read request for the byte counters and the handler idle ratio."""
    reads = [
        {"type": "read", "mbean": mbean + pattern, "attribute": "Count"}
        for mbean in (BYTES_IN, BYTES_OUT)
        for pattern in ("", ",topic=*")
    ]
    reads.append({"type": "read", "mbean": HANDLER_IDLE, "attribute": "OneMinuteRate"})
    return json.dumps(reads).encode()


def parse_jolokia(text: str) -> Counters:
    """Parse a broker's counters from the response to `jolokia_request`.

    Raises ValueError if the text is not a Jolokia response.
    """
    answers = json.loads(text)
    if not isinstance(answers, list) or not all(isinstance(answer, dict) for answer in answers):
        raise ValueError("not a Jolokia response")
    found = _Found()
    for answer in answers:
        request = answer.get("request")
        mbean = str(request.get("mbean", "")) if isinstance(request, dict) else ""
        for topic, value in _values(answer.get("value")):
            if "RequestHandlerAvgIdlePercent" in mbean:
                found.idle = min(max(value, 0.0), 1.0)
            elif "BytesInPerSec" in mbean or "BytesOutPerSec" in mbean:
                found.put(is_in="BytesInPerSec" in mbean, topic=topic, value=value)
    return found.counters()


def _values(value: Any) -> Iterator[tuple[str | None, float]]:
    """Yield (topic, number) pairs from the value of a Jolokia response.

    The value is either a single number, which has no topic, or the attributes of each MBean that matched a
    pattern.
    """
    if isinstance(value, int | float):
        yield None, float(value)
    elif isinstance(value, dict):
        for mbean, attributes in value.items():
            topic = _TOPIC.search(str(mbean))
            count = attributes.get("Count") if isinstance(attributes, dict) else None
            if topic is not None and isinstance(count, int | float):
                yield topic[1].strip('"'), float(count)
