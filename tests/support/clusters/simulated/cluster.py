"""`SimulatedCluster`, which passes each request through the scripted faults to its handler."""

import asyncio
from collections.abc import Mapping
from functools import cached_property
from typing import Any, Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import ConnectionLostError
from tests.support.clusters.simulated.calls import ROUTES, Call, Values, with_error
from tests.support.clusters.simulated.metadata import Metadata
from tests.support.clusters.simulated.offsets import Offsets
from tests.support.clusters.simulated.pool import SimulatedPool
from tests.support.clusters.simulated.producers import Producers
from tests.support.clusters.simulated.quotas import Quotas
from tests.support.clusters.simulated.records import Records
from tests.support.clusters.simulated.replicas import Replicas
from tests.support.clusters.simulated.sockets import Sockets
from tests.support.clusters.simulated.state import address_of
from tests.support.clusters.simulated.topics import Topics
from tests.support.clusters.simulated.users import Users

_FORWARDED: Final = frozenset({
    ApiKey.CREATE_TOPICS, ApiKey.DELETE_TOPICS, ApiKey.CREATE_PARTITIONS, ApiKey.INCREMENTAL_ALTER_CONFIGS,
    ApiKey.ALTER_PARTITION_REASSIGNMENTS, ApiKey.ELECT_LEADERS, ApiKey.DESCRIBE_QUORUM,
})  # fmt: skip
"""The requests that a broker passes to the controller, so that its own view does not matter."""


class SimulatedCluster(Sockets, Topics, Offsets, Producers, Metadata, Records, Replicas, Quotas, Users):
    """The brokers 1 to `brokers`, with a number of partitions for each of `topics`. Implements `TailedCluster`."""

    def __init__(
        self,
        brokers: int = 3,
        *,
        topics: Mapping[str, int] | None = None,
        mode: Mode = Mode.KRAFT,
        release: str | None = None,
        leader: int | None = None,
    ) -> None:
        super().__init__()
        self._offer(mode, release)
        self.brokers = set(range(1, brokers + 1))
        self.leader = leader
        self.bootstrap = 2
        """The broker that serves the requests for any broker."""
        self.target = ConnectionConfig((address_of(1),))
        self.pool: BrokerPool = SimulatedPool(self)
        self._call: Call | None = None
        for name, partitions in (topics or {}).items():
            self.create(name, partitions)

    def __setattr__(self, name: str, value: object) -> None:
        """Refuse an unknown name, with which a test would script nothing and might still pass."""
        is_final = "_call" in self.__dict__ and type(self).__module__.startswith(__package__)
        if is_final and not hasattr(self, name):
            raise AttributeError(f"SimulatedCluster has no attribute {name}")
        object.__setattr__(self, name, value)

    @property
    def client(self) -> KafkaClient:
        return KafkaClient(self.pool)

    @cached_property
    def admin(self) -> BrokerAdmin:
        return BrokerAdmin(self.pool)

    async def respond(self, broker: int, api: int, request: Any, timeout_s: float) -> Values:
        """Return a node's response. Raises ConnectionLostError if a fault breaks the connection."""
        call = Call(broker, ApiKey(api), request)
        self.log.append(call)
        await asyncio.sleep(0)
        self.before_request(call.api)
        if _take(self._lost_requests, call.api) or broker in self.unreachable:
            raise ConnectionLostError(f"broker {broker} closed the connection")
        if call.api is ApiKey.FETCH:
            await self._before_fetch(call, timeout_s)
        self._call = call
        response = self._interceptors[call.api](request) if call.api in self._interceptors else None
        if response is None:
            response = self.serve(request)
        if asyncio.iscoroutine(response):
            response = await response
        if _take(self._lost_responses, call.api) or call.api in self.disconnects_after:
            raise ConnectionLostError(f"broker {broker} closed the connection")
        return response

    def serve(self, request: Any) -> Any:
        """Serve the current request as usual. An interceptor can call this, and edit the request or the response."""
        call = Call(self._call.broker, self._call.api, request)
        rejection = self._next_rejection(call.api)
        if rejection is None and call.is_change:
            if self.on_change is not None:
                self.on_change()
            call.applies = self.takes_effect
        state = self if call.api in _FORWARDED else self.frozen.get(call.broker, self)
        response = getattr(state, ROUTES[call.api].method)(call)
        if rejection is None:
            return response
        if asyncio.iscoroutine(response):
            return _with_error_later(call.api, response, *rejection)
        return with_error(call.api, response, *rejection)

    async def _before_fetch(self, call: Call, timeout_s: float) -> None:
        self.fetches.append(call.request)
        if (action := self.on_next_fetch) is not None:
            self.on_next_fetch = None
            action()
        if call.broker in self.silent:
            await asyncio.sleep(timeout_s)
            raise ConnectionLostError(f"broker {call.broker} did not respond within {timeout_s:g} s")


async def _with_error_later(api: ApiKey, response: Any, *rejection: Any) -> Values:
    return with_error(api, await response, *rejection)


def _take(pending: list[ApiKey], api: ApiKey) -> bool:
    if api not in pending:
        return False
    pending.remove(api)
    return True
