"""Injects faults into each step of a change, in all the test doubles that the examples use."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectError,
    ConnectionLostError,
    ConnectStep,
    FailureKind,
    NoResponseError,
    UnknownOutcomeError,
)
from ktui.adapters.records.decoding.registry_client import (
    RegistryError,
    RegistryRejectedError,
    RegistryResponseLostError,
)
from tests.adapters.changes.examples import CONNECT, REGISTRY
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_groups import InMemoryGroups
from tests.adapters.changes.responding_link import READ_APIS

SLOW_S: Final = 4.0
"""Longer than a plan waits for optional information."""
LATE_S: Final = 2.0
DENIED: Final = 31
TIMED_OUT: Final = 7
_OF_ADMIN: Final = (
    "identity", "topic", "describe_topics", "overrides", "defaults", "bytes_on_disk", "create", "delete", "writer",
)  # fmt: skip
_WORKER: Final = (
    "cluster_id", "connector", "configuration", "declared_passwords", "validate", "offsets", "create", "send",
)  # fmt: skip
_REGISTRY: Final = (
    "version_numbers", "version", "referenced_by", "subject_compatibility", "global_compatibility",
    "test_compatibility", "find", "register", "set_compatibility", "delete",
)  # fmt: skip
_CHANGING: Final = frozenset({"create", "delete", "send", "register", "set_compatibility"})
_STATE: Final = (
    "topics",
    "brokers",
    "moving",
    "registered",
    "finalized",
    "voters",
    "cut",
    "offsets",
    "rules",
    "users",
    "quotas",
    "levels",
    "open",
    "states",
)


class Fault(Enum):
    SLOW = "the answer comes late"
    LOST = "it is done, and the answer is lost"
    DROPPED = "it is never done, and the answer is lost"
    LATE = "it is done after the answer was given up"
    GIVEN_UP = "it is done, and the answer says that the time was up"
    REFUSED = "a right is missing"
    DEAD = "nobody takes a connection from then on"
    ONE_DEAD = "broker 2 takes none from then on, and the others still tell of it"


@dataclass
class Faults:
    """Injects faults at chosen steps. Without any faults, it only counts the steps."""

    admin: FakeAdmin
    at: Mapping[int, Fault] = field(default_factory=dict)
    """The faults by step number, starting at 1."""
    steps: int = 0
    changed_at: list[int] = field(default_factory=list)
    """The steps that change something."""

    def begin(self) -> None:
        """Start counting steps and injecting faults. Earlier requests are unaffected."""
        for name in _OF_ADMIN:
            own = getattr(self.admin, name)
            setattr(
                self.admin, name, self._around(own, is_change=name in _CHANGING, refuse=self._refuse_change)
            )
        writer = self.admin.writer_made
        for name, lost in (("start", NoResponseError), ("put", UnknownOutcomeError)):
            own = getattr(writer, name)
            setattr(writer, name, self._around(own, is_change=name == "put", lost=lost))
        link = self.admin.link
        link.request = self._of_link(link.request)  # type: ignore[method-assign]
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
        """Return all mutable state as text."""
        owners = {
            id(owner): owner for handler in self.admin.link.responses.values() if (owner := _owner(handler))
        }
        fake_states = [
            {name: _filled(getattr(owner, name, None)) for name in _STATE} for owner in owners.values()
        ]
        writer = self.admin.writer_made
        return repr(
            (self.admin.topics, fake_states, writer.stored, CONNECT.actual_state, REGISTRY.actual_state)
        )

    def _next(self, *, is_change: bool) -> Fault | None:
        """Advance one step, and return its fault."""
        self.steps += 1
        if is_change:
            self.changed_at.append(self.steps)
        if self.at.get(self.steps) is Fault.ONE_DEAD:
            self.admin.dead = {2}
            return None
        is_dead = any(kind is Fault.DEAD and step <= self.steps for step, kind in self.at.items())
        return Fault.DEAD if is_dead else self.at.get(self.steps)

    def _around(
        self,
        own: Callable[..., Awaitable[Any]],
        *,
        is_change: bool,
        refuse: Callable[..., Awaitable[Any]] | None = None,
        lost: type[AdapterError] = ConnectionLostError,
    ) -> Callable[..., Awaitable[Any]]:
        async def step(*args: Any, **named: Any) -> Any:
            changes = is_change and not named.get("validate_only")
            match self._next(is_change=changes):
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
                    return (
                        result
                        if refuse is None or not changes
                        else await refuse(TIMED_OUT, own, *args, **named)
                    )
                case Fault.REFUSED if changes and refuse is not None:
                    return await refuse(DENIED, own, *args, **named)
                case Fault.REFUSED:
                    raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED", "needs a right")
                case Fault.DEAD:
                    raise ConnectError(
                        "one:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED
                    )
            raise lost("one:9092 closed the connection")

        return step

    def _of_link(self, own: Callable[..., Awaitable[bytes]]) -> Callable[..., Awaitable[bytes]]:
        async def request(api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
            api = ApiKey(api_key)

            async def refuse(
                code: int, perform: Callable[..., Awaitable[bytes]], *args: Any, **named: Any
            ) -> bytes:
                owner: Any = _owner(self.admin.link.responses[api])
                owner.errors[api] = [code] if isinstance(owner, InMemoryGroups) else (code, None)
                try:
                    return await perform(*args, **named)
                finally:
                    owner.errors.pop(api, None)

            around = self._around(own, is_change=api not in READ_APIS, refuse=refuse)
            reply: bytes = await around(api_key, version, body, is_flexible=is_flexible)
            return reply

        return request

    async def _refuse_change(
        self, code: int, perform: Callable[..., Awaitable[Any]], *args: Any, **named: Any
    ) -> Any:
        if code == TIMED_OUT:
            return ChangeResult(code)
        self.admin.answer = ChangeResult(29)
        try:
            return await perform(*args, **named)
        finally:
            self.admin.answer = ChangeResult()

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


def _owner(handler: Callable[..., Any]) -> Any:
    """Return the test double that a bound method belongs to."""
    return getattr(handler, "__self__", None)


def _filled(state: Any) -> str:
    """Return the state without its empty parts."""
    is_by_name = isinstance(state, dict)
    return repr({name: value for name, value in state.items() if value != {}} if is_by_name else state)


async def _after(delay_s: float, perform: Callable[[], Awaitable[Any]]) -> None:
    await asyncio.sleep(delay_s)
    with contextlib.suppress(AdapterError):
        await perform()
