"""Runs independent requests together, so that they share a round trip."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Iterable
from typing import Any, TypeVar

T = TypeVar("T")
U = TypeVar("U")


async def gather_all(work: Iterable[Awaitable[T]]) -> list[T]:
    """Return the results in order. Unlike `asyncio.gather`, cancel the rest when one fails."""
    tasks = [asyncio.ensure_future(each) for each in work]
    try:
        return await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()


async def gather_pair(first: Awaitable[T], second: Awaitable[U]) -> tuple[T, U]:
    """Return both results, as `gather_all` does."""
    results: list[Any] = await gather_all((first, second))
    return results[0], results[1]
