"""The brokers whose metadata must not be believed. Sibling pools share one record of them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NoResponseError


class StaleBroker(NamedTuple):
    """A broker whose metadata stayed behind that of another broker."""

    id: int | None
    """The broker ID, or None at an address that no broker advertises."""
    topic: str | None
    """A topic on which it is behind, or None if only its list of brokers showed that."""


class StaleBrokers:
    """The stale brokers by address. An entry stays until a comparison shows that the broker has caught up."""

    def __init__(self) -> None:
        self.behind: dict[Address, StaleBroker] = {}
        self.cut_off: frozenset[Address] = frozenset()
        """The brokers that do not reach the quorum leader, even if they have missed nothing yet."""
        self.revision = 0
        """Increases for each new stale broker, so that all pools choose their endpoints again."""
        self.skipped_until: dict[Address, float] = {}
        """The loop time until which a broker is not worth waiting for as a witness."""

    @property
    def addresses(self) -> frozenset[Address]:
        return self.cut_off.union(self.behind)

    def set_cut_off(self, addresses: frozenset[Address]) -> None:
        """Replace the brokers that do not reach the quorum leader."""
        self.revision += not addresses <= self.addresses
        self.cut_off = addresses

    def update(self, behind: Mapping[Address, StaleBroker], current: Iterable[Address]) -> None:
        """Record the result of a comparison."""
        self.revision += not behind.keys() <= self.addresses
        for address in current:
            self.behind.pop(address, None)
        self.behind.update(behind)


def stale_broker_error(who: str) -> NoResponseError:
    """Return the error for a change that only a stale broker could take."""
    return NoResponseError(
        f"{who} has stale metadata, and could apply the change at any later time. Nothing was sent. Restore its "
        "connection to the controller, or connect through another broker."
    )
