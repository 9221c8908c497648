"""Bandwidth limiting for a tail, which delays the next fetch, and measurement of recent throughput."""

import asyncio
import time
from collections import deque
from typing import Final

from ktui.adapters.records.tail_status import Bottleneck

_BURST_S: Final = 0.25
"""The number of seconds of budget that may be used at once after a pause."""
_MIN_FETCH_BYTES: Final = 1 << 14
_MAX_FETCH_BYTES: Final = 1 << 20
_UNLIMITED_FETCH_BYTES: Final = 5 << 20
"""The fetch size without a bandwidth limit. It is smaller than the receive buffer that a connection reuses."""
_MAX_PARTITION_BYTES: Final = 1 << 21
_LARGER_THAN_BATCHES: Final = 1 << 24
_RATE_WINDOW_S: Final = 3.0
_NEAR_LIMIT: Final = 0.8
_SAMPLE_INTERVAL_S: Final = 0.2


def prime_allocator() -> None:
    """Allocate and free a large block, so that the memory for decompressing one batch is reused for the next.

    glibc returns such buffers to the system and faults them in again page by page, until it has seen a larger
    block freed.
    """
    bytes(_LARGER_THAN_BATCHES)


class BandwidthLimiter:
    """A token bucket that limits the bytes per second fetched by all readers of one tail."""

    def __init__(self, bytes_per_s: int | None) -> None:
        self.bytes_per_s = bytes_per_s
        self._balance = float(bytes_per_s or 0) * _BURST_S
        self._refilled_at = time.monotonic()
        self._changed = asyncio.Event()
        self._throttled_until = 0.0

    def set(self, bytes_per_s: int | None) -> None:
        """Change the limit, or remove it with None, and wake any waiting readers."""
        self._refill()
        self.bytes_per_s = bytes_per_s
        self._balance = min(0.0, self._balance)
        if bytes_per_s:
            self._balance = max(self._balance, -float(bytes_per_s))
        self._changed.set()

    @property
    def fetch_bytes(self) -> int:
        """Return the maximum size of one fetch under the current limit."""
        if self.bytes_per_s is None:
            return _UNLIMITED_FETCH_BYTES
        return min(_MAX_FETCH_BYTES, max(_MIN_FETCH_BYTES, self.bytes_per_s // 8))

    @property
    def partition_bytes(self) -> int:
        """Return the maximum number of bytes per partition in one fetch."""
        return min(self.fetch_bytes, _MAX_PARTITION_BYTES)

    def spend(self, count: int) -> None:
        """Deduct a response of `count` bytes from the budget."""
        if self.bytes_per_s is not None:
            self._balance -= count

    def record_throttle(self, seconds: float) -> None:
        """Record that a broker's quota delays the next fetch."""
        self._throttled_until = max(self._throttled_until, time.monotonic() + seconds + _RATE_WINDOW_S)

    def bottleneck(self, bytes_per_s: float, *, is_delivering: bool) -> Bottleneck | None:
        """Return the limit that holds a tail to its recent rate, or None if none of them does."""
        if self.bytes_per_s is not None and bytes_per_s >= _NEAR_LIMIT * self.bytes_per_s:
            return Bottleneck.RATE_LIMIT
        if time.monotonic() < self._throttled_until:
            return Bottleneck.QUOTA
        if is_delivering:
            return Bottleneck.OUTPUT
        # One large batch can use up more than the seconds over which the rate is measured.
        return Bottleneck.RATE_LIMIT if self.bytes_per_s is not None and self._balance < 0 else None

    async def ready(self) -> None:
        """Wait until the budget allows the next fetch."""
        while self.bytes_per_s is not None:
            self._refill()
            if self._balance >= 0:
                return
            self._changed.clear()
            try:
                async with asyncio.timeout(max(0.001, -self._balance / self.bytes_per_s)):
                    await self._changed.wait()
            except TimeoutError:
                continue

    def _refill(self) -> None:
        """Add the bytes earned since the last refill, up to the burst size."""
        now = time.monotonic()
        if self.bytes_per_s:
            gained = (now - self._refilled_at) * self.bytes_per_s
            self._balance = min(self.bytes_per_s * _BURST_S, self._balance + gained)
        self._refilled_at = now


class ThroughputMeter:
    """A meter for the growth rate of a counter over the last three seconds."""

    def __init__(self) -> None:
        self._samples: deque[tuple[float, int]] = deque()

    def mark(self, total: int, now: float) -> bool:
        """Record the current total and return True, or return False if the last sample is too recent."""
        if self._samples and now - self._samples[-1][0] < _SAMPLE_INTERVAL_S:
            return False
        self._samples.append((now, total))
        while len(self._samples) > 2 and now - self._samples[1][0] > _RATE_WINDOW_S:
            self._samples.popleft()
        return True

    def per_s(self, total: int, now: float) -> float:
        """Return the recent growth per second, or 0 until there is an earlier sample."""
        if not self._samples or now - self._samples[0][0] < _SAMPLE_INTERVAL_S:
            return 0.0
        sampled_at, before = self._samples[0]
        return max(0.0, (total - before) / (now - sampled_at))
