"""Conversion between console locations and URL paths, such as `/groups`, `/groups/reports` and `/why/reports`."""

import time
from dataclasses import replace
from datetime import UTC, timedelta, timezone, tzinfo
from typing import Final
from urllib.parse import parse_qs, quote, unquote, urlencode
lazy from zoneinfo import ZoneInfo

from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_types import KINDS
from ktui.tui.actions.screens import BY_NAME, BY_WORD, SCREENS
lazy from ktui.adapters.records.tail_start import parse_start

VARIABLE: Final = "KTUI_PAGE_PATH"
"""The environment variable through which `ktui serve` passes the initial URL path to a visitor's console."""
_DETAIL_SCREENS: Final = {BY_NAME[kind.page].under: kind.page for kind in KINDS if kind.page}
"""The detail screen for each list screen, by the name of the list."""


def parse_location(path: str) -> Location | None:
    """Return the location for a URL path, or None if the screen is unknown or its argument is missing or invalid."""
    path, _, query = path.partition("?")
    if (place := _parse_path(path)) is None:
        return None
    values = {name: " ".join(given) for name, given in parse_qs(query).items()}
    if not BY_NAME[place.screen].starts_fresh:
        tab = values.get("tab") if place.screen in _DETAIL_SCREENS.values() else None
        return replace(place, aspect=tab or place.aspect, list_filter=values.get("filter", ""))
    # A screen that starts a new read from its location has a filter as its aspect.
    if place.subject is None:
        return place
    start = values.get("start", "")
    return None if start and start_error(start) else replace(place, aspect=values.get("filter"), start=start)


def start_error(text: str) -> str | None:
    """Return why a link's `start` is invalid, or None if it is valid."""
    try:
        parse_start(text, round(time.time() * 1000), UTC)
    except ValueError as error:
        return str(error)
    return None


def _parse_path(path: str) -> Location | None:
    word, _, name = path.strip("/").partition("/")
    screen = BY_WORD.get(_DETAIL_SCREENS.get(word, word) if name else word or SCREENS[0].name)
    if screen is None or not screen.help:
        return None
    if not name:
        return None if screen.argument.is_required else Location(screen.name)
    try:
        return None if screen.takes_no_subject else screen.location_for(unquote(name))
    except ValueError:
        return None


def location_path(place: Location) -> str:
    """Return the URL path of a location, followed by its filter, its tab and a tail's start.

    If no path leads to exactly this location, return the path of its screen or of the parent list.
    """
    screen = BY_NAME[place.screen]
    word = screen.under if screen.name in _DETAIL_SCREENS.values() else screen.name
    exact = f"/{word}/{quote(str(place.subject), safe='')}"
    if place.subject is not None and parse_location(exact) == Location(place.screen, place.subject):
        return exact + _query(place)
    if place.subject is None and parse_location(screen.name):
        return f"/{screen.name}{_query(place)}"
    return f"/{screen.name if parse_location(screen.name) else screen.under}"


def _query(place: Location) -> str:
    if BY_NAME[place.screen].starts_fresh:
        values = {"filter": place.aspect, "start": place.start}
    else:
        tab = place.aspect if place.screen in _DETAIL_SCREENS.values() else None
        values = {"tab": tab, "filter": place.list_filter}
    given = {name: value for name, value in values.items() if value}
    return f"?{urlencode(given, safe='=', errors='replace', quote_via=quote)}" if given else ""


def visitor_zone(path: str) -> tzinfo | None:
    """Return the time zone that the page added to its path, or only its offset if this host lacks the zone."""
    values = parse_qs(path.partition("?")[2])
    try:
        return ZoneInfo(values["zone"][0])
    except KeyError, ValueError, OSError:
        pass
    try:
        return timezone(timedelta(minutes=int(values["offset"][0])))
    except KeyError, ValueError, OverflowError:
        return None
