"""Records the reads of a change, and makes one of them fail however often it is repeated."""

import asyncio
import re
from enum import Enum
from typing import Any, Final, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConnectionLostError, NotSupportedError
from tests.support.clusters.simulated.calls import Call, with_error
from tests.support.clusters.simulated.cluster import SimulatedCluster

_DENIALS: Final = {
    **dict.fromkeys(
        (
            ApiKey.METADATA,
            ApiKey.DESCRIBE_CONFIGS,
            ApiKey.LIST_OFFSETS,
            ApiKey.FETCH,
            ApiKey.DESCRIBE_TOPIC_PARTITIONS,
        ),
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    ),
    **dict.fromkeys((ApiKey.DESCRIBE_GROUPS, ApiKey.OFFSET_FETCH), ErrorCode.GROUP_AUTHORIZATION_FAILED),
}
"""The error with which Kafka denies a request, unless that is the one for the cluster."""
_VARYING: Final = re.compile(r"\d{10,}|datetime\.timedelta\([^)]*\)")
"""The timestamps and timeouts in a request, which differ between runs."""


class Failure(Enum):
    DENIED = "denied"
    UNSUPPORTED = "unsupported"
    UNANSWERED = "unanswered"


class Read(NamedTuple):
    api: ApiKey
    request: str | None
    """The request as text, or None for every request of the API."""


class FailingReads:
    """Sits between the client and a simulated cluster. Without a read to fail, it only records."""

    def __init__(self, cluster: SimulatedCluster, failing: tuple[Read, Failure] | None) -> None:
        self.reads: dict[Read, None] = {}
        """The distinct reads in order, and each API as a whole."""
        self._failing = failing
        self._serve = cluster.respond
        cluster.respond = self._respond

    async def _respond(self, broker: int, api_key: int, request: Any, timeout_s: float) -> Any:
        api = ApiKey(api_key)
        own = () if Call(broker, api, request).is_change else (_VARYING.sub("", repr(request)), None)
        reads = [Read(api, text) for text in own]
        self.reads |= dict.fromkeys(reads)
        if self._failing is None or self._failing[0] not in reads:
            return await self._serve(broker, api, request, timeout_s)
        match self._failing[1]:
            case Failure.DENIED:
                code = _DENIALS.get(api, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
                return with_error(api, await self._serve(broker, api, request, timeout_s), code)
            case Failure.UNSUPPORTED:
                raise NotSupportedError(f"The broker does not support {api.title}.")
            case Failure.UNANSWERED:
                await asyncio.sleep(timeout_s)
                raise ConnectionLostError(f"broker {broker} did not respond within {timeout_s:g} s")
