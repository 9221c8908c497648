"""Compares two JSON values field by field, and describes the changes briefly."""

from collections.abc import Iterator
from typing import Final, NamedTuple

from ktui.adapters.common.exact_json import dump_exact_json

_MAX_TEXT_LENGTH: Final = 28
_CONTEXT_LENGTH: Final = 8


class FieldChange(NamedTuple):
    """A field that differs. Its values are compact JSON, or None where the field is absent."""

    path: str
    old: str | None
    new: str | None

    @property
    def outcome(self) -> str:
        """Return what happened to the field, such as `194 → 294` or `removed`."""
        if self.new is None:
            return "removed"
        if self.old is None:
            return f"added: {shorten_value(self.new)}"
        return format_value_change(self.old, self.new)

    def __str__(self) -> str:
        separator = " " if None in (self.old, self.new) else ": "
        return f"{self.path}{separator}{self.outcome}"


def changed_fields(old: object, new: object, path: str = "") -> Iterator[FieldChange]:
    """Yield each field that differs. Raises RecursionError if the values are nested too deeply."""
    match old, new:
        case dict(), dict():
            child_paths = {name: f"{path}.{name}" if path else name for name in (*old, *new)}
        case list(), list():
            child_paths = {index: f"{path}[{index}]" for index in range(max(len(old), len(new)))}
            old = dict(enumerate(old))
            new = dict(enumerate(new))
        case _:
            if dump_exact_json(old) != dump_exact_json(new):
                yield FieldChange(path or "value", dump_exact_json(old), dump_exact_json(new))
            return
    for name, child_path in child_paths.items():
        if name not in new:
            yield FieldChange(child_path, dump_exact_json(old[name]), None)
        elif name not in old:
            yield FieldChange(child_path, None, dump_exact_json(new[name]))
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
