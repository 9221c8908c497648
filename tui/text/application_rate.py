"""The message rate produced by applications, excluding Kafka's internal topics."""

from typing import Final, NamedTuple

from ktui.adapters.cluster.topic_names import KAFKA_TOPICS
from ktui.adapters.rates.keys import CLUSTER, BytesRate
from ktui.adapters.rates.snapshot import RatePoint, RatesSnapshot
from ktui.lower_bound import derived_from

_ROUNDING_TOLERANCE: Final = 0.05
"""The rate below which the difference between two sums is treated as rounding error."""


class ProduceRates(NamedTuple):
    """The cluster's messages per second, split into application topics and internal topics."""

    by_applications: float | None
    """The rate for application topics, which may be a lower bound, or None if unknown."""
    internal: float


def split_produce_rate(rates: RatesSnapshot) -> ProduceRates:
    """Split the cluster's current message rate into application traffic and internal traffic."""
    internal = sum(rates.with_lower_bounds.per_s(name) or 0.0 for name in KAFKA_TOPICS)
    applications = rates.of_applications
    total = (applications or rates.with_lower_bounds).per_s(CLUSTER)
    if total is None:
        return ProduceRates(None, internal)
    if applications is None:
        return ProduceRates(_subtract_internal(total, internal), internal)
    # In recordings of earlier releases, the cluster's own average differs from the sum of the brokers'.
    brokers = (applications.per_s(key) or 0.0 for key in applications.totals.slots if key is not CLUSTER)
    return ProduceRates(derived_from([total], sum(brokers)), internal)


def application_byte_rate(rates: RatesSnapshot) -> BytesRate | None:
    """Return the cluster's current byte rate, excluding internal topics."""
    total = rates.with_lower_bounds.bytes_per_s(CLUSTER)
    if total is None:
        return None
    parts = filter(None, map(rates.with_lower_bounds.bytes_per_s, KAFKA_TOPICS))
    return total._replace(per_s=_subtract_internal(total.per_s, sum(part.per_s for part in parts)))


def application_history(rates: RatesSnapshot, span_s: float) -> tuple[RatePoint, ...]:
    """Return the cluster's message rate history over `span_s` seconds, excluding internal topics."""
    if rates.of_applications is not None:
        return rates.of_applications.history(CLUSTER, span_s)
    internal: dict[float, float] = {}
    for name in KAFKA_TOPICS:
        for timestamp, value in rates.with_lower_bounds.history(name, span_s):
            if value:
                internal[timestamp] = internal.get(timestamp, 0.0) + value
    return tuple(
        RatePoint(
            timestamp, None if value is None else _subtract_internal(value, internal.get(timestamp, 0.0))
        )
        for timestamp, value in rates.with_lower_bounds.history(CLUSTER, span_s)
    )


def _subtract_internal(total: float, internal: float) -> float:
    """Subtract the internal rate from the total, treating a tiny remainder as zero."""
    remainder = total - internal
    return derived_from([total], remainder if not internal or remainder >= _ROUNDING_TOLERANCE else 0.0)
