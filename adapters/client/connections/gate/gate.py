"""Holds automatic requests until the traffic limit allows them, and counts their bytes."""

import asyncio
from collections.abc import Awaitable, Callable
from math import inf
from typing import Final

from ktui.adapters.client.connections.frame_sizes import REQUEST_FRAME_BYTES, RESPONSE_FRAME_BYTES
from ktui.adapters.client.connections.gate.activity import Activity, Priority, current_activity
from ktui.adapters.client.connections.gate.budget import TrafficBudget
from ktui.adapters.client.connections.gate.refusals import Refusals
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, ConnectError

TURN_S: Final = 10.0
"""How long an activity may send after it has waited. A pause between committed and end offsets would invent lag."""
_FETCH_LANES: Final = frozenset({Lane.FETCH, Lane.TAIL})
_FETCH_ALONE_S: Final = 1.0
"""How long a fetch of unknown size keeps others waiting. A hung broker must not hold them any longer."""
_RECHECK_S: Final = 0.1


class RequestGate:
    """The traffic budget and the remembered refusals of one cluster. All its pools share one instance."""

    def __init__(self) -> None:
        self.denials: Refusals[AuthorizationError] = Refusals()
        self.mismatches: Refusals[ConnectError] = Refusals()
        """The failed handshakes with discovered controllers, by address."""
        self.named_controllers: frozenset[Address] = frozenset()
        self.budget: TrafficBudget | None = None
        self._fetch_queue = asyncio.Lock()
        self._next_fetch_at = -inf

    def forget_refusals(self) -> None:
        self.denials.clear()
        self.mismatches.clear()

    def wait_s(self) -> float:
        """Return how long a poll that starts now would wait."""
        return 0.0 if self.budget is None else self.budget.debt_s()

    def spare_bytes(self) -> float:
        """Return the bytes that automatic fetches may use now, which is infinite without a limit."""
        if self.budget is None:
            return inf
        return 0.0 if self._fetch_queue.locked() else self.budget.spare_bytes()

    async def take_turn(self) -> None:
        """Wait now, so that the caller's next requests need not. Call this before requests that are timed or compared.

        Later debts do not extend the wait, so no poller starves.
        """
        if (activity := current_activity()) is None:
            return
        if wait_s := self.wait_s():
            with activity.held():
                await asyncio.sleep(wait_s)
        activity.grant_turn()

    async def send(self, lane: Lane, size: int, request: Callable[[], Awaitable[bytes]]) -> bytes:
        """Call `request`, which sends `size` bytes and starts its own timeout, as soon as the limit allows it."""
        activity = current_activity()
        budget = self.budget
        # Like a tail, the metadata log is a stream that the user has asked for.
        if activity is None or budget is None or lane is Lane.LOG or lane.carries_changes:
            return await request()
        is_spare = lane in _FETCH_LANES and activity.priority is Priority.NORMAL
        if is_spare:
            await self._wait_for_spare_bytes(activity, budget)
        elif activity.priority is not Priority.EXEMPT:
            await self._wait_for_turn(activity)
        try:
            response = await request()
        finally:
            if is_spare:
                self._next_fetch_at = -inf
        budget.spend(REQUEST_FRAME_BYTES + size + RESPONSE_FRAME_BYTES + len(response), is_spare=is_spare)
        return response

    async def _wait_for_turn(self, activity: Activity) -> None:
        loop = asyncio.get_running_loop()
        if loop.time() >= activity.turn_ends_at:
            await self.take_turn()
        activity.turn_ends_at = min(activity.turn_ends_at, loop.time() + TURN_S)

    async def _wait_for_spare_bytes(self, activity: Activity, budget: TrafficBudget) -> None:
        loop = asyncio.get_running_loop()
        with activity.held():
            async with self._fetch_queue:
                while loop.time() < self._next_fetch_at or not budget.spare_bytes():  # noqa: ASYNC110
                    await asyncio.sleep(max(_RECHECK_S, budget.debt_s()))
                self._next_fetch_at = loop.time() + _FETCH_ALONE_S
