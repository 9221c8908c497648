"""Keeps one broker's response times, and summarises the recent ones against its own past."""

from collections import deque
from typing import Final

from ktui.adapters.brokers.latency.model import SLOW_MS, ResponseTimes
from ktui.adapters.brokers.latency.probe import Probe

MIN_SAMPLES: Final = 5
_WINDOW_S: Final = 40.0
_WINDOW_PERIODS: Final = 20
"""The number of probe intervals that are judged, so that a rarely probed broker still has enough samples."""
_VERY_SLOW_MS: Final = 1_000.0
_BASELINE_MINUTES: Final = 30
"""The period whose fastest response is the baseline. It is limited so that a longer route becomes the new normal."""
_HISTORY_LENGTH: Final = 60
_QUOTA_WINDOW_S: Final = 11.0
"""How long a broker remembers a client's usage by default, and so may throttle the connection again."""


class ResponseLog:
    """The probes of one broker at one address. Times are on the monotonic clock."""

    def __init__(self) -> None:
        self.history_ms: deque[float | None] = deque(maxlen=_HISTORY_LENGTH)
        self.error: str | None = None
        """Why the last probe gave no response time."""
        self.needs_patience = False
        """Whether the last probe came close to the pollers' timeout."""
        self._recent: deque[tuple[float, float, bool]] = deque()
        self._fastest_by_minute: dict[int, float] = {}
        self._throttled_until = 0.0

    def add(self, probe: Probe, now: float) -> None:
        """Record a probe, unless a quota or ktui itself may have delayed it."""
        if probe.throttle_s:
            self._throttled_until = now + probe.throttle_s + _QUOTA_WINDOW_S
        if now < self._throttled_until:
            self.interrupt("a request quota throttles ktui")
        elif probe.ms is None:
            self.error = "ktui was too busy to time the responses"
        else:
            self.error = f"no response within {probe.ms / 1000:g} s" if probe.has_timed_out else None
            self.needs_patience = probe.ms >= _VERY_SLOW_MS
            self._recent.append((now, probe.ms, probe.has_timed_out))
            self.history_ms.append(probe.ms)
            minute = int(now // 60)
            fastest = self._fastest_by_minute
            fastest[minute] = min(probe.ms, fastest.get(minute, probe.ms))
            while (oldest := next(iter(fastest))) < minute - _BASELINE_MINUTES:
                del fastest[oldest]

    def interrupt(self, reason: str) -> None:
        """Discard the recent times, which say nothing about the broker once it can be measured again."""
        self.error = reason
        self._recent.clear()
        self.history_ms.append(None)

    def summarise(self, now: float, period_s: float) -> ResponseTimes | None:
        """Summarise the recent probes, which were sent about every `period_s`. Return None if there are too few."""
        while self._recent and now - self._recent[0][0] > max(_WINDOW_S, _WINDOW_PERIODS * period_s):
            self._recent.popleft()
        if sum(not has_timed_out for _, _, has_timed_out in self._recent) < MIN_SAMPLES:
            return None
        measured = [ms for _, ms, _ in self._recent]
        baseline = min(self._fastest_by_minute.values())
        fastest = min(measured)
        # A stall also holds back the probes that were due during it ("coordinated omission"), so add those.
        step = 1000 * period_s + fastest
        times = sorted(
            ms - missed * step for ms in measured for missed in range(int((ms - fastest) / step) + 1)
        )
        delayed = sum(ms - baseline >= SLOW_MS for ms in measured)
        return ResponseTimes(times[len(times) // 2], times[3 * len(times) // 4], fastest, baseline, delayed)
