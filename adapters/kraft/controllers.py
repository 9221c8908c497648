"""Discover controller addresses from the user's settings, from the quorum (Kafka 3.9 and later), or from broker
configs.
"""

import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.requests.describe_quorum import describe_quorum
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.configured_controllers import fetch_configured_controllers, parse_voters
from ktui.adapters.polling.poller import PollState

__all__ = ["DISCOVERY_INTERVAL_S", "ControllerDirectory", "parse_voters"]
DISCOVERY_INTERVAL_S: Final = 10.0
"""The minimum interval between discovery attempts. Without a quorum leader, a broker holds the request until it
times out.
"""

QUORUM_TIMEOUT_S: Final = 2.0
"""The time to wait for DescribeQuorum before falling back to the brokers' configs."""


class ControllerDirectory:
    """The known controller addresses, with their node IDs where those are known."""

    def __init__(self, poll_state: PollState) -> None:
        self._poll_state = poll_state
        self._by_id: dict[int, Address] = {}
        self._others: tuple[Address, ...] = ()
        self._discovered_at = -DISCOVERY_INTERVAL_S
        self.are_doubtful = True
        """Whether discovery is needed, because it has not run yet or the known addresses did not lead to a leader."""

    def add(self, addresses: Mapping[int, Address]) -> None:
        """Add or update controller addresses, by node ID, from a response or from the log."""
        self._by_id.update(addresses)

    def address_of(self, controller: int | None) -> Address | None:
        """Return a controller's address, or None if it is unknown."""
        return self._by_id.get(controller) if controller is not None else None

    def known(self) -> list[Address]:
        """Return all known addresses, starting with those that the user configured."""
        named = self._poll_state.target.bootstrap_controllers
        return list(dict.fromkeys((*named, *self._by_id.values(), *self._others)))

    async def find(self) -> list[Address]:
        """Return all known addresses, running discovery first if they are in doubt.

        Raises AdapterError if discovery fails and no address is known.
        """
        is_due = time.monotonic() - self._discovered_at > DISCOVERY_INTERVAL_S
        if self.are_doubtful and is_due and self._poll_state.target.bootstrap_servers:
            self._discovered_at = time.monotonic() if self.known() else self._discovered_at
            with suppress(AdapterError, TimeoutError):
                async with network_timeout(QUORUM_TIMEOUT_S):
                    await self._discover_from_quorum()
            if not (self._by_id or self._others):  # the configured controllers may be unresponsive
                await self._discover_from_broker_configs()
        return self.known()

    async def _discover_from_quorum(self) -> None:
        """Add the controller addresses from a DescribeQuorum response."""
        response = await describe_quorum(self._poll_state.any_broker(Lane.FORWARD))
        self.add(
            {
                node: next(iter(listeners.values()))
                for node, listeners in response.listeners.items()
                if listeners
            }
        )

    async def _discover_from_broker_configs(self) -> None:
        """Add the controller addresses from the brokers' configs. A failure is raised only if no address is known."""
        try:
            configured = await fetch_configured_controllers(self._poll_state)
        except AdapterError:
            if not self.known():
                raise
        else:
            self.add(configured.by_id)
            self._others = tuple(configured.others)
