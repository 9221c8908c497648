"""The registry of all screens, collected from the resource types."""

from typing import Final

from ktui.tui.actions.resource_types import KINDS
from ktui.tui.actions.screen import Screen

__all__ = ("BY_NAME", "BY_WORD", "NUMBERED", "SCREENS", "SCREEN_COMMANDS", "Screen")


def _keyboard_order(screen: Screen) -> tuple[bool, bool, str]:
    """Return a sort key that puts numbered screens first, in the order 1 to 9, then 0."""
    return not screen.key.isdigit(), screen.key == "0", screen.key if screen.key.isdigit() else ""


SCREENS: Final = tuple(sorted((screen for kind in KINDS for screen in kind.screens), key=_keyboard_order))
"""All screens, with the numbered ones first in keyboard order."""
BY_NAME: Final = {screen.name: screen for screen in SCREENS}
BY_WORD: Final = {**BY_NAME, **{word: screen for screen in SCREENS for word in screen.words}}
"""The screens by the words that open them in the console, in web addresses and with `--screen`."""
NUMBERED: Final = tuple(screen for screen in SCREENS if screen.key.isdigit())
SCREEN_COMMANDS: Final = tuple(screen.command for screen in SCREENS if screen.help)
