"""What each controller says itself, while the quorum is not well: the leader that told of all may be the one gone.

As long as a leader tells that all are up with its log, nobody else is asked, and nothing is sent.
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
"""Time for a controller to answer from memory."""
LOOK_UP_AGAIN_S: Final = 10.0
SILENT: Final = "no response"


class EachControllerPoller(Poller):
    """Asked while there is no leader, or one that lacks a voter; and once more when all is well again."""

    what = "each controller"
    is_vital = True

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self.is_troubled = False
        self._has_leader = True
        self._is_wanted = asyncio.Event()
        self._voters: dict[int, Address | None] = {}
        """By the word of the last leader."""
        self._others: Sequence[Address] = ()
        """Of which only the address is known."""
        self._looked_up_at = -LOOK_UP_AGAIN_S
        self._heard_at: dict[int | str | None, float] = {}
        """When the leader, or we, heard of each last, in seconds since the epoch."""
        self._log_ends: dict[int | str | None, int] = {}
        self._told: tuple[AskedController, ...] = ()

    def period_s(self) -> float:
        return PERIOD_S

    def learn(self, answer: QuorumResponse | None) -> None:
        """What the leader says of all; None: there is no leader."""
        was_troubled, self._has_leader = self.is_troubled, answer is not None
        self.is_troubled = answer is None or _lacks_somebody(answer.quorum)
        if answer is not None:
            self._take(answer)
        if self.is_troubled:
            self._is_wanted.set()
        if self.is_troubled is not was_troubled:
            self.hurry()

    def _take(self, answer: QuorumResponse) -> None:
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
        """The settings of a broker tell where they are; those that the user named count where none does."""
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
        """By id, from any that answers."""
        for address in self._others:
            try:
                if found := await controllers_by_id(self._link(address)):
                    return found
            except AdapterError:
                continue
        return {}

    def _link(self, address: Address) -> Link:
        return self.state.controllers.link(address, Lane.READ, timeout_s=ANSWER_S, is_urgent=True)

    async def _ask_one(self, controller: int | None, address: Address | None) -> AskedController:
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
        """With what was known of it before."""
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
    """Whether somebody answers, and be it with a refusal; None: what fails is the way there."""
    if isinstance(error, WayFailed | ClusterMismatch):
        return None
    if isinstance(error, ConnectFailed) and error.step is ConnectStep.NAME:
        return None
    if isinstance(error, ConnectFailed):
        return error.step is not ConnectStep.CONNECT and not error.is_silent
    return not isinstance(error, NoResponseError)


def why(error: AdapterError) -> str:
    """Without the address, which is told beside it."""
    if isinstance(error, ConnectFailed):
        return SILENT if error.is_silent else error.reason
    return SILENT if isinstance(error, NoResponseError) else str(error)


def _lacks_somebody(quorum: Quorum) -> bool:
    return any(voter.id != quorum.leader_id and not is_caught_up(voter) for voter in quorum.voters)


def _address(answer: QuorumResponse, controller: int) -> Address | None:
    return next(iter(answer.listeners.get(controller, {}).values()), None)
