"""Finds the topics that use the most disk space."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.model import Sizes
from ktui.tui.lists.ordering import NameAndBytes, largest_of
from ktui.tui.lists.slices import Steps

SHOWN: Final = 5


def largest(sizes: Sizes, limit: int = SHOWN) -> Steps[tuple[NameAndBytes, ...]]:
    """Return the names and sizes in bytes of the largest topics, largest first. Empty topics are omitted."""
    return (yield from largest_of(sizes.by_topic.items(), limit))
