"""The pool's state for one address: its lanes and its reconnect backoff."""

import asyncio
import time
from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from ktui.adapters.client.connections.attempt import ConnectAttempt
from ktui.adapters.client.connections.blocking.classify import may_block
from ktui.adapters.client.connections.blocking.guard import BlockingGuard
from ktui.adapters.client.connections.connection import Connection
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.lane_connection import (
    QUICK_LANES,
    LaneConnection,
    LaneRequest,
    LaneTraffic,
    OpenConnection,
)
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.connections.pipeline import MIN_ROUND_TRIP_S, HeldUpError, Pipeline
from ktui.adapters.client.connections.request_frames import RawRequest
from ktui.adapters.client.connections.supply import ConnectionSupply, ConnectPolicy
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import ReconnectBackoff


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
        self.back_off = ReconnectBackoff(time.monotonic)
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
        self.lanes: dict[Lane, LaneConnection] = {}
        self._pipeline = Pipeline()

    def lane(self, lane: Lane) -> LaneConnection:
        """Return the connection for a lane, creating it on first use."""
        if lane not in self.lanes:
            traffic = self._traffic[lane]
            self.lanes[lane] = LaneConnection(
                self.address,
                lane,
                self._open_and_mark_reached,
                self.back_off,
                traffic=traffic,
                idle_s=self._idle_s,
                guard=self._guard,
                supply=self.supply,
            )
        return self.lanes[lane]

    async def connect(self, lane: Lane, deadline: float, *, is_urgent: bool) -> Mapping[int, VersionRange]:
        """Return the API versions of a connection that the lane can use. Raises ConnectError or NoResponseError."""
        carrier = Lane.READ if self._may_join_reads(lane) else lane
        return await self.lane(carrier).connect(deadline, is_urgent=is_urgent)

    async def request(self, lane: Lane, call: LaneRequest) -> bytes:
        """Send a request over its lane's connection, or pipeline it with the other reads for a distant broker."""
        if self._uses_pipeline(lane, call):
            reads = self.lane(Lane.READ)
            loop = asyncio.get_running_loop()
            send = partial(reads.request, replace(call, may_be_slow=lane not in QUICK_LANES))
            started_at = loop.time()
            connection = reads.connection
            try:
                return await self._pipeline.send(lane, send, self.supply.share_wait_s)
            except HeldUpError:
                # If the lane has let go of the connection, the guard may be waiting on it for a late response.
                if connection is not None and connection is reads.connection:
                    reads.retire(connection)
                call = replace(call, deadline=call.deadline + loop.time() - started_at)
        return await self.lane(lane).request(call)

    def attempt(self, lane: Lane) -> ConnectAttempt | None:
        """Return the running connection attempt that the lane would wait for, if any."""
        shared = self.supply.attempt(Lane.READ) if self._may_join_reads(lane) else None
        return shared or self.supply.attempt(lane)

    def _may_join_reads(self, lane: Lane) -> bool:
        return self.supply.policy.may_join_reads(lane) and not self._pipeline.has_stalled

    def _uses_pipeline(self, lane: Lane, call: LaneRequest) -> bool:
        """Return whether a request goes over the READ lane's connection while other lanes may use it too.

        Other lanes keep the requests that can block without ZooKeeper. The READ lane sends its own one at a time.
        """
        is_distant = self.supply.policy.network.round_trip_s(self.address) >= MIN_ROUND_TRIP_S
        is_active = is_distant and self._may_join_reads(lane)
        if lane is Lane.READ:
            return is_active or self._pipeline.has_other_lanes
        if not is_active:
            return False
        reads = self.lane(Lane.READ).connection
        versions = self.supply.shared_versions() if reads is None else reads.versions
        request = RawRequest(call.api_key, call.version, call.body, is_flexible=call.is_flexible)
        return versions is not None and not may_block(versions, request)

    @property
    def is_connected(self) -> bool:
        return any(lane.is_connected for lane in self.lanes.values())

    def close(self) -> list[Connection]:
        """Close all lanes, and return the connections that were open."""
        return [connection for lane in self.lanes.values() for connection in lane.close()]

    async def _open_and_mark_reached(self, address: Address, timeout_s: float) -> Connection:
        """Open a connection, and record that the address has been reached."""
        connection = await self._open(address, timeout_s)
        self.was_reached = True
        return connection
