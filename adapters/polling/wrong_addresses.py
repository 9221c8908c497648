"""Finds a broker's address that leads to another broker of the same cluster, as swapped port forwards do.

The metadata looks healthy, and only requests for that broker's partitions fail.
"""

import time
from math import inf
from typing import Final

from ktui.adapters.client.wrong_addresses import describe_wrong_address, find_reached_broker
from ktui.adapters.cluster.model import WRONG_ADDRESS, broker_location
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.poller import Poller, PollState

RECHECK_S: Final = 60.0
"""The time between two tests of an address. A broker logs each request that was meant for another."""
_PERIOD_S: Final = 1.0
_PERSISTENT_S: Final = 3.0
"""The time for which a leader must deny that it leads. After an election, the metadata catches up sooner."""


class WrongAddressPoller(Poller):
    """A poller that tests the address of a leader that keeps denying that it leads. Otherwise it sends nothing."""

    what = WRONG_ADDRESS

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self._tested_at: dict[int, float] = {}

    def period_s(self) -> float:
        return _PERIOD_S

    async def poll(self) -> None:
        state = self.state
        now = time.monotonic()
        addresses = {broker: address for broker in state.up if (address := state.pool.address_of(broker))}
        # `SharedAddressPoller` reports an address that several brokers advertise.
        shared = [*addresses.values()]
        denials = {
            broker: times
            for broker, times in state.denials.items()
            if broker in addresses and shared.count(addresses[broker]) == 1
        }
        state.clear_faults_except(self.what, [*map(broker_location, denials)])
        for broker, (first_at, last_at) in denials.items():
            tested_at = self._tested_at.get(broker, -inf)
            is_reported = broker_location(broker) in state.fault_locations(self.what)
            is_suspect = is_reported or last_at - max(first_at, tested_at) >= _PERSISTENT_S
            if is_suspect and now - tested_at >= RECHECK_S:
                self._tested_at[broker] = now
                await self._test(broker, addresses[broker])

    async def _test(self, broker: int, address: Address) -> None:
        try:
            reached = await find_reached_broker(self.state.pool, broker, address, self.state.brokers)
        except AdapterError:
            return  # This refutes no earlier result.
        if reached == broker:
            self.state.clear_fault(self.what, broker_location(broker))
        else:
            reason = describe_wrong_address(broker, reached)
            self.state.set_fault(self.what, broker_location(broker), reason, is_urgent=True)
