"""A link that computes each response from the request with a handler function."""

from collections.abc import Callable, Mapping
from functools import cache
from typing import Any

from ktui.adapters.client.connections.codec import ApiKey, _known_versions
from ktui.adapters.client.connections.link import VersionRange
from tests.adapters.client.connections.scripted_link import Sent, response
from tests.support.clusters.stubs import StubLink

Responder = Callable[[Any], Mapping[str, Any]]


class RespondingLink(StubLink):
    """Supports the requests that it has a handler for, and records them as kio decodes them."""

    def __init__(self, handlers: Mapping[ApiKey, Responder] | None = None) -> None:
        self.responses = dict(handlers or {})
        self.sent: list[tuple[ApiKey, Any]] = []

    def set_handler(self, api: ApiKey, handler: Responder) -> None:
        self.responses[api] = handler

    async def versions(self) -> Mapping[int, VersionRange]:
        return dict(_all_versions(*self.responses))

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        read = Sent(api_key, version, body, is_flexible).read()
        self.sent.append((ApiKey(api_key), read))
        return response(api_key, version, self.responses[ApiKey(api_key)](read))


@cache
def _all_versions(*apis: ApiKey) -> Mapping[int, VersionRange]:
    return {api: VersionRange(_known_versions(api)[0], _known_versions(api)[-1]) for api in apis}
