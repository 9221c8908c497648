"""Poll the brokers' own counters over HTTP, from the metrics URLs in the profile.

Each request runs in a thread, so a request that hangs blocks nothing else.
"""

from __future__ import annotations

import asyncio
from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.rates.exact import ExactRates
from ktui.adapters.rates.sampling.http_counters import MetricsEndpoint

PERIOD_S: Final = 5.0


class MetricsPoller(Poller):
    """A poller of the brokers that have a metrics URL. A failure at one broker does not affect the others."""

    what = "metrics"

    def __init__(self, state: PollState, exact: ExactRates) -> None:
        super().__init__(state)
        self._exact = exact
        self._endpoints = {
            broker: MetricsEndpoint(url, state.target.via)
            for broker, url in state.target.metrics_urls.items()
        }

    def period_s(self) -> float:
        return PERIOD_S

    async def poll(self) -> None:
        """Fetch the counters of all configured brokers concurrently."""
        await asyncio.gather(
            *(self._poll_broker(broker, endpoint) for broker, endpoint in self._endpoints.items())
        )

    async def _poll_broker(self, broker: int, endpoint: MetricsEndpoint) -> None:
        """Fetch one broker's counters and update its rates, or report the failure."""
        where = f"broker {broker}"
        try:
            counters = await endpoint.fetch()
        except AdapterError as error:
            self.state.set_fault(self.what, where, str(error))
            return
        self.state.clear_fault(self.what, where)
        self._exact.update(broker, counters, endpoint.read_at)
