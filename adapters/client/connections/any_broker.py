"""Any broker that answers: who is asked first, and who next when one is silent."""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import Callable, Collection, Sequence
from functools import partial
from typing import Final

from ktui.adapters.client.connections.endpoint import Endpoint
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.race import first_success
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    ClusterMismatch,
    ConnectFailed,
    ConnectStep,
    NobodyReached,
    NoResponseError,
)

STAGGER_S: Final = 0.2
"""When an address is silent for this long, the next one is tried beside it."""
_KNOWN_BEFORE_BOOTSTRAP: Final = 2


class PreferredEndpoints:
    """The endpoint that answered last on each lane; it is kept until it fails."""

    def __init__(
        self, known: Callable[[], Sequence[Endpoint]], bootstrap: Callable[[], Sequence[Endpoint]]
    ) -> None:
        self._known = known
        self._bootstrap = bootstrap
        self._chosen: dict[Lane, Endpoint] = {}
        self._locks = {lane: asyncio.Lock() for lane in Lane}

    def current(self, lane: Lane) -> Endpoint | None:
        return self._chosen.get(lane)

    async def choose(self, lane: Lane, deadline: float, *, is_urgent: bool) -> Endpoint:
        """The chosen endpoint, or the first to connect. Raises ConnectFailed (of one address) or NobodyReached."""
        try:
            async with asyncio.timeout_at(deadline):
                await self._locks[lane].acquire()
        except TimeoutError:
            raise NoResponseError("timed out connecting to the brokers") from None
        try:
            chosen = self._chosen.get(lane)
            if chosen is None:
                chosen = self._chosen[lane] = await self._race(lane, deadline, is_urgent=is_urgent)
            return chosen
        finally:
            self._locks[lane].release()

    async def another(self, lane: Lane, deadline: float, *, excluded: Collection[Address]) -> Endpoint:
        """Return the first other endpoint to connect, without making it the chosen one. Raises as `choose` does."""
        return await self._race(lane, deadline, is_urgent=False, excluded=excluded)

    def leave(self, lane: Lane, endpoint: Endpoint) -> None:
        """This endpoint failed: choose another one next time."""
        endpoint.failed_at = time.monotonic()
        if self._chosen.get(lane) is endpoint:
            del self._chosen[lane]

    async def _race(
        self, lane: Lane, deadline: float, *, is_urgent: bool, excluded: Collection[Address] = ()
    ) -> Endpoint:
        candidates = [each for each in self._candidates() if each.address not in excluded]
        if not candidates:
            raise ConnectFailed("the cluster", ConnectStep.NAME, "no broker address is known")
        attempts = [partial(_connect, each, lane, deadline, is_urgent=is_urgent) for each in candidates]
        try:
            return await first_success(
                attempts, (ConnectFailed, NoResponseError), stagger_s=STAGGER_S, discard=lambda _: None
            )
        except ExceptionGroup as group:
            now = time.monotonic()
            for candidate in candidates:
                candidate.failed_at = now
            raise _all_failed(candidates, group.exceptions) from None

    def _candidates(self) -> list[Endpoint]:
        known = list(self._known())
        random.shuffle(known)
        known.sort(key=_preference)
        bootstrap = sorted((each for each in self._bootstrap() if each not in known), key=_preference)
        first, rest = known[:_KNOWN_BEFORE_BOOTSTRAP], known[_KNOWN_BEFORE_BOOTSTRAP:]
        return [*first, *bootstrap, *rest]


def _preference(endpoint: Endpoint) -> tuple[bool, float]:
    return not endpoint.is_connected, endpoint.failed_at


async def _connect(endpoint: Endpoint, lane: Lane, deadline: float, *, is_urgent: bool) -> Endpoint:
    await endpoint.lane(lane).connect(deadline, is_urgent=is_urgent)
    return endpoint


def _all_failed(candidates: Sequence[Endpoint], errors: Sequence[Exception]) -> Exception:
    if len(errors) == 1:
        return errors[0]
    for error in errors:
        if isinstance(error, ClusterMismatch):
            return error
    failures = [
        error
        if isinstance(error, ConnectFailed)
        else ConnectFailed(str(candidate.address), ConnectStep.PROTOCOL, "timed out")
        for candidate, error in zip(candidates, errors, strict=True)
    ]
    return NobodyReached(failures)
