"""Lets the changes of one list share their reads, so that each change can keep its own plan and checks."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Hashable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from itertools import batched
from typing import Any, Final, NamedTuple, cast

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.common.errors import AdapterError, AuthorizationError

_NAMES_PER_READ: Final = 50
"""Few enough that several brokers still confirm the metadata of every topic."""
MAX_PLAN_AGE_S: Final = 10.0
"""How long one read serves plans, which are checked again before they are applied."""
MAX_CHECK_AGE_S: Final = 1.0
"""How long one read serves the checks just before requests. A wait for a quota is never shorter."""


class _Result(NamedTuple):
    value: Any
    expires_at_s: float
    """The time after which a caller must read again. A caller that was already waiting never does."""


class _SharedReads:
    def __init__(self, max_age_s: float) -> None:
        self.max_age_s = max_age_s
        self.batches: dict[tuple[SubjectKind, str], tuple[str, ...]] = {}
        self.started_at_s = time.monotonic()
        self.results: dict[Hashable, _Result] = {}
        self.locks: defaultdict[Hashable, asyncio.Lock] = defaultdict(asyncio.Lock)


_READS: ContextVar[_SharedReads | None] = ContextVar("_READS", default=None)


@contextmanager
def sharing_reads(max_age_s: float) -> Iterator[None]:
    """Share the reads in the block, which must be for one cluster."""
    token = _READS.set(_SharedReads(max_age_s))
    try:
        yield
    finally:
        _READS.reset(token)


async def shared[T](key: Hashable, read: Callable[[], Awaitable[T]], *, is_polled: bool = False) -> T:
    """Return the result of a recent read with this key, or else read. Outside of `sharing_reads`, always read.

    A read that `is_polled`, or that fails other than by a denial, serves only the callers that wait for it.
    """
    if (reads := _READS.get()) is None:
        return await read()
    called_at_s = time.monotonic()
    async with reads.locks[key]:
        result = reads.results.get(key)
        if result is None or result.expires_at_s < called_at_s:
            expires_at_s = 0.0 if is_polled else time.monotonic() + reads.max_age_s
            value: T | AdapterError
            try:
                value = await read()
            except AdapterError as error:
                value = error
                expires_at_s = expires_at_s if isinstance(error, AuthorizationError) else 0.0
            result = reads.results[key] = _Result(value, max(expires_at_s, time.monotonic()))
    if isinstance(result.value, AdapterError):
        raise result.value
    return cast("T", result.value)


def is_sharing_reads() -> bool:
    return _READS.get() is not None


def read_together(kind: SubjectKind, names: Iterable[str]) -> None:
    """Put resources that will be needed soon into batches, so that a shared read of one covers its whole batch."""
    if (reads := _READS.get()) is not None:
        new = dict.fromkeys(name for name in names if (kind, name) not in reads.batches)
        for batch in batched(new, _NAMES_PER_READ, strict=False):
            reads.batches |= {(kind, name): batch for name in batch}


def batch_of(kind: SubjectKind, name: str) -> tuple[str, ...]:
    """Return the names that are read together with this one, including itself, or () if it is in no batch."""
    reads = _READS.get()
    return () if reads is None else reads.batches.get((kind, name), ())


def oldest_read_s() -> float:
    """Return the earliest monotonic time from which the result of a read that is made now can date."""
    now = time.monotonic()
    reads = _READS.get()
    return now if reads is None else max(reads.started_at_s, now - reads.max_age_s)
