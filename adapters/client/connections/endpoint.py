"""The pool's state for one address: its lanes and its reconnect backoff."""

from __future__ import annotations

import time
from collections.abc import Mapping

from ktui.adapters.client.connections.backoff import Backoff
from ktui.adapters.client.connections.blocking.guard import BlockingGuard
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.lane_connection import LaneConnection, LaneTraffic, OpenConnection
from ktui.adapters.client.connections.supply import ConnectionSupply, ConnectPolicy
from ktui.adapters.common.addresses import Address


class Endpoint:
    """The lane connections and reconnect backoff of one address. Each lane is created on first use."""

    def __init__(
        self,
        address: Address,
        open_: OpenConnection,
        *,
        traffic: Mapping[Lane, LaneTraffic],
        idle_s: float,
        guard: BlockingGuard | None = None,
        policy: ConnectPolicy | None = None,
    ) -> None:
        self.address = address
        self.back_off = Backoff(time.monotonic)
        self.failed_at = 0.0
        """The `time.monotonic()` of its last failure on a request that any broker could have served."""
        self.was_reached = False
        self._open = open_
        self._traffic = traffic
        self._idle_s = idle_s
        self._guard = guard
        self.supply = ConnectionSupply(
            address, self._open_and_mark_reached, self.back_off, policy or ConnectPolicy(), idle_s
        )
        self._lanes: dict[Lane, LaneConnection] = {}

    def lane(self, lane: Lane) -> LaneConnection:
        """Return the connection for a lane, creating it on first use."""
        if lane not in self._lanes:
            traffic = self._traffic[lane]
            self._lanes[lane] = LaneConnection(
                self.address,
                lane,
                self._open_and_mark_reached,
                self.back_off,
                traffic=traffic,
                idle_s=self._idle_s,
                guard=self._guard,
                supply=self.supply,
            )
        return self._lanes[lane]

    @property
    def is_connected(self) -> bool:
        return any(lane.is_connected for lane in self._lanes.values())

    def close(self) -> list[Connection]:
        """Close all lanes, and return the connections that were open."""
        return [connection for lane in self._lanes.values() for connection in lane.close()]

    async def _open_and_mark_reached(self, address: Address, timeout_s: float) -> Connection:
        """Open a connection, and record that the address has been reached."""
        connection = await self._open(address, timeout_s)
        self.was_reached = True
        return connection
