"""Queries each controller separately while the quorum is unhealthy, since the leader may be the one that is down.

Nothing is sent while a leader reports that all voters are caught up.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.describe_cluster import controllers_by_id
from ktui.adapters.client.requests.describe_quorum import QuorumResponse
from ktui.adapters.client.requests.metadata_log import known_leader
from ktui.adapters.cluster.events import ControllersAsked
from ktui.adapters.cluster.model import AskedController, Quorum
from ktui.adapters.cluster.problems.quorum_lag import is_caught_up
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    ClusterMismatch,
    ConnectFailed,
    ConnectStep,
    NoResponseError,
    WayFailed,
)
from ktui.adapters.polling.configured import configured_controllers
from ktui.adapters.polling.poller import Poller, PollState

PERIOD_S: Final = 1.0
ANSWER_S: Final = 1.0
"""The timeout for a request, which a controller serves from memory."""
LOOK_UP_AGAIN_S: Final = 10.0
SILENT: Final = "no response"


class EachControllerPoller(Poller):
    """A poller that queries every controller while there is no leader or a voter lags, and once after recovery."""

    what = "each controller"
    is_vital = True

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self.is_troubled = False
        self._has_leader = True
        self._is_wanted = asyncio.Event()
        self._voters: dict[int, Address | None] = {}
        """The voters' addresses by ID, as reported by the last leader."""
        self._others: Sequence[Address] = ()
        """The addresses of controllers whose ID is unknown."""
        self._looked_up_at = -LOOK_UP_AGAIN_S
        self._heard_at: dict[int | str | None, float] = {}
        """When the leader or ktui last heard from each controller, in seconds since the epoch."""
        self._log_ends: dict[int | str | None, int] = {}
        self._told: tuple[AskedController, ...] = ()

    def period_s(self) -> float:
        return PERIOD_S

    def learn(self, answer: QuorumResponse | None) -> None:
        """Update the voters from a DescribeQuorum response (None if there is no leader), and start polling if needed."""
        was_troubled, self._has_leader = self.is_troubled, answer is not None
        self.is_troubled = answer is None or _lacks_somebody(answer.quorum)
        if answer is not None:
            self._take(answer)
        if self.is_troubled:
            self._is_wanted.set()
        if self.is_troubled is not was_troubled:
            self.hurry()

    def _take(self, answer: QuorumResponse) -> None:
        """Store each voter's address, log end offset and last contact time from the leader's response."""
        now, quorum = time.time(), answer.quorum
        told = {voter.id: _address(answer, voter.id) for voter in quorum.voters}
        self._voters = {voter: address or self._voters.get(voter) for voter, address in told.items()}
        for voter in quorum.voters:
            if voter.log_end_offset is not None:
                self._log_ends[voter.id] = voter.log_end_offset
            if voter.id == quorum.leader_id:
                self._heard_at[voter.id] = now
            elif voter.caught_up_age_s is not None:
                self._heard_at[voter.id] = now - voter.caught_up_age_s

    async def ask(self) -> None:
        """Wait until the quorum is unhealthy, then query all controllers and report the results if they changed."""
        await self._is_wanted.wait()
        if not self.is_troubled:
            self._is_wanted.clear()
        if None in self._voters.values() or not self._voters:
            await self._look_up()
        others = [] if self._voters else sorted(self._others, key=str)
        asked = [*sorted(self._voters.items()), *((None, address) for address in others)]
        told = tuple(await asyncio.gather(*(self._ask_one(*each) for each in asked)))
        if told != self._told:
            self._told = told
            self.state.sink([ControllersAsked(self.state.stamp(), told)])

    async def _look_up(self) -> None:
        """Look up the controllers' addresses in a broker's configuration, falling back to those that the user named."""
        now = time.monotonic()
        if now - self._looked_up_at < LOOK_UP_AGAIN_S:
            return
        self._looked_up_at = now
        named: Sequence[Address] = self.state.target.bootstrap_controllers
        try:
            found = await configured_controllers(self.state)
        except AdapterError:
            self._others = named
        else:
            missing = self._voters or dict.fromkeys(found.by_id)
            self._voters = {voter: address or found.by_id.get(voter) for voter, address in missing.items()}
            self._others = found.others or named
        if not self._voters:
            self._voters = dict(await self._registered())

    async def _registered(self) -> Mapping[int, Address]:
        """Return the registered controllers' addresses by ID, from the first controller that lists them."""
        for address in self._others:
            try:
                if found := await controllers_by_id(self._link(address)):
                    return found
            except AdapterError:
                continue
        return {}

    def _link(self, address: Address) -> Link:
        """Return a link to the controller at `address`."""
        return self.state.controllers.link(address, Lane.READ, timeout_s=ANSWER_S, is_urgent=True)

    async def _ask_one(self, controller: int | None, address: Address | None) -> AskedController:
        """Query one controller for the leader that it knows, and return the result or the reason for the failure."""
        if address is None:
            return AskedController(controller, None, None, reason="its address is unknown")
        place = str(address)
        try:
            leader = await known_leader(self._link(address), cluster_id=self.state.expected_cluster_id)
        except AdapterError as error:
            asked = AskedController(controller, place, is_there(error), reason=why(error))
        else:
            asked = AskedController(controller, place, True, leader_id=leader.id, epoch=leader.epoch)
        return self._remembered(asked)

    def _remembered(self, asked: AskedController) -> AskedController:
        """Return the result with the time since which it has held and the controller's last known log end offset."""
        now, known = time.time(), asked.address if asked.id is None else asked.id
        before = next((one for one in self._told if (one.id, one.address) == (asked.id, asked.address)), None)
        if before is not None and before.answers is asked.answers:
            since = before.since
        elif asked.answers:
            since = None if before is None else now
        else:
            since = self._heard_at.get(known)
        if asked.answers:
            self._heard_at[known] = now
        is_told_by_leader = asked.answers and self._has_leader
        return replace(asked, since=since, log_end=None if is_told_by_leader else self._log_ends.get(known))


def is_there(error: AdapterError) -> bool | None:
    """Return whether an error shows that the node responds, even with a rejection.

    Return None if the failure is in the path to the node: the tunnel, DNS, or an address of another cluster.
    """
    if isinstance(error, WayFailed | ClusterMismatch):
        return None
    if isinstance(error, ConnectFailed) and error.step is ConnectStep.NAME:
        return None
    if isinstance(error, ConnectFailed):
        return error.step is not ConnectStep.CONNECT and not error.is_silent
    return not isinstance(error, NoResponseError)


def why(error: AdapterError) -> str:
    """Return the reason for an error without the address, which is shown separately."""
    if isinstance(error, ConnectFailed):
        return SILENT if error.is_silent else error.reason
    return SILENT if isinstance(error, NoResponseError) else str(error)


def _lacks_somebody(quorum: Quorum) -> bool:
    """Return whether any follower in the quorum is not caught up."""
    return any(voter.id != quorum.leader_id and not is_caught_up(voter) for voter in quorum.voters)


def _address(answer: QuorumResponse, controller: int) -> Address | None:
    """Return the address of a controller's first listener in the response, or None if it has none."""
    return next(iter(answer.listeners.get(controller, {}).values()), None)
