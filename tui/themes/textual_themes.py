"""Textual's built-in themes, adapted to ktui's color meanings and adjusted for readability on every background."""

from collections.abc import Sequence
from functools import cache
from typing import Final

from textual.color import Color
from textual.theme import BUILTIN_THEMES, Theme

from ktui.tui.themes.palettes import Palette, build_theme

MIN_CONTRAST: Final = 4.5
"""The minimum contrast ratio for text, according to WCAG 2."""
_STEPS: Final = 20


@cache
def adapt_textual_theme(name: str) -> Theme:
    """Convert a built-in Textual theme to ktui's palette, adjusting any text color that has too little contrast."""
    theme = BUILTIN_THEMES[name]
    generated = theme.to_color_system().generate()
    background, surface, foreground, primary = (
        Color.parse(generated[part]) for part in ("background", "surface", "foreground", "primary")
    )
    selected = background.blend(primary, 0.2)
    backgrounds = (background, surface, selected)
    foreground = _ensure_contrast(foreground, backgrounds, dark=theme.dark)

    def readable_hex(colour: str | None) -> str:
        """Return the hex value of a color, by default the primary one, adjusted to be readable on every background."""
        return _ensure_contrast(Color.parse(colour) if colour else primary, backgrounds, dark=theme.dark).hex

    return build_theme(
        name,
        Palette(
            background=background.hex,
            surface=surface.hex,
            selected=selected.hex,
            foreground=foreground.hex,
            muted=readable_hex(background.blend(foreground, 0.6).hex),
            rule=background.blend(foreground, 0.3).hex,
            primary=readable_hex(theme.primary),
            secondary=readable_hex(theme.secondary),
            accent=readable_hex(theme.accent),
            success=readable_hex(theme.success),
            warning=readable_hex(theme.warning),
            error=readable_hex(theme.error),
        ),
        dark=theme.dark,
    )


def _ensure_contrast(colour: Color, backgrounds: Sequence[Color], *, dark: bool) -> Color:
    """Blend a color toward white (in a dark theme) or black just enough to be readable on all the backgrounds."""
    end = Color(255, 255, 255) if dark else Color(0, 0, 0)
    mixed = (colour.blend(end, step / _STEPS) for step in range(_STEPS))
    return next(
        (
            candidate
            for candidate in mixed
            if min(contrast(candidate, background) for background in backgrounds) >= MIN_CONTRAST
        ),
        end,
    )


def contrast(one: Color, other: Color) -> float:
    """Return the WCAG 2 contrast ratio of two colors, from 1 to 21."""
    lighter, darker = sorted((_luminance(one), _luminance(other)), reverse=True)
    return (lighter + 0.05) / (darker + 0.05)


def _luminance(colour: Color) -> float:
    """Return the relative luminance of a color, as defined by WCAG 2."""
    red, green, blue = (
        part / 12.92 if part <= 0.04045 else ((part + 0.055) / 1.055) ** 2.4 for part in colour.normalized
    )
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue
