"""Long decodes in short steps: the loop serves others in between."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from heapq import merge
from itertools import islice
from math import inf
from time import monotonic, perf_counter
from typing import Any, Final, TypeVar

T = TypeVar("T")

Steps = Generator[None, None, T]
"""`next()` does some milliseconds of work; the value comes with StopIteration."""

STEP_S: Final = 0.003


class StepPace:
    """Says when a step has lasted long enough."""

    __slots__ = ("_until",)

    def __init__(self) -> None:
        self._until = perf_counter() + STEP_S

    def is_over(self) -> bool:
        return perf_counter() >= self._until

    def restart(self) -> None:
        self._until = perf_counter() + STEP_S


async def in_steps(steps: Steps[T]) -> T:
    """Run to the end on this loop, letting others run between the steps."""
    while True:
        try:
            next(steps)
        except StopIteration as stop:
            value: T = stop.value
            return value
        await asyncio.sleep(0)


def in_full_steps(steps: Steps[T]) -> Steps[T]:
    """Runs very short steps together, but for the first.

    The loop lets go of the interpreter for a moment between two steps. A thread that waits for it seldom gets it then,
    and begins to wait anew: it asks for its turn only after a whole switch interval without such a moment.
    """
    until = -inf
    while True:
        try:
            next(steps)
        except StopIteration as stop:
            value: T = stop.value
            return value
        if monotonic() >= until:
            yield
            until = monotonic() + STEP_S


def at_once(steps: Steps[T]) -> T:
    """Run to the end without letting anybody else run."""
    while True:
        try:
            next(steps)
        except StopIteration as stop:
            value: T = stop.value
            return value


SORTED_AT_ONCE: Final = 2_000


def portions(items: Iterable[T]) -> Iterator[list[T]]:
    """As many at a time as make one step, where little is done with each."""
    left = iter(items)
    while some := list(islice(left, SORTED_AT_ONCE)):
        yield some


def sorted_in_steps(
    items: Sequence[T], key: Callable[[T], Any], *, is_reversed: bool = False
) -> Steps[list[T]]:
    """As `sorted`: first short runs, which are then merged."""
    runs: list[list[T]] = []
    for start in range(0, len(items), SORTED_AT_ONCE):
        runs.append(sorted(items[start : start + SORTED_AT_ONCE], key=key, reverse=is_reversed))
        yield
    if len(runs) < 2:
        return runs[0] if runs else []
    merged: list[T] = []
    for some in portions(merge(*runs, key=key, reverse=is_reversed)):
        merged += some
        yield
    return merged


def equal_in_steps(one: Sequence[object], other: Sequence[object]) -> Steps[bool]:
    """As `==` for two of one type."""
    if len(one) != len(other):
        return False
    for start in range(0, len(one), SORTED_AT_ONCE):
        if one[start : start + SORTED_AT_ONCE] != other[start : start + SORTED_AT_ONCE]:
            return False
        yield
    return True
