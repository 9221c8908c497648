"""Renders a screen as text that is readable in a diff: its lines and their styles.

Each screen line starts with `|`. A following line such as `~0+5 bold` gives the first cell, the length and the style
of each styled run. Colours have their names from the theme.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from rich.style import Style
from textual.color import Color
from textual.strip import Strip
from textual.theme import Theme

_NAMES: Final = {
    "error": "text-error",
    "warning": "text-warning",
    "success": "text-success",
    "primary": "text-primary",
    "secondary": "text-secondary",
    "accent": "text-accent",
    "muted": "foreground-muted",
    "rule": "border-blurred",
    "selected": "primary-muted",
}
_TEXT_STYLES: Final = ("bold", "dim", "italic", "underline", "reverse", "strike")


class StyleNames:
    """Names the styles of one theme."""

    def __init__(self, theme: Theme) -> None:
        self._plain = _hex(theme.foreground), _hex(theme.background)
        colours = {name: _hex(theme.variables[variable]) for name, variable in _NAMES.items()}
        self._names = {colour: name for name, colour in colours.items()} | {
            _hex(theme.foreground): "text", _hex(theme.background): "page", _hex(theme.surface): "surface",
        }  # fmt: skip

    def of(self, style: Style | None) -> str:
        """Return the style's name, which is empty for plain text."""
        if style is None:
            return ""
        text, page = (
            None if c is None or c.triplet is None else c.triplet.hex for c in (style.color, style.bgcolor)
        )
        words = [manner for manner in _TEXT_STYLES if getattr(style, manner)]
        if text not in (None, self._plain[0]):
            words.insert(0, self._names.get(str(text), str(text)))
        if page not in (None, self._plain[1]):
            words.append(f"on {self._names.get(str(page), str(page))}")
        return " ".join(words)


def frame(strips: Sequence[Strip], styles: StyleNames) -> str:
    return "\n".join(_lines(strips, styles)) + "\n"


def _lines(strips: Iterable[Strip], styles: StyleNames) -> Iterator[str]:
    for strip in strips:
        yield f"|{strip.text.rstrip()}".rstrip()
        runs = "  ".join(_runs(strip, styles))
        if runs:
            yield f"~{runs}"


def _runs(strip: Strip, styles: StyleNames) -> Iterator[str]:
    """Yield the styled runs, merging equal neighbours. Spaces count only if their style is visible."""
    at = 0
    begun = 0
    last = ""
    for segment in (*strip, None):
        style = "" if segment is None else styles.of(segment.style)
        if segment is not None and segment.text.isspace() and not ("reverse" in style or "on " in style):
            style = ""
        if style != last:
            if last:
                yield f"{begun}+{at - begun} {last}"
            begun = at
            last = style
        at += 0 if segment is None else segment.cell_length


def _hex(colour: str | None) -> str:
    return "" if colour is None else Color.parse(colour).hex.lower()
