"""The measured latency of each broker, and the verdict on it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.rates.request_counters import Phase

SLOW_MS: Final = 100.0
"""The smallest delay that can make a broker slow."""


class Cause(StrEnum):
    """A reason why requests to a broker take long."""

    GC = "gc"
    HANDLERS_BUSY = "handlers-busy"
    NETWORK_THREADS_BUSY = "network-threads-busy"
    STALLS = "stalls"
    SLOW_LOCAL = "slow-local"
    SLOW_FOLLOWER = "slow-follower"
    WAITS_FOR_FOLLOWERS = "waits-for-followers"
    THROTTLED = "throttled"


class Doubt(StrEnum):
    """The reason why it is unknown whether a broker is slow."""

    NOT_MEASURED = "not-measured"
    STEADILY_HIGH = "steadily-high"
    """Its response time was never low, which distance explains as well."""
    NO_FAST_PEER = "no-fast-peer"
    """No other broker is clearly faster, so the delay may come from the network or a shared host."""
    SUSPECTED_FOLLOWER = "suspected-follower"


@frozen
class ResponseTimes:
    """A broker's recent response times."""

    median_ms: float
    upper_quartile_ms: float
    fastest_ms: float
    baseline_ms: float
    """The fastest response of the last half hour, which approximates the network's round trip."""
    delayed: int
    """The number of responses that took at least `SLOW_MS` longer than the baseline."""

    @property
    def delay_ms(self) -> float:
        """The time beyond the baseline that a quarter of the requests wait."""
        return self.upper_quartile_ms - self.baseline_ms


@frozen
class Activity:
    """A broker's work between two readings of its metrics. Values that are not exported are None or absent."""

    produce_requests: int | None = None
    produce_ms: Mapping[Phase, float] = field(default_factory=dict)
    """The mean time in each phase. It is empty without requests."""
    uses_medians: bool = False
    """Whether the endpoint exports no sums, so that the times are medians of the last few minutes."""
    throttle_ms: float | None = None
    handler_idle: float | None = None
    network_idle: float | None = None
    gc_share: float | None = None
    topic_shares: tuple[tuple[str, float], ...] = ()
    """The busiest topics, each with its share of the incoming bytes."""
    client_shares: tuple[tuple[str, float], ...] = ()
    throttled_clients: tuple[str, ...] = ()
    untimed_phases: frozenset[Phase] = frozenset()
    """The phases for which the endpoint exports no time, however many requests there are."""


@frozen
class BrokerLatency:
    """The evidence about one broker, and what `diagnose` concludes from it."""

    broker: int
    response: ResponseTimes | None = None
    activity: Activity | None = None
    history_ms: tuple[float | None, ...] = ()
    """The latest response times, oldest first."""
    response_error: str | None = None
    metrics_error: str | None = None
    metrics_wait_s: float | None = None
    """The seconds until the next scrape, or None without an endpoint."""
    is_slow: bool | None = None
    doubt: Doubt | None = None
    causes: tuple[Cause, ...] = ()
    waits_for: tuple[int, ...] = ()
    """The followers that probably delay this broker's writes."""


@frozen
class SlowBroker:
    """A broker that has stayed slow for long enough to be a problem."""

    broker: int
    since: float
    cause: Cause


@frozen
class LatencySnapshot:
    """The latency of all brokers."""

    brokers: Mapping[int, BrokerLatency] = field(default_factory=dict)
    slow_brokers: tuple[SlowBroker, ...] = ()
    last_causes: Mapping[int, Cause] = field(default_factory=dict)
    """The cause of each broker's latest warning, even if it has ended."""

    def is_like(self, other: LatencySnapshot) -> bool:
        """Return whether the verdicts, metrics and errors are the same. Response times vary with every probe."""
        return self is other or self._essentials() == other._essentials()

    def _essentials(self) -> list[object]:
        return [
            (each.broker, each.is_slow, each.activity, each.response_error) for each in self.brokers.values()
        ]

    def has_recovered(self, broker: int) -> bool:
        """Return whether there is evidence that a broker is no longer slow."""
        latency = self.brokers.get(broker)
        if latency is None:
            return False
        if latency.metrics_wait_s is not None and latency.activity is None:
            # Response times show that a stall has ended. Every other cause needs the metrics.
            return latency.is_slow is False and self.last_causes.get(broker) is Cause.STALLS
        return latency.is_slow is False or latency.doubt is Doubt.STEADILY_HIGH


NOT_MEASURED: Final = LatencySnapshot()
