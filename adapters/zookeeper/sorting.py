"""Sorts long lists of names without blocking other threads."""

import asyncio
from heapq import merge
from itertools import islice
from typing import Final

SORT_BATCH_SIZE: Final = 10_000


async def sort_incrementally(names: list[str]) -> list[str]:
    """Return the names sorted, working in slices and yielding to the event loop between them.

    A single sort of 100,000 names would block every thread.
    """
    slices: list[list[str]] = []
    for start in range(0, len(names), SORT_BATCH_SIZE):
        slices.append(sorted(names[start : start + SORT_BATCH_SIZE]))
        await asyncio.sleep(0)
    if len(slices) < 2:
        return slices[0] if slices else []
    merged = merge(*slices)
    ordered = list[str]()
    while batch := list(islice(merged, SORT_BATCH_SIZE)):
        ordered += batch
        await asyncio.sleep(0)
    return ordered
