"""The brokers whose metadata must not be believed. Sibling pools share one record of them."""

import logging
import time
from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NoResponseError

log = logging.getLogger(__name__)

_RECENT_S: Final = 10.0
_FORGET_AFTER_S: Final = 600.0
"""How long to keep a stale address that is no longer compared, such as an alias or a decommissioned broker."""


class RecentAddresses:
    """A set whose entries expire, so that a series of reads waits for the same broker only once."""

    def __init__(self) -> None:
        self._until: dict[object, float] = {}

    def __contains__(self, address: object) -> bool:
        return address in self._until and time.monotonic() < self._until[address]

    def add(self, addresses: Iterable[Address]) -> None:
        self._until = {address: until for address, until in self._until.items() if address in self}
        for address in addresses:
            self._until.setdefault(address, time.monotonic() + _RECENT_S)


class StaleBroker(NamedTuple):
    """A broker whose metadata stayed behind that of another broker."""

    id: int | None
    """The broker ID, or None at an address that no broker advertises."""
    topic: str | None
    """A topic on which it is behind, or None if only its list of brokers showed that."""
    seen_at: float


class StaleBrokers:
    """The stale brokers by address. An entry stays until a comparison shows that the broker has caught up."""

    def __init__(self) -> None:
        self.behind: dict[Address, StaleBroker] = {}
        self.cut_off: frozenset[Address] = frozenset()
        """The brokers that do not reach the quorum leader, even if they have missed nothing yet."""
        self.revision = 0
        """Increases for each new stale broker, so that all pools choose their endpoints again."""
        self.overdue = RecentAddresses()
        """The witnesses that did not respond in time."""
        self.dissenting = RecentAddresses()
        """The brokers that kept differing from the others, without being provably behind."""

    @property
    def addresses(self) -> frozenset[Address]:
        return self.cut_off.union(self.behind)

    def set_cut_off(self, addresses: frozenset[Address]) -> None:
        """Replace the brokers that do not reach the quorum leader."""
        self.revision += not addresses <= self.addresses
        self.cut_off = addresses

    def mark(self, address: Address, broker: int | None, topic: str | None) -> None:
        """Record that a broker has stayed behind."""
        if address not in self.addresses:
            log.warning("%s serves stale metadata, so other brokers are used", address)
            self.revision += 1
        self.behind[address] = StaleBroker(broker, topic, time.monotonic())

    def clear(self, current: Collection[Address | None]) -> None:
        """Remove the brokers that share a confirmed view, and those that have not been seen for a long time."""
        for address, entry in list(self.behind.items()):
            if address in current or time.monotonic() - entry.seen_at > _FORGET_AFTER_S:
                del self.behind[address]


def stale_broker_error(who: str) -> NoResponseError:
    """Return the error for a change that only a stale broker could take."""
    return NoResponseError(
        f"{who} has stale metadata, and could apply the change at any later time. Nothing was sent. Restore its "
        "connection to the controller, or connect through another broker."
    )
