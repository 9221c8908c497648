"""Selects the endpoint for requests that any broker can serve, and falls back to others when it is silent."""

import asyncio
import random
import time
from collections.abc import Callable, Collection, Sequence
from functools import partial
from typing import Final

from ktui.adapters.client.connections.endpoint import Endpoint
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.race import first_success
from ktui.adapters.client.connections.stale_brokers import StaleBrokers, stale_broker_error
from ktui.adapters.client.connections.timeouts import RECHECK_S, network_timeout
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AllAddressesFailedError,
    ClusterMismatchError,
    ConnectError,
    ConnectStep,
    FailureKind,
    NoResponseError,
)

STAGGER_S: Final = 0.2
"""How long an address may be silent before the next one is tried in parallel, unless the cluster is distant."""
_KNOWN_BEFORE_BOOTSTRAP: Final = 2


class PreferredEndpoints:
    """The preferred endpoint of each lane: the last one that responded, kept until it fails or is stale."""

    def __init__(
        self,
        known: Callable[[], Sequence[Endpoint]],
        bootstrap: Callable[[], Sequence[Endpoint]],
        network: NetworkMeter | None = None,
    ) -> None:
        self._network = network or NetworkMeter()
        self._known = known
        self._bootstrap = bootstrap
        self._chosen: dict[Lane, Endpoint] = {}
        self._locks = {lane: asyncio.Lock() for lane in Lane}
        self.stale = StaleBrokers()
        self._revision = self.stale.revision

    def current(self, lane: Lane) -> Endpoint | None:
        """Return the lane's preferred endpoint, or None if none is chosen."""
        return self._chosen.get(lane)

    async def choose(self, lane: Lane, deadline: float, *, is_urgent: bool) -> Endpoint:
        """Return the lane's preferred endpoint, or else choose the first one to connect.

        Raises ConnectError if the only address fails, or AllAddressesFailedError if several do.
        """
        self._forget_outdated_choices()
        if (chosen := self._chosen.get(lane)) is not None:
            return chosen
        # Outlast a caller ahead with the same deadline, because its error names the address and the step.
        wait_s = deadline - asyncio.get_running_loop().time() + 3 * RECHECK_S
        try:
            async with network_timeout(wait_s, self._network):
                await self._locks[lane].acquire()
        except TimeoutError:
            raise NoResponseError("timed out connecting to the brokers") from None
        try:
            while lane not in self._chosen:
                revision = self.stale.revision
                winner = await self._connect_first(lane, deadline, is_urgent=is_urgent)
                # Meanwhile, the winner may have turned out to be stale, or the lane may have been moved.
                if revision == self.stale.revision or winner.address not in self.avoided():
                    self._chosen.setdefault(lane, winner)
            return self._chosen[lane]
        finally:
            self._locks[lane].release()

    async def another(self, lane: Lane, deadline: float, *, excluded: Collection[Address]) -> Endpoint:
        """Return the first other endpoint to connect, without making it the chosen one. Raises as `choose` does."""
        return await self._connect_first(lane, deadline, is_urgent=False, excluded=excluded)

    def mark_failed(self, lane: Lane, endpoint: Endpoint) -> None:
        """Record that an endpoint failed, so that the lane chooses another one next time."""
        endpoint.failed_at = time.monotonic()
        if self._chosen.get(lane) is endpoint:
            del self._chosen[lane]

    def avoid(self, addresses: frozenset[Address]) -> None:
        """Send no change to these stale brokers, and reads only if no other broker connects."""
        self.stale.set_cut_off(addresses)
        self._forget_outdated_choices()

    def prefer(self, endpoint: Endpoint) -> None:
        """Move all lanes to an endpoint whose metadata is current."""
        self._forget_outdated_choices()
        if endpoint.address not in self.avoided():
            self._chosen = dict.fromkeys(Lane, endpoint)

    def _forget_outdated_choices(self) -> None:
        if self._revision != self.stale.revision:
            self._revision = self.stale.revision
            self._chosen.clear()

    def avoided(self) -> frozenset[Address]:
        """Return the stale brokers' addresses, and the bootstrap addresses that may be other names for them."""
        if not (stale := self.stale.addresses):
            return stale
        known = self._known()
        return stale.union(endpoint.address for endpoint in self._bootstrap() if endpoint not in known)

    async def _connect_first(
        self, lane: Lane, deadline: float, *, is_urgent: bool, excluded: Collection[Address] = ()
    ) -> Endpoint:
        """Connect to the candidates with staggered starts, and return the first endpoint that succeeds."""
        candidates = [endpoint for endpoint in self._candidates() if endpoint.address not in excluded]
        if not candidates:
            raise ConnectError(
                "the cluster", ConnectStep.NAME, "no broker address is known", FailureKind.OTHER
            )
        if lane.carries_changes:
            candidates = self._without_stale(candidates)
        loop = asyncio.get_running_loop()

        async def connect(endpoint: Endpoint) -> Endpoint:
            """Connect once the earlier candidates are overdue. That wait does not count against this one."""
            earlier = candidates[: min(candidates.index(endpoint), _KNOWN_BEFORE_BOOTSTRAP)]
            paused_at = loop.time()
            while any((each := other.attempt(lane)) and each.is_on_schedule for other in earlier):  # noqa: ASYNC110
                await asyncio.sleep(RECHECK_S)
            await endpoint.connect(lane, deadline + loop.time() - paused_at, is_urgent=is_urgent)
            return endpoint

        attempts = [partial(connect, endpoint) for endpoint in candidates]
        # In a pool that shares connections, these are opened for requests that are about to follow.
        kept = [each.supply.attempt(lane) for each in candidates if each.supply.policy.shares_connections]
        try:
            winner = await first_success(
                attempts, (ConnectError, NoResponseError), stagger_s=STAGGER_S, discard=lambda _: None
            )
        except ExceptionGroup as group:
            now = time.monotonic()
            for candidate in candidates:
                candidate.failed_at = now
            raise _combine_errors(candidates, group.exceptions, self._known()) from None
        for candidate in candidates:
            if candidate is not winner and (attempt := candidate.attempt(lane)) and attempt not in kept:
                attempt.cancel_if_unused()
        return winner

    def _without_stale(self, candidates: Sequence[Endpoint]) -> list[Endpoint]:
        """Return the endpoints that may take a change. Raises NoResponseError if there are none."""
        avoided = self.avoided()
        if current := [endpoint for endpoint in candidates if endpoint.address not in avoided]:
            return current
        raise stale_broker_error("every known broker")

    def _candidates(self) -> list[Endpoint]:
        """Return the endpoints in the order to try: two known brokers, the bootstrap servers, then the rest."""
        known = list(self._known())
        avoided = self.avoided()
        random.shuffle(known)
        known.sort(key=lambda endpoint: (endpoint.address in avoided, _preference_key(endpoint)))
        bootstrap = sorted(
            (endpoint for endpoint in self._bootstrap() if endpoint not in known), key=_preference_key
        )
        first = known[:_KNOWN_BEFORE_BOOTSTRAP]
        rest = known[_KNOWN_BEFORE_BOOTSTRAP:]
        return sorted([*first, *bootstrap, *rest], key=lambda endpoint: endpoint.address in avoided)


def _preference_key(endpoint: Endpoint) -> tuple[bool, float]:
    """Return a sort key that puts connected endpoints first, then those that failed longest ago."""
    return not endpoint.is_connected, endpoint.failed_at


def _combine_errors(
    candidates: Sequence[Endpoint], errors: Sequence[Exception], known: Collection[Endpoint]
) -> Exception:
    """Return the error to raise when every candidate failed. A cluster ID mismatch takes precedence."""
    if len(errors) == 1:
        return errors[0]
    for error in errors:
        if isinstance(error, ClusterMismatchError):
            return error
    failures = [
        error
        if isinstance(error, ConnectError)
        else ConnectError(
            str(candidate.address),
            ConnectStep.PROTOCOL,
            "timed out",
            FailureKind.TIMEOUT,
            is_step_known=False,
        )
        for candidate, error in zip(candidates, errors, strict=True)
    ]
    # The error takes its kind from the first failure, so the brokers' random order must not show in it.
    pairs = list(zip(candidates, failures, strict=True))
    of_brokers = iter(sorted((failure for each, failure in pairs if each in known), key=_failure_key))
    return AllAddressesFailedError(
        [next(of_brokers) if each in known else failure for each, failure in pairs]
    )


def _failure_key(failure: ConnectError) -> tuple[bool, bool, str]:
    """Return a sort key that puts first the brokers that may still be serving other clients."""
    return not failure.kind.is_inconclusive, not failure.is_silent, failure.address
