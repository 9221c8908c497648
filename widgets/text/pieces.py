"""Merges neighbouring pieces of styled text that look the same."""

from collections.abc import Iterable

from rich.style import Style

type Piece = tuple[str, Style]


def merge_pieces(pieces: Iterable[Piece]) -> Iterable[Piece]:
    """Return the same text in as few pieces as possible."""
    texts: list[str] = []
    styles: list[Style] = []
    for text, style in pieces:
        if not text:
            continue
        if styles and (
            styles[-1] is style
            or (text.isspace() and _has_same_spaces(style, styles[-1]))
            or styles[-1] == style
        ):
            texts[-1] += text
        elif len(styles) == 1 and texts[0].isspace() and _has_same_spaces(styles[0], style):
            texts[0] += text
            styles[0] = style
        else:
            texts.append(text)
            styles.append(style)
    return zip(texts, styles, strict=True)


def _has_same_spaces(style: Style, other: Style) -> bool:
    """Return whether whitespace looks the same in both styles."""
    return (
        style.bgcolor == other.bgcolor
        and not (style.reverse or other.reverse or style.underline or other.underline)
        and not (style.strike or other.strike)
    )
