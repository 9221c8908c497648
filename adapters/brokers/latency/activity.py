"""Derives a broker's current latency and load from two readings of its cumulative metrics."""

from collections import deque
from collections.abc import Mapping
from heapq import nlargest
from typing import Final

from ktui.adapters.brokers.latency.model import Activity
from ktui.adapters.rates.exact import BrokerCounters, max_age_s, rates_between
from ktui.adapters.rates.request_counters import Phase, Timer

_WINDOW_S: Final = 20.0
_MAX_SHARES: Final = 20


class ActivityLog:
    """The latest readings of one broker. Times are on the monotonic clock."""

    def __init__(self) -> None:
        self._readings: deque[tuple[float, BrokerCounters]] = deque()
        self._activity: Activity | None = None
        self._expires_at = 0.0

    def add(self, counters: BrokerCounters, read_at: float, next_in_s: float) -> None:
        """Record a reading. The one after it is expected in `next_in_s`."""
        readings = self._readings
        if readings and _has_restarted(readings[-1][1], counters):
            readings.clear()
        while len(readings) > 1 and read_at - readings[0][0] > _WINDOW_S:
            readings.popleft()
        self._activity = (
            activity_between(readings[0][1], counters, read_at - readings[0][0]) if readings else None
        )
        self._expires_at = read_at + max_age_s(next_in_s)
        readings.append((read_at, counters))

    @property
    def has_reading(self) -> bool:
        return bool(self._readings)

    def current(self, now: float) -> Activity | None:
        """Return the recent activity, or None without two readings of the same broker process."""
        return self._activity if now <= self._expires_at else None


def activity_between(before: BrokerCounters, after: BrokerCounters, seconds: float) -> Activity:
    """Return what a broker did between two readings."""
    rates = rates_between(before, after, seconds)
    old = before.requests
    new = after.requests
    times = {
        phase: _current_ms(old.produce.get(phase, Timer()), timer) for phase, timer in new.produce.items()
    }
    total = new.produce.get(Phase.TOTAL, Timer())
    throttles = (times.get(Phase.THROTTLE), _current_ms(old.fetch_throttle, new.fetch_throttle))
    gc_s = sum(new.gc_s.values()) - sum(old.gc_s.values())
    # A broker creates a topic's counter on the first write.
    bytes_in = {
        name: max(count - before.topic_bytes_in.get(name, 0), 0)
        for name, count in after.topic_bytes_in.items()
    }
    return Activity(
        produce_requests=_new_requests(old.produce.get(Phase.TOTAL, Timer()), total),
        produce_ms={phase: ms for phase, ms in times.items() if ms is not None},
        uses_medians=total.total_ms is None and total.median_ms is not None,
        throttle_ms=max(ms or 0.0 for ms in throttles) if Phase.THROTTLE in times else None,
        handler_idle=rates.handler_idle,
        network_idle=new.network_idle,
        gc_share=min(gc_s / seconds, 1.0) if old.gc_s and new.gc_s else None,
        topic_shares=_largest_shares(bytes_in),
        client_shares=_largest_shares(new.client_bytes_in),
        throttled_clients=tuple(sorted(new.throttled_clients)),
        untimed_phases=frozenset(phase for phase in Phase if not _has_time(new.produce.get(phase, Timer()))),
    )


def _has_time(timer: Timer) -> bool:
    return timer.count is not None and (timer.total_ms is not None or timer.median_ms is not None)


def _new_requests(before: Timer, after: Timer) -> int | None:
    return None if before.count is None or after.count is None else round(after.count - before.count)


def _current_ms(before: Timer, after: Timer) -> float | None:
    """Return the mean of the new requests, or else the median. Without new requests, the median is stale."""
    if not (requests := _new_requests(before, after)):
        return None
    if before.total_ms is None or after.total_ms is None:
        return after.median_ms
    # The mean and the count are not read atomically, so their product can fall slightly.
    return max(after.total_ms - before.total_ms, 0.0) / requests


def _has_restarted(before: BrokerCounters, after: BrokerCounters) -> bool:
    pairs = zip(_lifetime_totals(before), _lifetime_totals(after), strict=True)
    return any(old is not None and new is not None and new < old for old, new in pairs)


def _lifetime_totals(counters: BrokerCounters) -> tuple[float | None, ...]:
    requests = counters.requests
    produced = requests.produce.get(Phase.TOTAL, Timer()).count
    return produced, requests.fetch_throttle.count, counters.handler_idle_ns, sum(requests.gc_s.values())


def _largest_shares(rates: Mapping[str, float]) -> tuple[tuple[str, float], ...]:
    total = sum(rates.values())
    busiest = nlargest(_MAX_SHARES, rates, key=rates.__getitem__)
    return tuple((name, rates[name] / total) for name in busiest if rates[name])
