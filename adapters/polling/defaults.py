"""Polls the topic defaults in the brokers' config files, which the metadata log does not contain."""

from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.broker_defaults import describe_broker_defaults
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NoResponseError
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState

PERIOD_S: Final = 600.0
SEARCH_PERIOD_S: Final = 1.0
MAX_BROKERS_TRIED: Final = 3
"""The number of brokers to try. Their config files should agree."""


class DefaultsPoller(Poller):
    """A poller for the topic defaults in a broker's config file.

    It prefers the broker that is already connected, as the poll of topic configs does.
    """

    what = "settings in brokers' files"

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self._is_settled = False

    def on_failure(self, error: AdapterError) -> None:
        """Report a failed poll. After an authorization error, retry only at the long interval."""
        self._is_settled = isinstance(error, AuthorizationError)
        super().on_failure(error)

    def period_s(self) -> float:
        return PERIOD_S if self._is_settled else SEARCH_PERIOD_S

    async def poll(self) -> None:
        """Fetch and store the defaults from the first broker that responds. Raises AdapterError if none does."""
        await self.state.is_oriented.wait()
        error: AdapterError = NoResponseError("no broker is up")
        for broker in self.state.nearest_first(self.state.up)[:MAX_BROKERS_TRIED]:
            link = self.state.pool.link(broker, Lane.BULK, timeout_s=QUICK_TIMEOUT_S)
            try:
                self.state.log.defaults = await describe_broker_defaults(link, broker)
                self._is_settled = True
            except AdapterError as failure:
                error = failure
            else:
                return
        raise error
