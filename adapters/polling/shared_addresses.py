"""Finds brokers that advertise the same address, which leaves clients unable to reach all but one of them.

A gateway that routes each request to its broker looks the same in the metadata. But a broker describes only its own
configs, so asking the address for those of each broker tells the two apart.
"""

import asyncio
import time
from collections.abc import Mapping, Sequence
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.wrong_addresses import leads_to
from ktui.adapters.cluster.model import SHARED_ADDRESS
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import name_brokers
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState

_PERIOD_S: Final = 2.0
_RECHECK_S: Final = 60.0


class SharedAddress(NamedTuple):
    """An address that several brokers advertise, and that is not known to be a gateway."""

    address: Address
    brokers: Sequence[int]
    reached: Sequence[int]
    """The brokers that the address leads to. It is empty if the test was inconclusive."""

    @property
    def unreachable(self) -> frozenset[int]:
        """Return the brokers that the address is known not to lead to."""
        return frozenset(self.brokers).difference(self.reached) if self.reached else frozenset()

    @property
    def reason(self) -> str:
        shared = f"{name_brokers(self.brokers)} advertise the same address"
        if self.reached:
            return f"{shared}, which leads only to {name_brokers(self.reached)}"
        return f"{shared}, which works only if it is a gateway that routes each request"


async def find_shared_addresses(pool: BrokerPool, advertised: Mapping[int, Address]) -> list[SharedAddress]:
    """Test each address that several of these brokers advertise. Nothing is sent if all addresses are unique."""
    by_address: dict[Address, list[int]] = {}
    for broker in sorted(advertised):
        by_address.setdefault(advertised[broker], []).append(broker)
    tests = (_test(pool, address, brokers) for address, brokers in by_address.items() if len(brokers) > 1)
    return list(filter(None, await asyncio.gather(*tests)))


async def _test(pool: BrokerPool, address: Address, brokers: Sequence[int]) -> SharedAddress | None:
    """Return which brokers an address leads to, or None if it leads to all of them."""
    link = pool.link(address, Lane.BULK, timeout_s=QUICK_TIMEOUT_S)
    try:
        reached = [broker for broker in brokers if await leads_to(link, broker)]
    except AdapterError:
        reached = []
    return None if len(reached) == len(brokers) else SharedAddress(address, brokers, reached)


class SharedAddressPoller(Poller):
    """A poller that reports shared addresses of active brokers. A stopped broker's address may have been reused."""

    what = SHARED_ADDRESS

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self._tested: Mapping[int, Address] = {}
        self._found: Sequence[SharedAddress] = ()
        self._due_at = -inf

    def period_s(self) -> float:
        return _PERIOD_S

    async def poll(self) -> None:
        state = self.state
        advertised = {broker: address for broker in state.up if (address := state.pool.address_of(broker))}
        if advertised == self._tested and time.monotonic() < self._due_at:
            return
        found = await find_shared_addresses(state.pool, advertised)
        self._found = [each if each.reached else self._previous_result(each) for each in found]
        self._tested = advertised
        self._due_at = time.monotonic() + _RECHECK_S if found else inf
        state.clear_faults_except(self.what, [str(each.address) for each in found])
        for each in self._found:
            state.set_fault(self.what, str(each.address), each.reason, is_urgent=bool(each.reached))

    def _previous_result(self, shared: SharedAddress) -> SharedAddress:
        """Return the last result for the same brokers and address, which an inconclusive test does not refute."""
        same = (old for old in self._found if (old.address, old.brokers) == (shared.address, shared.brokers))
        return next(same, shared)
