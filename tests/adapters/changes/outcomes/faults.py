"""Injects faults into each step of a change, whether it is a request to Kafka, Connect or the registry."""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from enum import Enum
from functools import partial
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    FailureKind,
)
from ktui.adapters.records.decoding.registry_client import (
    RegistryError,
    RegistryRejectedError,
    RegistryResponseLostError,
)
from tests.adapters.changes.examples import CONNECT, REGISTRY
from tests.adapters.changes.scenarios import HANGING_PRODUCER, LIVE_PRODUCER
from tests.support.clusters.simulated.calls import Call
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import SimulatedPartition

SLOW_S: Final = 4.0
"""Longer than a plan waits for optional information."""
LATE_S: Final = 2.0
DENIED: Final = 31
TIMED_OUT: Final = 7
_WORKER: Final = (
    "cluster_id", "connector", "configuration", "declared_passwords", "validate", "offsets", "create", "send",
)  # fmt: skip
_REGISTRY: Final = (
    "version_numbers", "version", "referenced_by", "subject_compatibility", "global_compatibility",
    "test_compatibility", "find", "register", "set_compatibility", "delete",
)  # fmt: skip
_CHANGING: Final = frozenset({"create", "delete", "send", "register", "set_compatibility"})
_STATE: Final = (
    "configs", "broker_configs", "loggers", "moving", "fenced", "finalized", "voters", "groups", "acls", "users",
    "quotas",
)  # fmt: skip


class Fault(Enum):
    SLOW = "the answer comes late"
    LOST = "it is done, and the answer is lost"
    DROPPED = "it is never done, and the answer is lost"
    LATE = "it is done after the answer was given up"
    GIVEN_UP = "it is done, and the answer says that the time was up"
    REFUSED = "a right is missing"
    DEAD = "nobody takes a connection from then on"
    ONE_DEAD = "broker 2 takes none from then on, and the others still tell of it"


READ_FAULTS: Final = (Fault.SLOW, Fault.LOST, Fault.REFUSED, Fault.DEAD, Fault.ONE_DEAD)
"""A read has no effect, so that each other fault either equals one of these or is no fault at all."""


@dataclass
class Faults:
    """Injects faults at chosen steps. Without any faults, it only counts the steps."""

    cluster: SimulatedCluster
    at: Mapping[int, Fault] = field(default_factory=dict)
    """The faults by step number, starting at 1."""
    steps: int = 0
    changed_at: list[int] = field(default_factory=list)
    """The steps that change something."""
    at_broker_2: list[int] = field(default_factory=list)
    """The steps that are the last before a request to broker 2."""
    _lookup: object = None

    def begin(self) -> None:
        """Start counting steps and injecting faults. Earlier requests are unaffected."""
        self.cluster.bootstrap = 1
        self.cluster.respond = partial(self._respond, self.cluster.respond)
        for name in _WORKER:
            own = getattr(type(CONNECT), name).__get__(CONNECT)
            setattr(CONNECT, name, self._around(own, is_change=name in _CHANGING))
        for name in _REGISTRY:
            setattr(REGISTRY, name, self._of_registry(getattr(type(REGISTRY), name).__get__(REGISTRY), name))

    @staticmethod
    def end() -> None:
        for one, names in ((CONNECT, _WORKER), (REGISTRY, _REGISTRY)):
            for name in names:
                vars(one).pop(name, None)

    def actual_state(self) -> str:
        """Return all mutable state as text. The change's own transactions count only once they are committed."""
        partitions = {
            name: [self._partition_state(log) for log in logs] for name, logs in self.cluster.topics.items()
        }
        others = [_filled(getattr(self.cluster, name)) for name in _STATE]
        return repr((partitions, others, CONNECT.actual_state, REGISTRY.actual_state))

    @staticmethod
    def _partition_state(log: SimulatedPartition) -> object:
        blocking = sorted(log.open.keys() & {HANGING_PRODUCER, LIVE_PRODUCER})
        values = [value for batch in log.committed() for value in batch.values]
        return log.leader, log.replicas, log.isr, log.log_start, blocking, values

    def _next(self, *, is_change: bool) -> Fault | None:
        """Advance one step, and return its fault."""
        self.steps += 1
        if is_change:
            self.changed_at.append(self.steps)
        if self.at.get(self.steps) is Fault.ONE_DEAD:
            self.cluster.dead = {2}
            return None
        return Fault.DEAD if self._is_dead() else self.at.get(self.steps)

    def _is_dead(self) -> bool:
        return any(kind is Fault.DEAD and step <= self.steps for step, kind in self.at.items())

    def _around(
        self,
        own: Callable[..., Awaitable[Any]],
        *,
        is_change: bool,
        refuse: Callable[..., Awaitable[Any]] | None = None,
    ) -> Callable[..., Awaitable[Any]]:
        async def step(*args: Any, **named: Any) -> Any:
            match self._next(is_change=is_change):
                case None:
                    return await own(*args, **named)
                case Fault.SLOW:
                    await asyncio.sleep(SLOW_S)
                    return await own(*args, **named)
                case Fault.LOST:
                    await own(*args, **named)
                case Fault.LATE:
                    self._later = asyncio.create_task(_after(LATE_S, lambda: own(*args, **named)))
                case Fault.GIVEN_UP:
                    result = await own(*args, **named)
                    return result if refuse is None or not is_change else await refuse(TIMED_OUT)
                case Fault.REFUSED if is_change and refuse is not None:
                    return await refuse(DENIED)
                case Fault.REFUSED:
                    raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "needs a right")
                case Fault.DEAD:
                    raise ConnectError(
                        "one:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED
                    )
            raise ConnectionLostError("one:9092 closed the connection")

        return step

    async def _respond(self, own: Callable[..., Awaitable[Any]], broker: int, api: int, *others: Any) -> Any:
        """Make a step of each request. Successive lookups of the same metadata are one step."""

        async def refuse(code: int) -> Any:
            self.cluster.reject_next(ApiKey(api), code)
            return await own(broker, api, *others)

        if broker == 2:
            self.at_broker_2.append(self.steps)
        previous = self._lookup
        self._lookup = _lookup_of(api, others[0])
        if self._lookup is not None and self._lookup == previous and not self._is_dead():
            return await own(broker, api, *others)
        is_change = Call(broker, ApiKey(api), others[0]).is_change
        return await self._around(own, is_change=is_change, refuse=refuse)(broker, api, *others)

    def _of_registry(self, own: Callable[..., Any], name: str) -> Callable[..., Any]:
        def step(*args: Any, **named: Any) -> Any:
            match self._next(is_change=name in _CHANGING):
                case None:
                    return own(*args, **named)
                case Fault.SLOW | Fault.LOST:
                    own(*args, **named)
                case Fault.LATE:
                    asyncio.get_running_loop().call_later(LATE_S, lambda: own(*args, **named))
                case Fault.REFUSED:
                    raise RegistryRejectedError("HTTP 403", "not for you")
                case Fault.DEAD:
                    raise RegistryError("connection refused", is_silent=True)
            raise RegistryResponseLostError("no answer")

        return step


def _lookup_of(api: int, request: Any) -> object:
    """Return the topics that a request for metadata names, or None for any other request."""
    return () if api == ApiKey.API_VERSIONS else request.topics if api == ApiKey.METADATA else None


def _filled(state: Any) -> str:
    """Return the state without its empty parts."""
    is_by_name = isinstance(state, dict)
    return repr({name: value for name, value in state.items() if value != {}} if is_by_name else state)


async def _after(delay_s: float, perform: Callable[[], Awaitable[Any]]) -> None:
    await asyncio.sleep(delay_s)
    with contextlib.suppress(AdapterError):
        await perform()
