"""Variants of `asyncio.gather` and `asyncio.shield` that clean up after a failure or a cancellation."""

import asyncio
from collections.abc import Awaitable, Iterable, Iterator
from contextlib import contextmanager
from itertools import islice
from typing import Any


async def gather_all[T](work: Iterable[Awaitable[T]]) -> list[T]:
    """Return the results in order. Unlike `asyncio.gather`, cancel the rest when one fails."""
    tasks = [asyncio.ensure_future(each) for each in work]
    try:
        return await asyncio.gather(*tasks)
    finally:
        for task in tasks:
            task.cancel()


async def gather_in_batches[T](work: Iterable[Awaitable[T]], size: int) -> list[T]:
    """Return the results in order, running at most `size` at a time. Pass a generator, which is consumed lazily.

    A batch always finishes, so the error that is raised is that of the first item that fails.
    """
    pending = iter(work)
    results: list[T] = []
    while batch := await asyncio.gather(*islice(pending, size), return_exceptions=True):
        for result in batch:
            if isinstance(result, BaseException):
                raise result
            results.append(result)
    return results


async def gather_pair[T, U](first: Awaitable[T], second: Awaitable[U]) -> tuple[T, U]:
    """Return both results, as `gather_all` does."""
    results: list[Any] = await gather_all((first, second))
    return results[0], results[1]


@contextmanager
def in_background[T](work: Awaitable[T]) -> Iterator[asyncio.Future[T]]:
    """Start work whose result the block may need. At its end, the work is cancelled, and an error is ignored."""
    task = asyncio.ensure_future(work)
    task.add_done_callback(lambda done: done.cancelled() or done.exception())
    try:
        yield task
    finally:
        task.cancel()


async def shielded[T](future: asyncio.Future[T]) -> T:
    """Return the future's result. If the caller is cancelled, the future continues, and its error is ignored.

    `asyncio.shield` reports that error as unhandled, even if it is only a closed connection.
    """
    if not future.done():
        try:
            await asyncio.wait((future,))
        except asyncio.CancelledError:
            future.add_done_callback(lambda done: done.cancelled() or done.exception())
            raise
    return future.result()
