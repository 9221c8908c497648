"""Detects replication throttles that a finished reassignment has left behind.

A broker's throttle rate has no effect unless a topic lists throttled replicas.
"""

import asyncio
from collections.abc import Callable, Collection, Sequence
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.client.requests.topic_configs import TOPICS_PER_REQUEST, describe_topic_configs
from ktui.adapters.cluster.model import THROTTLE, broker_location
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    FailureKind,
    NoResponseError,
    RequestError,
)
from ktui.adapters.polling.poller import Poller, PollState

PERIOD_S: Final = 60.0
RETRY_INTERVAL_S: Final = 5.0
THROTTLE_CONFIGS: Final = {
    f"{side}.replication.throttled.rate": f"{side}.replication.throttled.replicas"
    for side in ("leader", "follower")
}
"""The topic config that lists the throttled replicas, by the broker config that sets their rate."""
RESPONSE_TIMEOUT_S: Final = 10.0
"""The request timeout. A concurrent request for log directories can occupy a busy broker for seconds."""
LEFTOVER_THROTTLE_MESSAGE: Final = (
    "a replication throttle is set although no reassignment is in progress, so recovering replicas will "
    "catch up slowly"
)


class ThrottlesPoller(Poller):
    """A poller that reports brokers with a replication throttle while no reassignment is in progress.

    A user who may not read the brokers' configs gets no fault.
    """

    what = "throttles"

    def __init__(
        self, state: PollState, before: Sequence[Poller], names: Callable[[], Collection[str]]
    ) -> None:
        """Create the poller.

        It waits for the pollers in `before`, which fetch the reassignments and the topics. `names` returns all
        topic names.
        """
        super().__init__(state)
        self._prerequisites = before
        self._names = names
        self._silent: list[str] = []
        """The brokers that did not respond. They keep their last result until they do."""
        self._retry_interval_s = RETRY_INTERVAL_S

    def period_s(self) -> float:
        return min(self._retry_interval_s, PERIOD_S) if self._silent else PERIOD_S

    async def poll(self) -> None:
        """Check every broker for a leftover replication throttle, and update the faults."""
        await self.state.is_oriented.wait()
        up = self.state.up_in_scope
        keys_by_broker = dict(
            zip(up, await asyncio.gather(*map(self._fetch_throttled_replica_keys, up)), strict=True)
        )
        await asyncio.gather(*(poller.first_round.wait() for poller in self._prerequisites))
        before = self._silent
        self._silent = [broker_location(broker) for broker, keys in keys_by_broker.items() if keys is None]
        # Back off, because an unreachable broker may stay unreachable, and each retry queries all brokers.
        self._retry_interval_s = Backoff(RETRY_INTERVAL_S).after(
            self._retry_interval_s if self._silent == before else 0.0
        )
        config_keys = sorted(frozenset().union(*filter(None, keys_by_broker.values())))
        in_use = (
            await self._find_keys_in_use(config_keys)
            if config_keys and not self.state.is_moving
            else frozenset()
        )
        leftover = [
            broker_location(broker)
            for broker, keys in keys_by_broker.items()
            if in_use.intersection(keys or ())
        ]
        for location in leftover:
            self.state.set_fault(THROTTLE, location, LEFTOVER_THROTTLE_MESSAGE, kind=FailureKind.OTHER)
        self.state.clear_faults_except(THROTTLE, [*leftover, *self._silent])

    async def _fetch_throttled_replica_keys(self, broker: int) -> frozenset[str] | None:
        """Return the `*.throttled.replicas` config names for which a broker has a rate, or None if it does not
        respond.
        """
        link = self.state.pool.link(broker, Lane.BULK, timeout_s=RESPONSE_TIMEOUT_S)
        try:
            response = await describe_broker_configs(link, broker, keys=tuple(THROTTLE_CONFIGS))
        except ConnectError, NoResponseError:
            return None
        except AdapterError:
            return frozenset()
        return frozenset(
            replicas
            for rate, replicas in THROTTLE_CONFIGS.items()
            if rate in response and response[rate].source is ConfigSource.BROKER
        )

    async def _find_keys_in_use(self, config_keys: Sequence[str]) -> frozenset[str]:
        """Return the config keys that are set on some topic, stopping at the first batch of topics that sets any."""
        names = sorted(self._names())
        link = self.state.any_broker(Lane.BULK, timeout_s=RESPONSE_TIMEOUT_S)
        for start in range(0, len(names), TOPICS_PER_REQUEST):
            response = await describe_topic_configs(
                link, names[start : start + TOPICS_PER_REQUEST], config_keys
            )
            values = [configs for configs in response.values() if not isinstance(configs, RequestError)]
            if found := frozenset(key for configs in values for key, value in configs.items() if value.value):
                return found
        return frozenset()
