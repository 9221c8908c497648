"""The base application class that applies a theme and limits output to characters that the terminal can display."""

from collections.abc import Sequence

from textual.filter import LineFilter
from textual.scrollbar import ScrollBar, ScrollBarRender
from textual.theme import BUILTIN_THEMES

from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.tui.console.settings import ConsoleAppearance
from ktui.tui.text import sanitise
from ktui.tui.themes.palettes import OWN_THEMES
from ktui.tui.tty.base_app import BaseApp
from ktui.tui.tty.charset import Charset
from ktui.widgets.text.ascii_fallback import AsciiFilter, AsciiScrollBar
from ktui.widgets.text.ascii_symbols import REPLACED_SYMBOLS
lazy from ktui.tui.themes.textual_themes import adapt_textual_theme


class ThemedApp[Result](BaseApp[Result]):
    """An application that applies the configured theme and character set.

    Text from a cluster is escaped if the terminal cannot display it, or if it could be mistaken for one of
    ktui's symbols.
    """

    def __init__(
        self, appearance: ConsoleAppearance, *, screen_priority: ScreenPriority | None = None
    ) -> None:
        # Textual handles NO_COLOR when the App is constructed, so a theme that is set later comes too late.
        super().__init__(
            screen_priority=screen_priority, ansi_color=True if appearance.is_colourless else None
        )
        for theme in OWN_THEMES.values():
            self.register_theme(theme)
        self.apply_theme(appearance.theme or next(iter(OWN_THEMES)))
        self._ascii_filter = None if appearance.charset is Charset.UNICODE else AsciiFilter()
        ScrollBar.renderer = ScrollBarRender if self._ascii_filter is None else AsciiScrollBar
        sanitise.set_printable_check(_DISPLAY_CHECKS[appearance.charset])

    def apply_theme(self, theme: str) -> None:
        """Activate one of ktui's themes, or a built-in Textual theme after adapting it."""
        if theme not in OWN_THEMES and theme in BUILTIN_THEMES and not BUILTIN_THEMES[theme].ansi:
            self.register_theme(adapt_textual_theme(theme))
        self.theme = theme

    def get_line_filters(self) -> Sequence[LineFilter]:
        """Return Textual's line filters, plus one that replaces symbols with ASCII if the terminal needs that."""
        filters = super().get_line_filters()
        return filters if self._ascii_filter is None else [*filters, self._ascii_filter]


def _is_printable_without_symbols(text: str) -> bool:
    """Return whether the text is printable and has none of the non-ASCII symbols that ktui draws."""
    return text.isprintable() and (text.isascii() or REPLACED_SYMBOLS.isdisjoint(text))


def _is_printable_ascii(text: str) -> bool:
    return text.isprintable() and text.isascii()


_DISPLAY_CHECKS = {
    Charset.UNICODE: str.isprintable,
    Charset.ASCII_SIGNS: _is_printable_without_symbols,
    Charset.ASCII: _is_printable_ascii,
}
