"""Runs long computations incrementally, as generators that yield to the event loop between short steps."""

import asyncio
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from heapq import merge
from itertools import islice
from math import inf
from time import monotonic, perf_counter
from typing import Any, Final

type Steps[T] = Generator[None, None, T]
"""A generator that does a few milliseconds of work per `next()` and returns its result at the end."""

STEP_S: Final = 0.003


class StepTimer:
    """A timer that signals when the current step has used up its time and should yield."""

    __slots__ = ("_deadline",)

    def __init__(self) -> None:
        self._deadline = perf_counter() + STEP_S

    def is_over(self) -> bool:
        """Return whether the current step has used up its time."""
        return perf_counter() >= self._deadline

    def restart(self) -> None:
        self._deadline = perf_counter() + STEP_S


async def run_steps[T](steps: Steps[T]) -> T:
    """Run a `Steps` generator to completion, yielding to the event loop between steps, and return its result."""
    while True:
        try:
            next(steps)
        except StopIteration as stop:
            value: T = stop.value
            return value
        await asyncio.sleep(0)


def coalesce_steps[T](steps: Steps[T]) -> Steps[T]:
    """Combine very short steps into steps of full length. The first step still yields immediately.

    The event loop briefly releases the GIL between steps. A waiting thread rarely gets it then, but starts its
    wait again, and it forces a switch only after a whole switch interval without such a release.
    """
    deadline = -inf
    while True:
        try:
            next(steps)
        except StopIteration as stop:
            value: T = stop.value
            return value
        if monotonic() >= deadline:
            yield
            deadline = monotonic() + STEP_S


def run_steps_sync[T](steps: Steps[T]) -> T:
    """Run a `Steps` generator to completion without yielding to the event loop, and return its result."""
    while True:
        try:
            next(steps)
        except StopIteration as stop:
            value: T = stop.value
            return value


ITEMS_PER_STEP: Final = 2_000


def step_chunks[T](items: Iterable[T]) -> Iterator[list[T]]:
    """Yield the items in lists that are small enough to process in one step, if the work per item is light."""
    iterator = iter(items)
    while chunk := list(islice(iterator, ITEMS_PER_STEP)):
        yield chunk


def sorted_in_steps[T](
    items: Sequence[T], key: Callable[[T], Any], *, is_reversed: bool = False
) -> Steps[list[T]]:
    """Sort like `sorted`, but incrementally: sort short runs, then merge them."""
    runs: list[list[T]] = []
    for start in range(0, len(items), ITEMS_PER_STEP):
        runs.append(sorted(items[start : start + ITEMS_PER_STEP], key=key, reverse=is_reversed))
        yield
    if len(runs) < 2:
        return runs[0] if runs else []
    merged: list[T] = []
    for chunk in step_chunks(merge(*runs, key=key, reverse=is_reversed)):
        merged += chunk
        yield
    return merged


def equal_in_steps(one: Sequence[object], other: Sequence[object]) -> Steps[bool]:
    """Compare two sequences of the same type for equality, incrementally."""
    if len(one) != len(other):
        return False
    for start in range(0, len(one), ITEMS_PER_STEP):
        if one[start : start + ITEMS_PER_STEP] != other[start : start + ITEMS_PER_STEP]:
            return False
        yield
    return True
