"""The address of a place in a browser: `/groups`, `/groups/reports`, `/why/reports`."""

from __future__ import annotations

from typing import Final
from urllib.parse import quote, unquote

from ktui.tui.actions.kinds import KINDS
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screens import BY_NAME, SCREENS

VARIABLE: Final = "KTUI_PAGE_PATH"
"""By this `ktui serve` tells the console of a visitor where to open."""
_PAGE_IN: Final = {BY_NAME[kind.page].under: kind.page for kind in KINDS if kind.page}
"""By the name of a list, the screen of one thing in it."""


def place_at(path: str) -> Place | None:
    """None: there is no such screen, or it does not go with what follows its name."""
    word, _, name = path.strip("/").partition("/")
    screen = BY_NAME.get(_PAGE_IN.get(word, word) if name else word or SCREENS[0].name)
    if screen is None or not screen.help:
        return None
    if not name:
        return None if screen.argument.is_asked_for else Place(screen.name)
    try:
        return None if screen.is_whole else screen.place_of(unquote(name))
    except ValueError:
        return None


def path_of(place: Place) -> str:
    """Where no address leads to exactly this place, that of its screen or its list."""
    screen = BY_NAME[place.screen]
    word = screen.under if screen.name in _PAGE_IN.values() else screen.name
    exact = f"/{word}/{quote(str(place.subject), safe='')}"
    if place.subject is not None and place_at(exact) == Place(place.screen, place.subject):
        return exact
    return f"/{screen.name if place_at(screen.name) else screen.under}"
