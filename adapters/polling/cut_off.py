"""Finds KRaft brokers that respond to ktui, but have lost contact with the quorum.

Such a broker never learns that it was fenced, so its metadata keeps listing it as active. Nothing is sent while the
leader reports that every broker fetches the metadata log.
"""

import asyncio
import time
from contextlib import suppress
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.api_versions import api_versions
from ktui.adapters.client.requests.describe_quorum import QuorumResponse, describe_quorum
from ktui.adapters.cluster.model import CUT_OFF_FAULT, BrokerState, Mode, Quorum, broker_location
from ktui.adapters.cluster.problems.quorum_replicas import has_lost_majority, is_fetching, replicas_of
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NotSupportedError
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState

PERIOD_S: Final = 1.0
CONFIRM_S: Final = 8.0
"""The time that a broker gets to find the leader. After a failover, that takes a few fetch timeouts of 2 s."""
RECHECK_S: Final = 30.0
"""The time before a broker is tested again, if the leader does not list it although it reaches the leader."""
_REASON: Final = "the broker has lost contact with the controller, so its metadata is stale"


class CutOffPoller(Poller):
    """A poller that tests each broker that the leader does not hear from, by having it forward a request."""

    what = CUT_OFF_FAULT
    is_vital = True

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self._quorum: Quorum | None = None
        self._quorum_observed = asyncio.Event()
        self._is_checking = asyncio.Lock()
        self._cut_off: set[int] = set()
        self._stale: set[int] = set()
        self._connected_at: dict[int, float] = {}

    def period_s(self) -> float:
        return PERIOD_S

    def learn(self, response: QuorumResponse | None) -> None:
        """Store the leader's view, or None if there is no leader, and clear the brokers that have recovered."""
        self._quorum = None if response is None else response.quorum
        self._quorum_observed.set()
        if self._cut_off:
            self._report(self._cut_off & self._suspects())
        # Do not wait for the next comparison, or a broker that was just unfenced would look cut off for seconds.
        self.set_stale({broker for broker in self._stale if not self.is_caught_up(broker)})

    def set_stale(self, brokers: set[int]) -> None:
        """Report these brokers too, which a comparison with other brokers has shown to be stale."""
        if brokers != self._stale:
            self._stale = brokers
            self._report(self._cut_off)

    @property
    def are_all_fetching(self) -> bool:
        """Return whether the leader hears from every active broker, which proves that none of them is stale."""
        if (quorum := self._quorum) is None or self.state.mode is not Mode.KRAFT:
            return False
        return all(broker == quorum.leader_id or is_fetching(quorum, broker) for broker in self.state.up)

    def is_caught_up(self, broker: int) -> bool:
        """Return whether a leader with a majority has just seen this follower at the end of the metadata log."""
        quorum = self._quorum
        if quorum is None or self.state.mode is not Mode.KRAFT or broker == quorum.leader_id:
            return False
        ages = (replica.caught_up_age_s for replica in replicas_of(quorum, broker))
        return not has_lost_majority(quorum) and any(age is not None and age <= PERIOD_S for age in ages)

    async def poll(self) -> None:
        """Test the brokers that do not fetch. This takes `CONFIRM_S` only if one does not reach the leader."""
        if self._suspects() <= self._stale:
            return  # A test that is still running could show nothing new.
        async with self._is_checking:
            now = time.monotonic()
            self._connected_at = {each: at for each, at in self._connected_at.items() if now - at < RECHECK_S}
            await asyncio.gather(
                *map(self._check, self._suspects() - self._cut_off - self._stale - self._connected_at.keys())
            )

    def _suspects(self) -> set[int]:
        """Return the brokers that seem to be running, but do not fetch from the leader."""
        if (quorum := self._quorum) is None or self.state.mode is not Mode.KRAFT:
            return set()
        return {
            broker.id
            for broker in self.state.brokers.values()
            if broker.state in (BrokerState.UP, BrokerState.FENCED)
            and broker.silent_since is None
            and broker.id != quorum.leader_id
            and is_fetching(quorum, broker.id) is False
        }

    async def _check(self, broker: int) -> None:
        """Report a broker that responds, but has no contact for `CONFIRM_S` with a leader that stays in office."""
        before = self._quorum
        if before is None or not await self._responds(broker):
            return
        confirmed_at = time.monotonic() + CONFIRM_S
        if await self._reaches_leader(broker, before.leader_epoch):
            self._connected_at[broker] = time.monotonic()
            return
        await asyncio.sleep(confirmed_at - time.monotonic())
        after = await self._next_quorum() if await self._responds(broker) else None
        if after is not None and after.leader_epoch == before.leader_epoch and broker in self._suspects():
            self._report({*self._cut_off, broker})

    async def _responds(self, broker: int) -> bool:
        try:
            await api_versions(self.state.pool.link(broker, Lane.READ, timeout_s=QUICK_TIMEOUT_S))
        except AdapterError:
            return False
        return True

    async def _reaches_leader(self, broker: int, epoch: int) -> bool:
        """Return whether the broker can forward a request to the leader. A refusal is no evidence against it."""
        try:
            response = await describe_quorum(self.state.pool.link(broker, Lane.FORWARD, timeout_s=CONFIRM_S))
        except AdapterError as error:
            return isinstance(error, AuthorizationError | NotSupportedError)
        return response.quorum.leader_epoch >= epoch

    async def _next_quorum(self) -> Quorum | None:
        """Wait for the leader's next response and return its quorum, or None if there is none in time."""
        self._quorum_observed.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(QUICK_TIMEOUT_S + PERIOD_S * self.state.pace):
                await self._quorum_observed.wait()
                return self._quorum
        return None

    def _report(self, brokers: set[int]) -> None:
        """Set a fault for these and the stale brokers only, and read the cluster's metadata from other brokers."""
        pool = self.state.pool
        self._cut_off = brokers
        brokers = brokers | self._stale
        self.state.clear_faults_except(self.what, [broker_location(broker) for broker in brokers])
        for broker in sorted(brokers):
            self.state.set_fault(self.what, broker_location(broker), _REASON)
        pool.choice.avoid(frozenset(filter(None, map(pool.address_of, brokers))))
