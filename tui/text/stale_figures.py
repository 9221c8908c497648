"""Marks a size or disk figure that its broker has failed to update."""

from dataclasses import replace

from ktui.widgets.text.cells import TextRun, Tone


def marked_if_stale(figure: TextRun, is_stale: bool) -> TextRun:
    """Return a stale figure such as `639Ki` as `~639K`, which needs no wider column."""
    if not is_stale or not figure.text[:1].isdigit():
        return figure
    tone = figure.tone if figure.tone in (Tone.WARN, Tone.BAD) else Tone.MUTED
    return replace(figure, text=f"~{figure.text.removesuffix('i')}", tone=tone)
