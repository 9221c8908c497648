"""A single-line bar that shows a proportion, such as disk usage."""

from ktui.widgets.text.cells import Line, TextRun, Tone

_FULL = "━"
_REST = "─"


def share_bar(share: float | None, width: int, tone: Tone = Tone.ACCENT) -> Line:
    """Return a bar of exactly `width` cells filled in proportion to `share`, or spaces if `share` is None (unknown).

    Any share above 0 fills at least one cell, and only a share of 1 fills them all.
    """
    if share is None:
        return (TextRun(" " * width),)
    filled = round(min(1.0, max(0.0, share)) * width)
    if 0 < share < 1 and width > 1:
        filled = min(width - 1, max(1, filled))
    return TextRun(_FULL * filled, tone), TextRun(_REST * (width - filled), Tone.RULE)
