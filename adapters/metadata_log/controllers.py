"""Where the controllers are: given, told by the quorum (3.9 and newer), or in the configuration of a broker."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.describe_quorum import describe_quorum
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.configured import configured_controllers, voters_in
from ktui.adapters.polling.poller import PollState

__all__ = ["AGAIN_S", "Controllers", "voters_in"]
AGAIN_S: Final = 10.0
"""While there is no leader, a broker holds the question for as long as it may: it is not asked in every round."""

HELD_S: Final = 2.0
"""After this long without an answer it is held, and we look at the settings of the brokers."""


class Controllers:
    """Addresses of controllers, those by id and those of which only the address is known."""

    def __init__(self, poll_state: PollState) -> None:
        self._poll_state = poll_state
        self._by_id: dict[int, Address] = {}
        self._others: tuple[Address, ...] = ()
        self._asked_at = -AGAIN_S
        self.are_doubtful = True
        """Whether those that are known did not lead to a leader, or nobody was asked yet."""

    def learn(self, addresses: Mapping[int, Address]) -> None:
        """Take what an answer or the log told."""
        self._by_id.update(addresses)

    def address_of(self, controller: int | None) -> Address | None:
        return self._by_id.get(controller) if controller is not None else None

    def known(self) -> list[Address]:
        """All of them, those that the user named first."""
        named = self._poll_state.target.bootstrap_controllers
        return list(dict.fromkeys((*named, *self._by_id.values(), *self._others)))

    async def find(self) -> list[Address]:
        """All that are known, asking for more where those are in doubt. Raises why nobody told of any."""
        is_due = time.monotonic() - self._asked_at > AGAIN_S
        if self.are_doubtful and is_due and self._poll_state.target.bootstrap_servers:
            self._asked_at = time.monotonic() if self.known() else self._asked_at
            with suppress(AdapterError, TimeoutError):
                async with asyncio.timeout(HELD_S):
                    await self._ask_quorum()
            if not (self._by_id or self._others):  # those that the user named may be some that hang
                await self._ask_brokers()
        return self.known()

    async def _ask_quorum(self) -> None:
        answer = await describe_quorum(self._poll_state.any_broker(Lane.FORWARD))
        self.learn({node: next(iter(told.values())) for node, told in answer.listeners.items() if told})

    async def _ask_brokers(self) -> None:
        try:
            found = await configured_controllers(self._poll_state)
        except AdapterError:
            if not self.known():
                raise
        else:
            self.learn(found.by_id)
            self._others = tuple(found.others)
