"""Formats the names in a tab line."""

from collections.abc import Iterable

from ktui.widgets.text.cells import Line, TextRun, Tone


def tab_names(names: Iterable[str], active: str) -> Line:
    """Return the names with the active one in brackets. No name moves when another becomes active."""
    return tuple(
        TextRun(f"[{name}]", Tone.ACCENT) if name == active else TextRun(f" {name} ", Tone.MUTED)
        for name in names
    )
