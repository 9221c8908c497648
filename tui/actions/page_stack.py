"""Locations in the console, and the navigation history."""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING

from ktui.frozen import frozen
from ktui.tui.screen_names import ScreenName

if TYPE_CHECKING:
    from ktui.adapters.records.tail_spec import TailSpec

__all__ = ("Location", "PageStack", "ScreenName")


@frozen
class Location:
    """A location in the console: a screen and, optionally, its subject, such as a topic name or broker ID."""

    screen: str
    subject: str | int | None = None
    aspect: str | None = None
    """The part of the screen to show: a topic's tab, a list's sort order, a tail's filter or a schema ID."""
    start: str = ""
    """The start position of a tail, in `:from` syntax. If set, the tail shows its first record instead of the newest.
    """
    partition: int | None = field(default=None, compare=False)
    """The partition to select when a topic opens."""
    list_filter: str = field(default="", compare=False, kw_only=True)
    """The filter that a link applies to the screen's list."""
    tail: TailSpec | None = None
    """The records to count, or those of one row of a count."""
    origin: Location | None = field(default=None, compare=False, repr=False)
    """The location where the user began to cycle through a page's tabs, so that its tab stays narrowed."""


class PageStack:
    """The navigation history of the console. Opening a numbered screen starts a new history."""

    def __init__(self, first: Location) -> None:
        self._locations = [first]
        self._previous: list[Location] = []
        """The history as it was on the screen shown before the current one."""

    @property
    def here(self) -> Location:
        """Return the current location."""
        return self._locations[-1]

    @property
    def places(self) -> tuple[Location, ...]:
        """Return the visited locations, oldest first."""
        return tuple(self._locations)

    @property
    def can_go_back(self) -> bool:
        """Return whether there is a previous location."""
        return len(self._locations) > 1

    def start(self, place: Location) -> None:
        """Clear the history and make `place` the only location."""
        self._move_to([place])

    def go(self, place: Location) -> None:
        """Push a location, unless it is already the current one."""
        if place != self.here:
            self._move_to([*self._locations, place])

    def return_to(self, place: Location) -> None:
        """Go back to the visit of a page with a new location for it. Without one, start a new history there."""
        pages = [(each.screen, each.subject) for each in self._locations]
        page = place.screen, place.subject
        self._move_to([*self._locations[: pages.index(page) if page in pages else 0], place])

    def switch_tab(self, place: Location) -> None:
        """Replace the current location with another tab of the same page."""
        self._locations = [*self._locations[:-1], place]

    def back(self) -> Location:
        """Pop the current location, unless it is the only one, and return the new current location."""
        if self.can_go_back:
            self._move_to(self._locations[:-1])
        return self.here

    def swap(self) -> bool:
        """Return to the previous screen with its history, and return whether there is one."""
        if self._previous:
            self._locations, self._previous = self._previous, self._locations
        return bool(self._previous)

    def _move_to(self, locations: list[Location]) -> None:
        if locations[-1] != self.here:
            self._previous = self._locations
        self._locations = locations

    def forget(self, place: Location) -> None:
        """Remove a location that no longer exists from the history. The first entry is always kept."""
        for history in (self._locations, self._previous):
            history[1:] = [
                visited
                for visited in history[1:]
                if (visited.screen, visited.subject) != (place.screen, place.subject)
            ]
