"""Finds the topics that use the most disk space."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.model import DiskSizes
from ktui.tui.lists.ordering import NameAndBytes, largest_topics
from ktui.tui.lists.slices import Steps

DEFAULT_LIMIT: Final = 5


def find_largest_topics(sizes: DiskSizes, limit: int = DEFAULT_LIMIT) -> Steps[tuple[NameAndBytes, ...]]:
    """Return the names and sizes in bytes of the largest topics, largest first. Empty topics are omitted."""
    return (yield from largest_topics(sizes.by_topic.items(), limit))
