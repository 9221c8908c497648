"""Sends one Metadata request to several brokers, without waiting long for those that stay silent."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping
from contextlib import suppress
from typing import Final

from ktui.adapters.client._confirmation.model import BrokerView
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.timeouts import sliding_timeout
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError

_SECOND_VIEW_WAIT_S: Final = 1.0
"""How long the witnesses may be overdue while only one broker has responded."""
_FURTHER_VIEW_WAIT_S: Final = 0.2


class WitnessRound:
    """The requests of one comparison. Use it as a context manager, which cancels those that are still running."""

    def __init__(
        self, read: Callable[[int | None, Address], Awaitable[BrokerView]], network: NetworkMeter
    ) -> None:
        self.asked: dict[int | None, Address] = {}
        """The addresses by broker ID, or under None if the ID is unknown."""
        self._read = read
        self._network = network
        self._tasks: dict[int | None, asyncio.Task[BrokerView | None]] = {}

    def __enter__(self) -> WitnessRound:
        return self

    def __exit__(self, *_: object) -> None:
        for task in self._tasks.values():
            task.cancel()

    @property
    def views(self) -> list[BrokerView]:
        """The responses so far, in the order of the requests."""
        return [view for task in self._tasks.values() if task.done() and (view := task.result())]

    @property
    def silent(self) -> dict[int | None, Address]:
        """The brokers that failed, or have not responded yet."""
        responded = {view.broker for view in self.views}
        return {broker: address for broker, address in self.asked.items() if broker not in responded}

    def ask(self, brokers: Mapping[int, Address] | Mapping[int | None, Address]) -> None:
        """Send the request to those of the brokers that have not had it."""
        for broker, address in brokers.items():
            if broker not in self.asked and address not in self.asked.values():
                self.asked[broker] = address
                self._tasks[broker] = asyncio.create_task(self._try(broker, address))

    async def wait(self, *, needed: int, required: Collection[int] = ()) -> None:
        """Wait for the `required` brokers until their requests time out, and for the others until they are overdue.

        The wait is shorter once `needed` brokers have responded.
        """
        loop, network = asyncio.get_running_loop(), self._network
        started_at = loop.time()

        def deadline() -> float:
            # A broker that serves other requests is busy, not hung.
            heard_at = [network.node(self.asked[broker]).heard_at for broker in self._pending()]
            due_at = max((started_at, *heard_at)) + network.setup_s + network.round_trip_s()
            if len(self.views) >= needed:
                return due_at + _FURTHER_VIEW_WAIT_S
            return (loop.time() if network.is_logging_in else due_at) + _SECOND_VIEW_WAIT_S

        if awaited := [task for broker, task in self._tasks.items() if broker in required]:
            await asyncio.wait(awaited)
        with suppress(TimeoutError):
            while pending := self._pending():
                async with sliding_timeout(deadline):
                    await asyncio.wait(pending.values(), return_when=asyncio.FIRST_COMPLETED)

    def _pending(self) -> dict[int | None, asyncio.Task[BrokerView | None]]:
        return {broker: task for broker, task in self._tasks.items() if not task.done()}

    async def _try(self, broker: int | None, address: Address) -> BrokerView | None:
        try:
            return await self._read(broker, address)
        except AdapterError:
            return None
