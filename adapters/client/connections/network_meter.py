"""Measures the network between ktui and a cluster, so that timeouts can tell a distant node from a silent one."""

import asyncio
import time
from collections import defaultdict, deque
from collections.abc import Callable, Collection
from math import inf
from typing import Final, Protocol

from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.dial import DialProgress
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectError, ConnectStep

_SAMPLES: Final = 16
_ROUND_TRIPS_ALLOWED: Final = 4
"""The round trips that are added to a timeout: one for the request, and the rest for retransmissions."""
_MAX_ROUND_TRIP_S: Final = 2.0
_MAX_HANDSHAKE_S: Final = 5.0
"""A longer sample comes from a stall or a password prompt, and must not delay the detection of failures."""


class RunningAttempt(Protocol):
    """A connection attempt, as other attempts and the pool see it."""

    address: Address
    started_at: float

    def restart_if_overdue(self) -> None: ...


class NodeMeter:
    """The measurements of one address, over all its lanes. Times are in event loop time."""

    def __init__(self) -> None:
        self.heard_at = -inf
        """The time of the last complete response."""
        self.silence_s = 0.0
        """The time spent on quick requests and connection attempts that timed out since the last response."""
        self.awaited: list[Connection] = []
        """The connection of each request in flight."""
        self.logged_failure: object = None
        """The cause of the last logged connection failure, or None if the node has been reached since."""
        self._round_trips: deque[float] = deque(maxlen=_SAMPLES)
        self._timed_out_at = -inf
        self.outdated_before = -inf
        """The monotonic time before which connections may lead to the node's previous host."""
        self.is_hung = False
        """Whether the node has accepted a connection and ignored it, and has neither responded nor refused since."""

    @property
    def round_trip_s(self) -> float | None:
        """The shortest recent round trip, or None if there was none. Longer ones include the node's work."""
        return min(self._round_trips, default=None)

    @property
    def has_responded(self) -> bool:
        return self.heard_at > -inf

    @property
    def is_receiving(self) -> bool:
        """Whether a response has arrived in part."""
        return any(connection.partial_bytes for connection in self.awaited)

    def is_current(self, connection: Connection) -> bool:
        """Return whether a connection is usable, and not from before the broker last rejoined the cluster."""
        has_rejoined = self.outdated_before > -inf
        return connection.is_usable and not (has_rejoined and connection.opened_at < self.outdated_before)

    def record_response(self, round_trip_s: float | None = None) -> None:
        """Record that the node responded. Pass the round trip only for a request that it serves from memory."""
        self.heard_at = asyncio.get_running_loop().time()
        self.silence_s = 0.0
        self.is_hung = False
        if round_trip_s is not None:
            self._round_trips.append(min(round_trip_s, _MAX_ROUND_TRIP_S))

    def record_connect_error(self, error: ConnectError) -> None:
        """Update `is_hung`. A TCP timeout changes nothing, because a hung node's listen queue soon fills up."""
        if error.step is not ConnectStep.CONNECT or not error.is_silent:
            self.is_hung = error.is_silent and error.step in (ConnectStep.TLS, ConnectStep.PROTOCOL)

    def record_timeout(self, timeout_s: float) -> None:
        """Count a timeout as silence, unless another lane had a response meanwhile. Overlapping ones count once."""
        now = asyncio.get_running_loop().time()
        if now - self.heard_at >= timeout_s:
            self.silence_s += min(timeout_s, now - self._timed_out_at)
            self._timed_out_at = now


class NetworkMeter:
    """The measurements of all nodes of a cluster. Sibling pools share one instance."""

    def __init__(self) -> None:
        self.attempts: dict[RunningAttempt, DialProgress] = {}
        """The progress of each running connection attempt."""
        self._nodes: defaultdict[Address, NodeMeter] = defaultdict(NodeMeter)
        self._handshakes: deque[float] = deque(maxlen=_SAMPLES)
        self._setups: deque[float] = deque(maxlen=_SAMPLES)
        self._round_trips: deque[float] = deque(maxlen=_SAMPLES)
        self._logged_in_at = -inf
        self.on_failure: Callable[[Address, float | None], None] | None = None
        """Called with an address, and how long its lost connection was idle, or None if a new one failed."""

    def report_failure(self, address: Address, idle_s: float | None = None) -> None:
        if self.on_failure is not None:
            self.on_failure(address, idle_s)

    def node(self, address: Address) -> NodeMeter:
        """Return the measurements of an address."""
        return self._nodes[address]

    def record_connection(self, connection: Connection, progress: DialProgress, setup_s: float) -> None:
        """Record how long a new connection took."""
        node = self.node(connection.address)
        node.record_response(connection.round_trip_s or progress.handshake_s)
        self._round_trips.append(node.round_trip_s or 0.0)
        self._handshakes.append(min(progress.handshake_s, _MAX_HANDSHAKE_S))
        self._setups.append(setup_s)
        if progress.has_started_login:
            self._logged_in_at = node.heard_at

    def round_trip_s(self, address: Address | None = None) -> float:
        """Return the round-trip time of an address, or else the cluster's typical one. It is 0 before any sample."""
        own = None if address is None else self.node(address).round_trip_s
        return _median(self._round_trips) if own is None else own

    @property
    def handshake_s(self) -> float:
        """The typical time until a new connection has its first response."""
        return _median(self._handshakes)

    @property
    def setup_s(self) -> float:
        """The typical time to open a connection, including the login."""
        return _median(self._setups)

    def allowance_s(self, address: Address | None = None) -> float:
        """Return the time to add to the timeout of a request on an open connection."""
        return _ROUND_TRIPS_ALLOWED * self.round_trip_s(address)

    def connect_allowance_s(self, address: Address | None = None) -> float:
        """Return the time to add to a timeout that also covers the TCP and TLS handshakes, but not the login."""
        return self.allowance_s(address) + 2 * self.handshake_s

    @property
    def is_logging_in(self) -> bool:
        """Whether a login is running or waiting for its turn."""
        return any(progress.waiting_since is None for progress in list(self.attempts.values()))

    def logged_in_at(self) -> float:
        """Return the time of the last successful login, or the current time while one is running. Thread-safe."""
        return time.monotonic() if self.is_logging_in else self._logged_in_at

    @property
    def is_busy(self) -> bool:
        """Whether a login is running or a response is arriving."""
        return self.is_logging_in or any(node.is_receiving for node in self._nodes.values())


def _median(samples: Collection[float]) -> float:
    """Return the lower median, or 0 without samples. Importing `statistics` would slow every command's start."""
    return sorted(samples)[(len(samples) - 1) // 2] if samples else 0.0
