"""Sends one Metadata request to several brokers, without waiting long for those that stay silent."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from typing import Final

from ktui.adapters.client.confirmation.model import BrokerView
from ktui.adapters.client.connections.network_meter import NetworkMeter
from ktui.adapters.client.connections.timeouts import sliding_timeout
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError

_SECOND_VIEW_WAIT_S: Final = 1.0
"""How long the witnesses may be overdue while only one broker has responded."""
_FURTHER_VIEW_WAIT_S: Final = 0.2


class WitnessRound:
    """The requests of one comparison. Use it as a context manager, which cancels those that are still running."""

    def __init__(self, read: Callable[[Address], Awaitable[BrokerView]], network: NetworkMeter) -> None:
        self._read = read
        self._network = network
        self._tasks: dict[Address, asyncio.Task[BrokerView | None]] = {}

    def __enter__(self) -> WitnessRound:
        return self

    def __exit__(self, *_: object) -> None:
        for task in self._tasks.values():
            task.cancel()

    @property
    def contacted(self) -> set[Address]:
        return set(self._tasks)

    @property
    def views(self) -> list[BrokerView]:
        """The responses so far, in the order of the requests."""
        return [view for task in self._tasks.values() if task.done() and (view := task.result())]

    @property
    def pending(self) -> set[Address]:
        return {address for address, task in self._tasks.items() if not task.done()}

    @property
    def silent(self) -> set[Address]:
        """The brokers that failed, or have not responded yet."""
        return self.contacted.difference(view.address for view in self.views)

    def request_from(self, addresses: Iterable[Address]) -> None:
        """Send the request to those of the brokers that have not had it."""
        for address in addresses:
            if address not in self._tasks:
                self._tasks[address] = asyncio.create_task(self._try(address))

    async def wait(self, *, needed: int, required: Collection[Address] = ()) -> None:
        """Wait for the `required` brokers until their requests time out, and for the others until they are overdue.

        The wait is shorter once `needed` brokers have responded.
        """
        network = self._network
        started_at = asyncio.get_running_loop().time()

        def deadline() -> float:
            # A broker that serves other requests is busy, not hung.
            heard_at = [network.node(address).heard_at for address in self.pending]
            due_at = max((started_at, *heard_at)) + network.setup_s + network.round_trip_s()
            if len(self.views) >= needed:
                return due_at + _FURTHER_VIEW_WAIT_S
            turn_s = network.setup_s if network.is_logging_in else 0.0  # A login can wait for another one.
            return due_at + turn_s + _SECOND_VIEW_WAIT_S

        if awaited := [task for address, task in self._tasks.items() if address in required]:
            await asyncio.wait(awaited)
        with suppress(TimeoutError):
            while tasks := [self._tasks[address] for address in self.pending]:
                async with sliding_timeout(deadline):
                    await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)

    async def _try(self, address: Address) -> BrokerView | None:
        try:
            return await self._read(address)
        except AdapterError:
            return None
