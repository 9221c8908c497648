"""Best-effort requests for information that a change can do without. They return UNKNOWN on failure."""

from collections.abc import Awaitable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from enum import Enum
from typing import Final

from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.common.errors import AdapterError

BEST_EFFORT_TIMEOUT_S: Final = 3.0


class Unknown(Enum):
    """The type of the UNKNOWN sentinel. It has no truth value, so it cannot be mistaken for None or False."""

    UNKNOWN = "not known"

    def __bool__(self) -> bool:
        raise TypeError("UNKNOWN has no truth value: check `is UNKNOWN` first.")


UNKNOWN: Final = Unknown.UNKNOWN


_LEAST_TIMEOUT_S: ContextVar[float] = ContextVar("_LEAST_TIMEOUT_S", default=0.0)


@contextmanager
def optional_reads_timeout(timeout_s: float) -> Iterator[None]:
    """Give every best-effort request in the block at least this long, so that a plan follows `--timeout`."""
    token = _LEAST_TIMEOUT_S.set(timeout_s)
    try:
        yield
    finally:
        _LEAST_TIMEOUT_S.reset(token)


def optional_timeout_s(within_s: float = BEST_EFFORT_TIMEOUT_S) -> float:
    return max(within_s, _LEAST_TIMEOUT_S.get())


async def best_effort[T](question: Awaitable[T], *, within_s: float = BEST_EFFORT_TIMEOUT_S) -> T | Unknown:
    """Await a request and return its result, or UNKNOWN if it fails or times out."""
    try:
        async with network_timeout(optional_timeout_s(within_s)):
            return await question
    except AdapterError, TimeoutError:
        return UNKNOWN


def unknown_to_none[T](value: T | Unknown) -> T | None:
    """Return None for UNKNOWN, and any other value unchanged."""
    return None if value is UNKNOWN else value
