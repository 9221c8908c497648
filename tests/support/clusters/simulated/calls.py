"""A received request, and the registry of the methods that serve requests."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final, NamedTuple

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode

Values = Mapping[str, Any]
"""A response's fields under kio's names. Omitted fields are empty, and those that a version lacks are ignored."""

NO_SUCH_PRODUCER: Final = 2**63 - 1
"""The producer ID in an EndTxn request that only checks a permission."""


class Route(NamedTuple):
    method: str
    errors_in: tuple[str, ...]
    is_change: bool


ROUTES: Final[dict[ApiKey, Route]] = {}


@dataclass
class Call:
    """A request as kio decodes it, and the node that received it."""

    broker: int
    api: ApiKey
    request: Any
    applies: bool = False
    """Whether the handler may change the cluster. Otherwise it only builds the response."""

    @property
    def is_change(self) -> bool:
        if self.api is ApiKey.END_TXN:
            return self.request.producer_id != NO_SUCH_PRODUCER
        return ROUTES[self.api].is_change and not getattr(self.request, "validate_only", False)


def serves[Method: Callable[..., Any]](
    api: ApiKey, *errors_in: str, is_change: bool = False
) -> Callable[[Method], Method]:
    """Register a handler. `errors_in` has the paths of the entries that hold error codes, by default the top level."""

    def register(method: Method) -> Method:
        ROUTES[api] = Route(method.__name__, errors_in or ("",), is_change)
        return method

    return register


def with_error(
    api: ApiKey, response: Values, code: int, message: str | None = None, throttle_s: float = 0
) -> Values:
    """Return the response with an error in each place where Kafka reports one."""
    error = {"error_code": code, "partition_error_code": code, "error_message": message}
    paths = ROUTES[api].errors_in
    if code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
        paths = ("", *paths)
    for path in paths:
        for entry in _entries(response, path.split(".") if path else []):
            entry.update(error)
    return {**response, "throttle_time": timedelta(seconds=throttle_s)}


def _entries(entry: Any, path: list[str]) -> Iterator[dict[str, Any]]:
    if not path:
        yield entry
        return
    for child in entry.get(path[0], ()):
        yield from _entries(child, path[1:])
