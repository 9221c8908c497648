"""The screens that the console can be opened on, by their names."""

from __future__ import annotations

from typing import Final

from ktui.tui.actions.screens import SCREENS as ALL

SCREENS: Final = tuple(
    screen.name for screen in ALL if screen.help and (screen.is_whole or screen.key.isdigit())
)
RECORDED: Final = tuple(
    screen.name for screen in ALL if screen.name in SCREENS and screen.in_replay is not False
)
"""Those of which a recording knows something."""
