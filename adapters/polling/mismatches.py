"""Reports the bootstrap and advertised addresses that lead to another cluster."""

import asyncio
import time
from typing import Final

from ktui.adapters.cluster.model import CLUSTER_MISMATCH
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState

PERIOD_S: Final = 1.0
RECHECK_PERIOD_S: Final = 5.0
MIN_WAIT_S: Final = 0.2
"""The shortest time that the first round waits for the other bootstrap addresses."""


class MismatchPoller(Poller):
    """A poller that reports addresses that lead to another cluster.

    It connects once to each bootstrap address, and after that only to the mismatched addresses.
    """

    what = CLUSTER_MISMATCH
    is_vital = True

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self._has_mismatches = False

    def period_s(self) -> float:
        return RECHECK_PERIOD_S if self._has_mismatches else PERIOD_S

    async def poll(self) -> None:
        """Recheck the mismatched addresses and update the faults. The first poll verifies all bootstrap addresses."""
        started = time.monotonic()
        await self.state.is_oriented.wait()
        pool = self.state.pool
        reported = self.state.fault_locations(self.what)
        due = [address for address in pool.mismatches(self.state.up) if str(address) in reported]
        await asyncio.gather(*(pool.recheck(address, timeout_s=QUICK_TIMEOUT_S) for address in due))
        if not self.first_round.is_set():
            # Commands wait for the first round. A silent address gets only as long as the first broker needed.
            wait_s = max(MIN_WAIT_S, time.monotonic() - started)
            asyncio.get_running_loop().call_later(wait_s, self.first_round.set)
            await pool.verify_addresses(timeout_s=QUICK_TIMEOUT_S)
        self.report()

    def report(self) -> None:
        """Update the faults with the mismatches that any connection has found so far."""
        mismatches = self.state.pool.mismatches(self.state.up)
        self._has_mismatches = bool(mismatches)
        self.state.clear_faults_except(self.what, [str(address) for address in mismatches])
        for address, mismatch in mismatches.items():
            self.state.set_fault(self.what, str(address), mismatch.reason, kind=FailureKind.WRONG_CLUSTER)
