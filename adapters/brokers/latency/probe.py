"""Times one ApiVersions request, which passes through a broker's queues and handlers but touches no disk."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from time import monotonic
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.requests.api_versions import ping
from ktui.adapters.common.errors import ConnectionLostError
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S
from ktui.frozen import frozen

_TICK_S: Final = 0.02
_MAX_UNCERTAINTY_S: Final = 0.07


@frozen
class Probe:
    """The outcome of one request."""

    ms: float | None
    """The time on an open connection, or None if ktui itself may have been late in reading the response."""
    throttle_s: float = 0.0
    has_timed_out: bool = False


async def probe(pool: BrokerPool, broker: int, patience_s: float | None = None) -> Probe:
    """Send the request and time its response. Raises AdapterError if the broker cannot be reached.

    By default, it borrows the pollers' connection for a short time. With `patience_s`, it waits on one of its own.
    """
    timeout_s = patience_s or QUICK_TIMEOUT_S
    link = pool.link(broker, Lane.PROBE if patience_s else Lane.READ, timeout_s=timeout_s)
    await link.versions()
    with _ticking() as ticks, timed() as timing:
        try:
            throttle_s = await ping(link)
        except ConnectionLostError:
            if monotonic() - timing.sent_at < timeout_s:
                raise
            return Probe(1000 * timeout_s, has_timed_out=True)
    came_at = timing.came_at or monotonic()
    # The loop polls its sockets between any two ticks, so the response was not there yet at the last tick but one.
    absent_at = max([timing.sent_at, *[tick for tick in ticks if tick < came_at][:-1]])
    is_exact = came_at - absent_at <= _MAX_UNCERTAINTY_S
    return Probe(1000 * max(came_at - timing.sent_at, 0.0) if is_exact else None, throttle_s)


@contextmanager
def _ticking() -> Iterator[list[float]]:
    """Collect times at which the event loop was running during the block."""
    loop = asyncio.get_running_loop()
    ticks: list[float] = []
    timer: asyncio.TimerHandle

    def tick() -> None:
        nonlocal timer
        ticks.append(monotonic())
        timer = loop.call_later(_TICK_S, tick)

    timer = loop.call_later(_TICK_S, tick)
    try:
        yield ticks
    finally:
        timer.cancel()
