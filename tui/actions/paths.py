"""Conversion between console locations and URL paths, such as `/groups`, `/groups/reports` and `/why/reports`."""

from __future__ import annotations

from dataclasses import replace
from typing import Final
from urllib.parse import parse_qs, quote, unquote

from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_types import KINDS
from ktui.tui.actions.screens import BY_NAME, BY_WORD, SCREENS

VARIABLE: Final = "KTUI_PAGE_PATH"
"""The environment variable through which `ktui serve` passes the initial URL path to a visitor's console."""
_DETAIL_SCREENS: Final = {BY_NAME[kind.page].under: kind.page for kind in KINDS if kind.page}
"""The detail screen for each list screen, by the name of the list."""


def parse_location(path: str) -> Location | None:
    """Return the location for a URL path, or None if the screen is unknown or its argument is missing or invalid."""
    path, _, query = path.partition("?")
    word, _, name = path.strip("/").partition("/")
    screen = BY_WORD.get(_DETAIL_SCREENS.get(word, word) if name else word or SCREENS[0].name)
    if screen is None or not screen.help:
        return None
    if not name:
        return None if screen.argument.is_required else Location(screen.name)
    try:
        place = None if screen.takes_no_subject else screen.location_for(unquote(name))
    except ValueError:
        return None
    # A screen that starts a new read from its location has a filter as its aspect.
    if place is not None and screen.begins_anew and (filters := parse_qs(query).get("filter")):
        return replace(place, aspect=" ".join(filters))
    return place


def location_path(place: Location) -> str:
    """Return the URL path of a location, followed by the filter if it is a tail.

    If no path leads to exactly this location, return the path of its screen or of the parent list.
    """
    screen = BY_NAME[place.screen]
    word = screen.under if screen.name in _DETAIL_SCREENS.values() else screen.name
    exact = f"/{word}/{quote(str(place.subject), safe='')}"
    if place.subject is not None and parse_location(exact) == Location(place.screen, place.subject):
        if screen.begins_anew and place.aspect:
            return f"{exact}?filter={quote(place.aspect, safe='=', errors='replace')}"
        return exact
    return f"/{screen.name if parse_location(screen.name) else screen.under}"
