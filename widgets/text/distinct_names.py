"""Truncate names so that no two of them look the same."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from os.path import commonprefix
from typing import Final

from ktui.widgets.text.fitting import ELLIPSIS, cut, cut_middle, head, text_width

_MAX_ROUNDS: Final = 3
"""The number of attempts to show where names differ, before the remaining lookalikes are numbered."""


def cut_distinct(
    names: Iterable[str], width: int, clip: Callable[[str, int], str] = cut_middle
) -> dict[str, str]:
    """Return the text to show for each name in `width` cells.

    Names are truncated with `clip`. Those that would then look the same show the part in which they differ.
    """
    shown = {name: clip(name, width) for name in names}
    for _ in range(_MAX_ROUNDS):
        groups = _lookalikes(shown)
        if not groups:
            return shown
        for group in groups:
            position = len(commonprefix(group))  # noqa: RUF071 - these are not paths
            shown |= {name: _cut_around(name, position, width) for name in group}
    remaining = sorted(name for group in _lookalikes(shown) for name in group)
    for number, name in enumerate(remaining, 1):
        suffix = f"#{number}"
        shown[name] = cut(name, width - len(suffix)) + suffix
    return shown


def _lookalikes(shown: Mapping[str, str]) -> list[Sequence[str]]:
    """Return the groups of names that are shown as the same text."""
    groups: dict[str, list[str]] = {}
    for name, text in shown.items():
        groups.setdefault(text, []).append(name)
    return [group for group in groups.values() if len(group) > 1]


def _cut_around(name: str, position: int, width: int) -> str:
    """Truncate a name to `width` cells, keeping its start and the characters around `position`."""
    if text_width(name) <= width:
        return name
    start = head(name, width // 4)
    room = width - text_width(start) - len(ELLIPSIS)
    first = min(position - room // 3, len(name) - room)
    if first <= len(start):
        return cut(name, width)
    return start + ELLIPSIS + cut(name[first:], room)
