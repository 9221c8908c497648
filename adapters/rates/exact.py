"""Compute exact byte rates from the brokers' own counters, for brokers with a configured metrics URL."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import field
from typing import Final

from ktui.adapters.rates.keys import ClusterKey
from ktui.adapters.rates.request_counters import RequestCounters
from ktui.adapters.rates.sleep import SleepDetector
from ktui.frozen import frozen

MAX_AGE_S: Final = 20.0
"""The age after which rates are no longer used, unless their endpoint is scraped less often."""
MAX_IDLE_RATIO: Final = 1.2
"""The highest accepted idle ratio. The broker's own meter can slightly exceed 1."""


@frozen
class BrokerCounters:
    """The cumulative counters of one broker since it started. Unreported counters are None or absent."""

    bytes_in: float | None = None
    bytes_out: float | None = None
    topic_bytes_in: Mapping[str, float] = field(default_factory=dict)
    topic_bytes_out: Mapping[str, float] = field(default_factory=dict)
    handler_idle: float | None = None
    """The fraction of time that the request handlers are idle, from 0 to 1."""
    handler_idle_ns: float | None = None
    """The total idle time of the request handlers since the broker started, averaged per thread."""
    is_idle_of_broker_pool: bool = field(default=False, compare=False)
    """Whether the idle values are known to leave out the controller's handlers of a combined node."""
    requests: RequestCounters = field(default_factory=RequestCounters, compare=False)


@frozen
class BrokerRates:
    """The rates of one broker, in bytes per second. Unknown rates are None or absent."""

    clock: float
    """The `time.monotonic()` at which the underlying counters were read."""
    bytes_in: float | None
    bytes_out: float | None
    topic_bytes_in: Mapping[str, float]
    topic_bytes_out: Mapping[str, float]
    handler_idle: float | None


class ExactRates:
    """A tracker that turns successive counter readings into rates for each broker."""

    def __init__(self) -> None:
        self._before: dict[int, tuple[float, BrokerCounters]] = {}
        self._rates: dict[int, BrokerRates] = {}
        self._intervals_s: dict[int, float] = {}
        self._sleep = SleepDetector()

    def update(self, broker: int, counters: BrokerCounters, clock: float) -> None:
        """Update a broker's rates from a new reading of its counters.

        A counter that decreased was reset by a broker restart, so its rate is unknown.
        """
        if self._sleep.has_slept():
            self._before.clear()
        before = self._before.get(broker)
        self._before[broker] = (clock, counters)
        if before is None:
            return
        previous_clock, previous = before
        seconds = clock - previous_clock
        if seconds <= 0:
            return
        self._rates[broker] = rates_between(previous, counters, seconds, clock)

    def expect_next(self, broker: int, next_in_s: float) -> None:
        """Keep a broker's rates until its next reading is overdue."""
        self._intervals_s[broker] = next_in_s

    def forget(self, brokers: Iterable[int]) -> None:
        """Discard the readings of brokers that have gone missing, so that their last rates do not outlive them."""
        for broker in brokers:
            self._before.pop(broker, None)
            self._rates.pop(broker, None)

    def snapshot(self, clock: float) -> Mapping[int, BrokerRates]:
        """Return the rates that are recent enough to use, by broker ID."""
        return {
            broker: rates
            for broker, rates in self._rates.items()
            if clock - rates.clock <= max_age_s(self._intervals_s.get(broker, 0.0))
        }


def counted_bytes_in(
    counted: Mapping[int, BrokerRates], brokers: Collection[int], key: str | int | ClusterKey
) -> float | None:
    """Return the incoming byte rate according to broker metrics, or None if they are missing or incomplete."""
    if isinstance(key, int):
        rates = counted.get(key)
        return rates.bytes_in if rates else None
    if not counted or not all(broker in counted for broker in brokers):
        return None
    if isinstance(key, str):
        reported = [rates.topic_bytes_in[key] for rates in counted.values() if key in rates.topic_bytes_in]
        return sum(reported) if reported else None
    return sum_or_none(rates.bytes_in for rates in counted.values())


def sum_or_none(values: Iterable[float | None]) -> float | None:
    """Return the sum of the values, or None if any of them is None."""
    known = list(values)
    return None if None in known else sum(value for value in known if value is not None)


def max_age_s(interval_s: float) -> float:
    """Return how long a reading stays current if the next one is expected after `interval_s`."""
    return max(MAX_AGE_S, 2 * interval_s)


def rates_between(
    previous: BrokerCounters, counters: BrokerCounters, seconds: float, clock: float = 0.0
) -> BrokerRates:
    """Return the rates between two readings that are `seconds` apart."""
    return BrokerRates(
        clock,
        _counter_rate(previous.bytes_in, counters.bytes_in, seconds),
        _counter_rate(previous.bytes_out, counters.bytes_out, seconds),
        _topic_rates(previous.topic_bytes_in, counters.topic_bytes_in, seconds),
        _topic_rates(previous.topic_bytes_out, counters.topic_bytes_out, seconds),
        _handler_idle_ratio(previous, counters, seconds),
    )


def _handler_idle_ratio(before: BrokerCounters, now: BrokerCounters, seconds: float) -> float | None:
    """Return the fraction of time that the request handlers were idle between two readings.

    The idle time counter is preferred, because the reported ratio may be the mean since the broker started.
    """
    counted = _counter_rate(before.handler_idle_ns, now.handler_idle_ns, seconds)
    if counted is None:
        return now.handler_idle
    return min(counted / 1e9, 1.0) if counted / 1e9 <= MAX_IDLE_RATIO else None


def _counter_rate(before: float | None, now: float | None, seconds: float) -> float | None:
    """Return a counter's increase per second, or None if a reading is missing or the counter decreased."""
    if before is None or now is None or now < before:
        return None
    return (now - before) / seconds


def _topic_rates(before: Mapping[str, float], now: Mapping[str, float], seconds: float) -> dict[str, float]:
    """Return the increase per second of each topic's counter, omitting topics whose rate is unknown."""
    rates = ((topic, _counter_rate(before.get(topic), count, seconds)) for topic, count in now.items())
    return {topic: rate for topic, rate in rates if rate is not None}
