"""Polls the free space and failed log directories of brokers, without the sizes of replicas."""

import asyncio
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.cluster.events import LogDirsObserved
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller

PERIOD_S: Final = 30.0


class DisksPoller(Poller):
    """A poller for disk space and failed log directories.

    A missing permission or an unsupported request is not a fault: the disks are simply not checked.
    """

    what = "disks"

    def period_s(self) -> float:
        return PERIOD_S

    async def poll(self) -> None:
        """Describe the log directories of all brokers that are up."""
        await self.state.is_oriented.wait()
        await asyncio.gather(*map(self._poll_broker, self.state.up))

    async def _poll_broker(self, broker: int) -> None:
        """Describe and report one broker's log directories, ignoring errors."""
        link = self.state.pool.link(broker, Lane.LOG_DIRS, timeout_s=QUICK_TIMEOUT_S)
        try:
            response = await describe_log_dirs(link, {})
        except AdapterError:
            return
        self.state.emit(LogDirsObserved(self.state.stamp(), broker, response.directories, {}))
