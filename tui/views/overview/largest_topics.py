"""The topics that take most space."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from ktui.adapters.cluster.model import Sizes
from ktui.tui.lists.ordering import first_in_order
from ktui.tui.lists.slices import Steps

SHOWN: Final = 5
_BATCH: Final = 1_000

NameAndBytes = tuple[str, int]


def largest(sizes: Sizes, limit: int = SHOWN) -> Steps[tuple[NameAndBytes, ...]]:
    """Names and bytes, the largest first; empty topics are left out."""
    return (yield from largest_of(sizes.by_topic.items(), limit))


def largest_of(topics: Iterable[NameAndBytes], limit: int) -> Steps[tuple[NameAndBytes, ...]]:
    found = yield from first_in_order(_batches(iter(topics)), limit)
    return tuple((name, -negative) for negative, name in found)


def _batches(held: Iterator[NameAndBytes]) -> Iterator[list[tuple[int, str]]]:
    while batch := list(islice(held, _BATCH)):
        yield [(-size, name) for name, size in batch if size]
