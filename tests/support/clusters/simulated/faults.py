"""Faults of brokers, connections and single requests, and the log of received requests."""

import copy
from collections import defaultdict
from collections.abc import Callable
from typing import Any, Final, NamedTuple, Self

from ktui.adapters.client.connections.codec import ApiKey
from tests.support.clusters.simulated.calls import Call, Values
from tests.support.clusters.simulated.state import State

Interceptor = Callable[[Any], Values | None]
_OUTDATED_WHEN_FROZEN: Final = (
    "brokers", "fenced", "topics", "topic_ids", "configs", "groups", "members",
)  # fmt: skip


class Rejection(NamedTuple):
    code: int
    message: str | None = None
    throttle_s: float = 0


class Faults(State):
    def __init__(self) -> None:
        super().__init__()
        self.log: list[Call] = []
        """Every request that reached a node."""
        self.before_request: Callable[[ApiKey], object] = lambda api: None
        self.on_change: Callable[[], object] | None = None
        """Called just before a change that is not rejected takes effect."""
        self.takes_effect = True
        """Whether changes are applied. Otherwise they are only acknowledged."""
        self.dead: set[int] = set()
        """The brokers that refuse connections, although the others may still list them."""
        self.unreachable: set[int] = set()
        """The brokers whose connection breaks on every request."""
        self.disconnects_after: set[ApiKey] = set()
        """The requests that are served, but whose connection always breaks before the response."""
        self.frozen: dict[int, Self] = {}
        """The outdated state of each broker that is cut off from the others."""
        self._lost_requests: list[ApiKey] = []
        self._lost_responses: list[ApiKey] = []
        self._rejections: dict[ApiKey, Rejection] = {}
        self._next_codes: dict[ApiKey, list[int]] = defaultdict(list)
        self._interceptors: dict[ApiKey, Interceptor] = {}

    @property
    def requests(self) -> list[tuple[ApiKey, Any]]:
        return [(call.api, call.request) for call in self.log]

    @property
    def changes(self) -> list[tuple[ApiKey, Any]]:
        """The requests that change something. They include FindCoordinator, which can create an internal topic."""
        calls = (call for call in self.log if call.is_change or call.api is ApiKey.FIND_COORDINATOR)
        return [(call.api, call.request) for call in calls]

    @property
    def received(self) -> list[tuple[int, ApiKey]]:
        """The broker and the API key of each request."""
        return [(call.broker, call.api) for call in self.log]

    def count(self, api: ApiKey) -> int:
        return sum(call.api is api for call in self.log)

    def drop_next(self, api: ApiKey, times: int = 1) -> None:
        """Break the connection before the next such request is served."""
        self._lost_requests += [api] * times

    def drop_next_response(self, api: ApiKey) -> None:
        """Serve the next such request, and break the connection before the response."""
        self._lost_responses.append(api)

    def reject(self, api: ApiKey, code: int, message: str | None = None, throttle_s: float = 0) -> None:
        """Respond to every such request with an error, and do not apply it."""
        self._rejections[api] = Rejection(code, message, throttle_s)

    def reject_next(self, api: ApiKey, *codes: int) -> None:
        """Reject the next such requests with these error codes. With 0, a request is served."""
        self._next_codes[api] += codes

    def intercept(self, api: ApiKey, interceptor: Interceptor) -> None:
        """Let a function respond instead of the cluster, unless it returns None. It can raise a connection's error."""
        self._interceptors[api] = interceptor

    def restore(self) -> None:
        """Undo `reject`, `reject_next` and `intercept`."""
        for faults in (self._rejections, self._next_codes, self._interceptors):
            faults.clear()

    def freeze(self, broker: int) -> None:
        """Make a broker serve the current metadata, logs and groups from now on.

        Requests that it forwards to the controller still take effect, as they do once the network heals.
        """
        stale = self.frozen[broker] = copy.copy(self)
        for name in _OUTDATED_WHEN_FROZEN:
            setattr(stale, name, copy.deepcopy(getattr(self, name)))

    def fence(self, *brokers: int) -> None:
        """Drop brokers from the metadata, and give their partitions to the last live one."""
        self.brokers -= set(brokers)
        self.fenced |= set(brokers)
        for log in self.partitions():
            if log.leader in brokers:
                log.elect(max(self.brokers))

    def cut_off(self, *brokers: int) -> None:
        """Fence brokers without their knowledge."""
        for broker in brokers:
            self.freeze(broker)
        self.fence(*brokers)

    def heal(self) -> None:
        """Undo `freeze` and `fence`."""
        self.brokers |= self.fenced
        self.fenced = set()
        self.frozen = {}

    def _next_rejection(self, api: ApiKey) -> Rejection | None:
        if codes := self._next_codes.get(api):
            code = codes.pop(0)
            return Rejection(code) if code else None
        return self._rejections.get(api)
