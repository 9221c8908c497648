"""Bandwidth limiting for a tail, which delays the next fetch, and measurement of recent throughput."""

from __future__ import annotations

import asyncio
import time
from collections import deque
from typing import Final

_BURST_S: Final = 0.25
"""The number of seconds of budget that may be used at once after a pause."""
_LEAST_FETCH: Final = 1 << 14
_MOST_FETCH: Final = 1 << 20
_FREE_FETCH: Final = 5 << 20
"""The fetch size without a bandwidth limit. It is smaller than the receive buffer that a connection reuses."""
_FREE_PARTITION: Final = 1 << 21
_LARGER_THAN_BATCHES: Final = 1 << 24
_SPAN_S: Final = 3.0
_MARK_S: Final = 0.2


def keep_memory() -> None:
    """Allocate and free a large block, so that the memory for decompressing one batch is reused for the next.

    glibc returns such buffers to the system and faults them in again page by page, until it has seen a larger
    block freed.
    """
    bytes(_LARGER_THAN_BATCHES)


class Budget:
    """A token bucket that limits the bytes per second fetched by all readers of one tail."""

    def __init__(self, bytes_per_s: int | None) -> None:
        self.bytes_per_s = bytes_per_s
        self._left = float(bytes_per_s or 0) * _BURST_S
        self._at = time.monotonic()
        self._changed = asyncio.Event()

    def set(self, bytes_per_s: int | None) -> None:
        """Change the limit, or remove it with None, and wake any waiting readers."""
        self._refill()
        self.bytes_per_s = bytes_per_s
        self._left = min(0.0, self._left)
        if bytes_per_s:
            self._left = max(self._left, -float(bytes_per_s))
        self._changed.set()

    @property
    def fetch_bytes(self) -> int:
        """Return the maximum size of one fetch under the current limit."""
        if self.bytes_per_s is None:
            return _FREE_FETCH
        return min(_MOST_FETCH, max(_LEAST_FETCH, self.bytes_per_s // 8))

    @property
    def partition_bytes(self) -> int:
        """Return the maximum number of bytes per partition in one fetch."""
        return min(self.fetch_bytes, _FREE_PARTITION)

    def spend(self, count: int) -> None:
        """Deduct a response of `count` bytes from the budget."""
        if self.bytes_per_s is not None:
            self._left -= count

    async def ready(self) -> None:
        """Wait until the budget allows the next fetch."""
        while self.bytes_per_s is not None:
            self._refill()
            if self._left >= 0:
                return
            self._changed.clear()
            try:
                async with asyncio.timeout(max(0.001, -self._left / self.bytes_per_s)):
                    await self._changed.wait()
            except TimeoutError:
                continue

    def _refill(self) -> None:
        """Add the bytes earned since the last refill, up to the burst size."""
        now = time.monotonic()
        if self.bytes_per_s:
            gained = (now - self._at) * self.bytes_per_s
            self._left = min(self.bytes_per_s * _BURST_S, self._left + gained)
        self._at = now


class PaceMeter:
    """A meter for the growth rate of a counter over the last three seconds."""

    def __init__(self) -> None:
        self._marks: deque[tuple[float, int]] = deque()

    def mark(self, total: int, now: float) -> bool:
        """Record the current total and return True, or return False if the last sample is too recent."""
        if self._marks and now - self._marks[-1][0] < _MARK_S:
            return False
        self._marks.append((now, total))
        while len(self._marks) > 2 and now - self._marks[1][0] > _SPAN_S:
            self._marks.popleft()
        return True

    def per_s(self, total: int, now: float) -> float:
        """Return the recent growth per second, or 0 until there is an earlier sample."""
        if not self._marks or now - self._marks[0][0] < _MARK_S:
            return 0.0
        at, before = self._marks[0]
        return max(0.0, (total - before) / (now - at))
