"""The console's color palettes, expressed as Textual theme variables.

Each color has one meaning: `error` is unavailable, `warning` is at risk, `success` is healthy,
`foreground-muted` is normal, unknown or stale, and `primary` marks the current position and keys. `secondary`
and `accent` have no meaning and are used for chart lines and badges. A word or symbol always conveys the same
information as the color.
"""

from collections.abc import Mapping
from typing import Final

from textual.theme import BUILTIN_THEMES, Theme

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import read_text
from ktui.frozen import frozen
from ktui.tui.console.settings import ConsoleAppearance
from ktui.tui.profiles.config import Config
from ktui.tui.profiles.toml_lines import find_setting_line
from ktui.tui.themes.saved_theme import read_saved_theme
from ktui.tui.tty.charset import detect_charset
from ktui.tui.tty.terminal import TERMINAL_THEME, has_few_colours, has_no_colour, is_light

DARK: Final = "ktui-dark"
LIGHT: Final = "ktui-light"


@frozen
class Palette:
    """The exact colors of a theme. `rule` is used only for lines and borders."""

    background: str
    surface: str
    selected: str
    """The background of the selected row. Every text color is readable on it, even on a 256-color terminal."""
    foreground: str
    muted: str
    rule: str
    primary: str
    secondary: str
    accent: str
    success: str
    warning: str
    error: str


def build_theme(name: str, palette: Palette, *, dark: bool, ansi: bool = False, **more: str) -> Theme:
    """Build a Textual theme that uses the palette's exact colors, without the tint that Textual would add to text."""
    variables = {
        "text-primary": palette.primary,
        "text-secondary": palette.secondary,
        "text-accent": palette.accent,
        "text-success": palette.success,
        "text-warning": palette.warning,
        "text-error": palette.error,
        "primary-muted": palette.selected,
        "foreground-muted": palette.muted,
        "foreground-disabled": palette.muted,
        "text": palette.foreground,
        "text-muted": palette.muted,
        "text-disabled": palette.muted,
        "border": palette.primary,
        "border-blurred": palette.rule,
        "scrollbar": palette.muted,
        "scrollbar-hover": palette.foreground,
        "scrollbar-active": palette.primary,
        "scrollbar-background": palette.surface,
        "scrollbar-background-hover": palette.surface,
        "scrollbar-background-active": palette.surface,
        "block-cursor-background": palette.primary,
        "block-cursor-foreground": palette.background,
        "block-cursor-text-style": "bold",
        "block-cursor-blurred-background": palette.surface,
        "block-cursor-blurred-foreground": palette.foreground,
        "input-selection-background": palette.muted,
        "input-selection-foreground": palette.background,
        "footer-key-foreground": palette.primary,
        **more,
    }
    return Theme(
        name,
        primary=palette.primary,
        secondary=palette.secondary,
        accent=palette.accent,
        success=palette.success,
        warning=palette.warning,
        error=palette.error,
        foreground=palette.foreground,
        background=palette.background,
        surface=palette.surface,
        panel=palette.surface,
        dark=dark,
        ansi=ansi,
        variables=variables,
    )


_DARK: Final = Palette(
    background="#121212",
    surface="#262626",
    selected="#1c2e4a",
    foreground="#dadada",
    muted="#9e9e9e",
    rule="#4e4e4e",
    primary="#5fafff",
    secondary="#d7afff",
    accent="#5fd7d7",
    success="#87d787",
    warning="#ffaf5f",
    error="#ff8787",
)
_LIGHT: Final = Palette(
    background="#ffffff",
    surface="#eeeeee",
    selected="#dfefff",
    foreground="#1c1c1c",
    muted="#5f5f5f",
    rule="#bcbcbc",
    primary="#005faf",
    secondary="#8700af",
    accent="#005f5f",
    success="#005f00",
    warning="#875f00",
    error="#af0000",
)
_HIGH_CONTRAST: Final = Palette(
    background="#000000",
    surface="#1c1c1c",
    selected="#0c2a55",
    foreground="#ffffff",
    muted="#d0d0d0",
    rule="#ffffff",
    primary="#5fd7ff",
    secondary="#ffafff",
    accent="#5fffd7",
    success="#87ff5f",
    warning="#ffd75f",
    error="#ffafaf",
)
_TERMINAL: Final = Palette(
    background="ansi_default",
    surface="ansi_default",
    selected="ansi_default",
    foreground="ansi_default",
    muted="ansi_default",
    rule="ansi_bright_black",
    # Blue would match the other themes, but it is hard to read on many black backgrounds.
    primary="ansi_cyan",
    secondary="ansi_magenta",
    accent="ansi_blue",
    success="ansi_green",
    warning="ansi_yellow",
    error="ansi_red",
)

OWN_THEMES: Final[Mapping[str, Theme]] = {
    theme.name: theme
    for theme in (
        build_theme(DARK, _DARK, dark=True),
        build_theme(LIGHT, _LIGHT, dark=False),
        build_theme("ktui-high-contrast", _HIGH_CONTRAST, dark=True),
        build_theme(
            TERMINAL_THEME,
            _TERMINAL,
            dark=True,
            ansi=True,
            **{
                "ansi-background": "ansi_black",
                "ansi-foreground": "ansi_white",
                "block-cursor-foreground": "ansi_black",
                "input-selection-background": "ansi_bright_black",
                "input-selection-foreground": "ansi_bright_white",
                "scrollbar": "ansi_bright_black",
                "scrollbar-hover": "ansi_white",
            },
        ),
    )
}
"""The themes that ktui defines, in the order in which they are offered. The first is the default."""


def resolve_appearance(config: Config) -> ConsoleAppearance:
    """Return the configured theme and character set, limited to what the terminal supports.

    Without a configured theme, the last one chosen with `:theme` is used. Raises ConfigError if the configured
    theme does not exist.
    """
    name = config.theme.lower() if config.theme else None
    if name is not None and name not in OWN_THEMES and name not in BUILTIN_THEMES:
        line = find_setting_line(read_text(config.file), ("theme",)) if config.path.is_file() else None
        where = f"line {line}: " if line else ""
        raise ConfigError(f"{config.file}: {where}theme: {name!r} is not one of {', '.join(OWN_THEMES)}")
    if name is None and (saved := read_saved_theme()) in (*OWN_THEMES, *BUILTIN_THEMES):
        name = saved
    if has_few_colours():
        name = TERMINAL_THEME
    elif name is None and is_light():
        name = LIGHT
    return ConsoleAppearance(
        name,
        detect_charset(config.wants_ascii),
        is_colourless=has_no_colour(),
        is_theme_configured=bool(config.theme),
    )
