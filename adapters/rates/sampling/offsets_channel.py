"""Request end offsets from one broker, one request at a time, and timestamp each response."""

import asyncio
import time
from collections.abc import Mapping
from dataclasses import field
from typing import Final, NamedTuple, Protocol

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.response_times import timed
from ktui.adapters.client.requests.offsets.denied_topics import request_offsets
from ktui.adapters.client.requests.offsets.wire import (
    API_KEY,
    LATEST,
    OffsetsEntry,
    encode,
    version_for,
)
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError
from ktui.frozen import mutable

RESPONSE_TIMEOUT_S: Final = 2.0
FAILURE_EXPIRY_S: Final = 15.0
"""The time for which a failure counts if no further request is sent."""
BACKOFF_AFTER_FAILURES: Final = 5
"""The number of consecutive failures after which a broker is queried less often."""
BACKOFF_S: Final = 5.0


class OffsetsLinks(Protocol):
    """The subset of `BrokerPool` that offset sampling needs."""

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float) -> Link:
        """Return a link to a node on the given lane."""


class RawOffsetsResponse(NamedTuple):
    """An undecoded ListOffsets response with its estimated timestamp."""

    data: bytes
    version: int
    at: float
    """The estimated `time.monotonic()` at which the broker read the offsets."""
    margin_s: float = 0.0
    """The uncertainty of `at` in either direction."""


@mutable
class LeaderOffsetsRequest:
    """A ListOffsets request for partitions of one leader, encoded once per API version."""

    entries: tuple[OffsetsEntry, ...]
    at: int = LATEST
    _bodies: dict[int, bytes] = field(default_factory=dict)

    def body(self, version: int) -> bytes:
        """Return the request encoded for an API version, caching the result."""
        body = self._bodies.get(version)
        if body is None:
            body = self._bodies[version] = encode(version, self.entries, self.at)
        return body


class OffsetsChannel:
    """A channel that sends ListOffsets requests to one broker, one at a time, and tracks its failures.

    An unresponsive broker affects only its own partitions.
    """

    def __init__(self, pool: OffsetsLinks, broker: int, *, timeout_s: float = RESPONSE_TIMEOUT_S) -> None:
        self.broker = broker
        self.error: AdapterError | None = None
        """The error of the last request, or None if it succeeded."""
        self.bytes = 0
        """The total size of all requests and responses."""
        self._link = pool.link(broker, Lane.OFFSETS, timeout_s=timeout_s)
        self._lock = asyncio.Lock()
        self._throttled_until = 0.0
        self._failed_at = 0.0
        self._failures = 0
        """The number of consecutive failures."""

    @property
    def is_backing_off(self) -> bool:
        """Return whether requests are paused because of throttling or repeated recent failures."""
        now = time.monotonic()
        is_silent = self._failures >= BACKOFF_AFTER_FAILURES and now - self._failed_at < BACKOFF_S
        return is_silent or now < self._throttled_until

    @property
    def has_failed(self) -> bool:
        """Return whether the last request failed, and did so recently."""
        return self.error is not None and time.monotonic() - self._failed_at < FAILURE_EXPIRY_S

    def reset_failures(self) -> None:
        """Clear the failures of a broker that is known to be gone, so that they do not count when it returns."""
        self.error = None
        self._failures = 0

    async def send(self, request: LeaderOffsetsRequest) -> RawOffsetsResponse:
        """Send a request and return the undecoded response. Raises AdapterError, which is also stored in `error`."""
        async with self._lock:
            try:
                version = version_for((await self._link.versions()).get(API_KEY))
                body = request.body(version)
                with timed() as timing:
                    data = await request_offsets(
                        self._link,
                        version,
                        request.entries,
                        lambda entries: (
                            body if entries is request.entries else encode(version, entries, request.at)
                        ),
                    )
            except AdapterError as error:
                self.error = error
                self._failed_at = time.monotonic()
                self._failures += 1
                raise
        self.error = None
        self._failures = 0
        self.bytes += len(body) + len(data)
        return RawOffsetsResponse(data, version, timing.at, timing.margin_s)

    def throttle(self, throttle_ms: int) -> None:
        """Start backing off for the throttle time that the broker returned."""
        if throttle_ms > 0:
            self._throttled_until = time.monotonic() + throttle_ms / 1000


class OffsetsChannels:
    """The offset channels of all brokers, each created on first use."""

    def __init__(self, pool: OffsetsLinks) -> None:
        self._pool = pool
        self._channels: dict[int, OffsetsChannel] = {}

    def for_broker(self, broker: int) -> OffsetsChannel:
        """Return the channel to a broker, creating it if necessary."""
        channel = self._channels.get(broker)
        if channel is None:
            channel = self._channels[broker] = OffsetsChannel(self._pool, broker)
        return channel

    @property
    def known(self) -> Mapping[int, OffsetsChannel]:
        """Return the channels created so far, by broker ID."""
        return self._channels
