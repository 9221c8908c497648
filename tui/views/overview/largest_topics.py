"""The topics that take most space."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.model import Sizes
from ktui.tui.lists.ordering import NameAndBytes, largest_of
from ktui.tui.lists.slices import Steps

SHOWN: Final = 5


def largest(sizes: Sizes, limit: int = SHOWN) -> Steps[tuple[NameAndBytes, ...]]:
    """Names and bytes, the largest first; empty topics are left out."""
    return (yield from largest_of(sizes.by_topic.items(), limit))
