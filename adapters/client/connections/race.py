"""Races alternative attempts with staggered starts, and keeps the first that succeeds."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence


async def first_success[T](
    attempts: Sequence[Callable[[], Awaitable[T]]],
    expected: type[Exception] | tuple[type[Exception], ...],
    *,
    stagger_s: float,
    discard: Callable[[T], None],
) -> T:
    """Race the attempts, return the first successful result, and cancel the others.

    Each attempt starts `stagger_s` after the previous one, or as soon as one fails. A simultaneous second
    success goes to `discard`. If all fail, raises an ExceptionGroup of the `expected` errors in the order of
    the attempts.
    """
    tasks: list[asyncio.Task[T]] = []
    try:
        winner = await _first_to_succeed(tasks, list(reversed(attempts)), expected, stagger_s)
    except BaseException:
        await _cancel_tasks(tasks, discard)
        raise
    tasks.remove(winner)
    try:
        await _cancel_tasks(tasks, discard)
    except BaseException:
        discard(winner.result())
        raise
    return winner.result()


async def _first_to_succeed[T](
    tasks: list[asyncio.Task[T]],
    waiting: list[Callable[[], Awaitable[T]]],
    expected: type[Exception] | tuple[type[Exception], ...],
    stagger_s: float,
) -> asyncio.Task[T]:
    """Start the waiting attempts one by one, adding them to `tasks`, and return the first task that succeeds."""
    while True:
        if waiting:
            tasks.append(asyncio.ensure_future(_call(waiting.pop())))
        if pending := [task for task in tasks if not task.done()]:
            timeout_s = stagger_s if waiting else None
            await asyncio.wait(pending, timeout=timeout_s, return_when=asyncio.FIRST_COMPLETED)
        for task in tasks:
            if task.done() and not isinstance(task.exception(), expected):
                task.result()
                return task
        if not waiting and all(task.done() for task in tasks):
            failures = [error for task in tasks if isinstance(error := task.exception(), Exception)]
            raise ExceptionGroup("all attempts failed", failures)


async def _call[T](attempt: Callable[[], Awaitable[T]]) -> T:
    """Call and await an attempt, so that an error from the call itself is raised inside the task."""
    return await attempt()


async def _cancel_tasks[T](tasks: Sequence[asyncio.Task[T]], discard: Callable[[T], None]) -> None:
    """Cancel the tasks, wait for them, and pass the result of any that succeeded to `discard`."""
    for task in tasks:
        task.cancel()
    if tasks:
        await asyncio.wait(tasks)
    for task in tasks:
        if not task.cancelled() and task.exception() is None:
            discard(task.result())
