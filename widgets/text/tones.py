"""The mapping from tones to styles, expressed in theme variables."""

from typing import Final

from rich.style import Style
from textual.css.styles import RenderStyles
from textual.dom import DOMNode
from textual.widget import Widget

from ktui.widgets.text.cells import Tone

TONE_CLASS: dict[Tone, str] = {tone: f"tone--{tone.value}" for tone in Tone}
SELECTED_CLASS: Final = "selected"

_RULES: dict[Tone, str] = {
    Tone.NORMAL: "color: $foreground;",
    Tone.MUTED: "color: $foreground-muted;",
    Tone.GOOD: "color: $text-success;",
    Tone.WARN: "color: $text-warning; text-style: bold;",
    Tone.BAD: "color: $text-error; text-style: bold;",
    Tone.ACCENT: "color: $text-primary;",
    Tone.TITLE: "color: $foreground; text-style: bold;",
    Tone.MARK: "color: $text-primary; text-style: bold;",
    Tone.CHANGED: "color: $text-primary; text-style: bold underline;",
    Tone.KEY: "color: $text-primary; text-style: bold;",
    Tone.CURRENT: "color: $foreground; background: $primary-muted; text-style: bold;",
    Tone.PAST: "color: $text-primary 70%;",
    Tone.STEADY: "color: $foreground 50%;",
    Tone.RULE: "color: $border-blurred;",
    Tone.NUMBER: "color: $text-warning;",
}
_BADGES: dict[Tone, str] = {
    Tone.BADGE_RED: "$text-error",
    Tone.BADGE_YELLOW: "$text-warning",
    Tone.BADGE_GREEN: "$text-success",
    Tone.BADGE_BLUE: "$text-primary",
    Tone.BADGE_MAGENTA: "$text-secondary",
    Tone.BADGE_CYAN: "$text-accent",
    Tone.BADGE_GREY: "$foreground-muted",
}
# ANSI themes have no translucent colours, so the terminal dims muted text instead.
_ANSI_RULES: dict[Tone, str] = {
    Tone.MUTED: "color: ansi_default; text-style: dim;",
    Tone.CURRENT: "background: transparent; text-style: bold reverse;",
    Tone.PAST: "color: $text-primary; text-style: dim;",
    Tone.STEADY: "color: ansi_default; text-style: dim;",
}

SERIES_COLOURS: Final = {
    "": ("#5fafff", "#ffffaf", "#af8700", "#afd700", "#00ffff", "#875fd7"),
    ":light": ("#005faf", "#5f0000", "#af00ff", "#00005f", "#000000", "#8787af"),
    ":ansi": ("ansi_cyan", "ansi_magenta", "ansi_green", "ansi_blue", "ansi_bright_magenta", "ansi_default"),
}
"""The chart series colours by theme. They stay distinct with colour blindness and in 256 colours."""
DEFAULT_EXPORT_COLOURS: Final = {True: ("#e0e0e0", "#121212"), False: ("#1f1f1f", "#ffffff")}
"""The foreground and background that stand in for the terminal's defaults in exports, by whether the theme is dark."""

# With 16 colours, no subtle background is sure to differ from the default, and monochrome has none at all.
_SELECTED_RULES: Final = (
    ("", "background: $primary-muted;"),
    (":ansi", "background: transparent; text-style: underline;"),
    (":nocolor", "background: transparent; text-style: underline;"),
)


def tone_css(widget_type: str) -> str:
    """Return the CSS rules for all tones and the selection, for a widget type's DEFAULT_CSS."""
    rules = (
        (widget_type, _RULES),
        (f"{widget_type}:ansi", _ANSI_RULES),
    )
    tones = [
        f"{selector} > .{TONE_CLASS[tone]} {{ {rule} }}"
        for selector, rule_by_tone in rules
        for tone, rule in rule_by_tone.items()
    ]
    selected = [f"{widget_type}{kind} > .{SELECTED_CLASS} {{ {rule} }}" for kind, rule in _SELECTED_RULES]
    return "\n".join((*tones, *selected))


def badge_css(widget_type: str) -> str:
    """Return the CSS rules for the badge tones, for a widget type that shows badges."""
    return "\n".join(
        f"{widget_type} > .{TONE_CLASS[tone]} {{ color: {colour}; text-style: bold reverse; }}"
        for tone, colour in _BADGES.items()
    )


class ToneStyles:
    """A cache of a widget's Rich styles by tone, valid until the theme or the widget's style changes.

    Each style is computed on first use. As component classes, all of them would be computed whenever the widget
    is mounted or focused, which takes longer than drawing it.
    """

    def __init__(self, widget: Widget) -> None:
        self._widget = widget
        self._styles: dict[Tone, Style] = {}
        self._selected_styles: dict[Tone, Style] = {}
        self.revision = 0
        """A number that changes whenever the styles may have, for the keys of caches that hold styled text."""

    def invalidate(self) -> None:
        """Clear the cache, and refresh the widget if any style that it used has changed."""
        before = self._styles
        self._styles = {}
        self._selected_styles.clear()
        self.revision += 1
        if any(self[tone] != style for tone, style in before.items()):
            self._widget.refresh()

    def __getitem__(self, tone: Tone) -> Style:
        """Return the style of a tone, computing it on first use."""
        style = self._styles.get(tone)
        if style is None:
            style = self._styles[tone] = self._resolve_class(TONE_CLASS[tone]).rich_style
        return style

    def selected(self, tone: Tone) -> Style:
        """Return a tone's style on the selected row's background, so that its colour stays readable."""
        style = self._selected_styles.get(tone)
        if style is None:
            background = self._resolve_class(SELECTED_CLASS).partial_rich_style
            style = self._selected_styles[tone] = self[tone] + background
        return style

    def _resolve_class(self, name: str) -> RenderStyles:
        """Return the styles that the stylesheet gives to a child of the widget with the CSS class `name`."""
        part = DOMNode(classes=name)
        if not hasattr(part, "_attach"):
            return self._widget.styles  # Textual's internals changed: stay readable, without tones.
        # Textual resolves the styles of a node only once it has a parent.
        part._attach(self._widget)  # noqa: SLF001
        self._widget.app.stylesheet.apply(part, animate=False)
        return part.styles
