"""A link that computes each response from the request with a handler function."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

from ktui.adapters.client.connections.codec import ApiKey, _known_versions
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.common.errors import ConnectionLostError
from tests.adapters.client.connections.scripted_link import Sent, response
from tests.support.clusters.stubs import StubLink

READ_APIS = frozenset({
    ApiKey.DESCRIBE_CONFIGS, ApiKey.LIST_OFFSETS, ApiKey.LIST_PARTITION_REASSIGNMENTS, ApiKey.DESCRIBE_CLUSTER,
    ApiKey.DESCRIBE_LOG_DIRS, ApiKey.LIST_GROUPS, ApiKey.DESCRIBE_GROUPS, ApiKey.OFFSET_FETCH, ApiKey.DESCRIBE_ACLS,
    ApiKey.METADATA, ApiKey.SHARE_GROUP_DESCRIBE, ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS,
    ApiKey.DESCRIBE_CLIENT_QUOTAS, ApiKey.FETCH,
    ApiKey.API_VERSIONS, ApiKey.DESCRIBE_QUORUM, ApiKey.DESCRIBE_TOPIC_PARTITIONS,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    ApiKey.DESCRIBE_PRODUCERS, ApiKey.LIST_TRANSACTIONS, ApiKey.DESCRIBE_TRANSACTIONS,
})  # fmt: skip
NO_SUCH_PRODUCER = 2**63 - 1
"""The producer ID in an EndTxn request that only checks a permission."""
Responder = Callable[[Any], Mapping[str, Any]]


class RespondingLink(StubLink):
    """Supports the requests that it has a handler for, and records them as kio decodes them."""

    def __init__(self, handlers: Mapping[ApiKey, Responder] | None = None) -> None:
        self.responses = dict(handlers or {})
        self.sent: list[tuple[ApiKey, Any]] = []
        self.breaks: set[ApiKey] = set()
        """Requests that take effect and then break the connection."""
        self.offered: Callable[[], Mapping[int, VersionRange] | None] = lambda: None
        """Returns the API versions of the server's release, or None for all versions."""

    @property
    def changes(self) -> list[tuple[ApiKey, Any]]:
        """Return the recorded requests that change something."""
        return [
            (api, read)
            for api, read in self.sent
            if api not in READ_APIS
            and not getattr(read, "validate_only", False)
            and getattr(read, "producer_id", None) != NO_SUCH_PRODUCER
        ]

    def set_handler(self, api: ApiKey, handler: Responder) -> None:
        self.responses[api] = handler

    async def versions(self) -> Mapping[int, VersionRange]:
        if (offered := self.offered()) is not None:
            return {api: offered[api] for api in self.responses if api in offered}
        return dict(_all_versions(*self.responses))

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        if (offered := self.offered()) is not None:
            assert version <= offered[api_key].highest
        read = Sent(api_key, version, body, is_flexible).read()
        self.sent.append((ApiKey(api_key), read))
        encoded = response(api_key, version, self.responses[ApiKey(api_key)](read))
        if ApiKey(api_key) in self.breaks:
            raise ConnectionLostError("one:9092 closed the connection")
        return encoded


@cache
def _all_versions(*apis: ApiKey) -> Mapping[int, VersionRange]:
    return {api: VersionRange(_known_versions(api)[0], _known_versions(api)[-1]) for api in apis}
