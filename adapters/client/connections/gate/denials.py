"""Keeps the resources that were recently denied out of automatic requests."""

from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Literal, Protocol

from ktui.adapters.client.connections.gate.gate import RequestGate
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, RequestError

ResourceType = Literal["cluster", "topic", "group", "transactional ID"]


class _GatedLink(Protocol):
    """The part of `Link` that says where denials are remembered, and for which listener."""

    @property
    def gate(self) -> RequestGate: ...

    @property
    def controller_address(self) -> Address | None: ...


class Denials:
    """The resources of one request, split into the `remembered` denials and the names `to_request`."""

    def __init__(self, link: _GatedLink, api: int, kind: ResourceType, names: Collection[str]) -> None:
        self._memory = link.gate.denials
        # All brokers share their ACLs, but a controller's listener may see another principal.
        self._request = link.controller_address, api, kind
        recalled = ((name, self._memory.recall((self._request, name))) for name in names)
        self.remembered = {name: error for name, error in recalled if error} if self._memory else {}
        self.to_request = [name for name in names if name not in self.remembered]

    @property
    def covers_all(self) -> bool:
        """Whether nothing is left to request, because everything was denied."""
        return bool(self.remembered) and not self.to_request

    def record(self, results: Mapping[str, object]) -> None:
        """Remember the denials in a response. The other requested resources count as allowed."""
        for name in self.to_request:
            if isinstance(result := results.get(name), AuthorizationError):
                self._memory.remember((self._request, name), result)
            elif self._memory:
                self._memory.forget((self._request, name))


@contextmanager
def unless_denied(
    link: _GatedLink, api: int, kind: ResourceType = "cluster", name: str = ""
) -> Iterator[None]:
    """Raise a resource's remembered AuthorizationError instead of running the block, or remember the block's."""
    denials = Denials(link, api, kind, [name])
    if denials.remembered:
        raise denials.remembered[name] from None
    try:
        yield
    except AuthorizationError as error:
        denials.record({name: error})
        raise
    denials.record({})


async def skipping_denied[T](
    link: _GatedLink,
    api: int,
    kind: ResourceType,
    names: Collection[str],
    send: Callable[[Sequence[str]], Awaitable[Mapping[str, T | RequestError]]],
) -> dict[str, T | RequestError]:
    """Return each resource's remembered denial, or else its result from `send`."""
    denials = Denials(link, api, kind, names)
    results = {} if denials.covers_all else await send(denials.to_request)
    denials.record(results)
    return {**results, **denials.remembered}
