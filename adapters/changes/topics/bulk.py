"""The limit and the warning format for changes that apply to several topics at once."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

MAX_BULK_TOPICS: Final = 50
"""The maximum number of topics in one change. A longer list would be confirmed without being read."""


def merged_warnings(topics: Sequence[str], warnings: Iterable[Sequence[str]]) -> Iterator[str]:
    """Yield each distinct per-topic warning once, prefixed with its topics unless it applies to all of them."""
    topics_by_warning: dict[str, list[str]] = {}
    for topic, topic_warnings in zip(topics, warnings, strict=True):
        for warning in topic_warnings:
            topics_by_warning.setdefault(warning, []).append(topic)
    for warning, names in topics_by_warning.items():
        yield warning if len(names) == len(topics) else f"{', '.join(names)}: {warning}"
