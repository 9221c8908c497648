"""Shortens a name for a panel or a sentence, so that it still differs from the names shown beside it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import lru_cache

from ktui.tui.text.sanitise import safe
from ktui.widgets.text.distinct_names import cut_distinct
from ktui.widgets.text.fitting import cut_middle, text_width

Clip = Callable[[str, int], str]


def short_name(name: str, among: tuple[str, ...], width: int, clip: Clip = cut_middle) -> str:
    """Escape a name and truncate it to `width` cells with `clip`, unless it would look like another of `among`."""
    text = safe(name)
    if text_width(text) <= width:
        return text
    return _short_names(tuple(map(safe, among)), width, clip).get(text) or clip(text, width)


@lru_cache(maxsize=64)
def _short_names(names: tuple[str, ...], width: int, clip: Clip) -> Mapping[str, str]:
    return cut_distinct(names, width, clip)
