"""Describes the differences between two JSON values, field by field."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ktui.adapters.common.exact_json import dump_exact_json

_MAX_TEXT_LENGTH: Final = 28
_CONTEXT_LENGTH: Final = 8


def changed_fields(old: object, new: object, path: str = "") -> Iterator[str]:
    """Yield a description of each field that differs, such as `amount: 194 → 294` or `note removed`."""
    match old, new:
        case dict(), dict():
            child_paths = {name: f"{path}.{name}" if path else name for name in (*old, *new)}
        case list(), list():
            child_paths = {index: f"{path}[{index}]" for index in range(max(len(old), len(new)))}
            old, new = dict(enumerate(old)), dict(enumerate(new))
        case _:
            if dump_exact_json(old) != dump_exact_json(new):
                yield f"{path or 'value'}: {format_value_change(dump_exact_json(old), dump_exact_json(new))}"
            return
    for name, child_path in child_paths.items():
        if name not in new:
            yield f"{child_path} removed"
        elif name not in old:
            yield f"{child_path} added: {shorten_value(dump_exact_json(new[name]))}"
        else:
            yield from changed_fields(old[name], new[name], child_path)


def format_value_change(old: str, new: str) -> str:
    """Format a change as `194 → 294`, shortening long texts to the part where they start to differ."""
    common_length = next(
        (index for index, character in enumerate(old) if new[index : index + 1] != character), len(old)
    )
    if max(len(old), len(new)) > _MAX_TEXT_LENGTH and common_length > _MAX_TEXT_LENGTH // 2:
        old, new = (f"…{text[common_length - _CONTEXT_LENGTH :]}" for text in (old, new))
    return f"{shorten_value(old)} → {shorten_value(new)}"


def shorten_value(text: str) -> str:
    """Truncate a text with an ellipsis if it is too long for a change summary."""
    return text if len(text) <= _MAX_TEXT_LENGTH else f"{text[: _MAX_TEXT_LENGTH - 1]}…"
