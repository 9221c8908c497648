"""Where one can be in the console, and the way back."""

from __future__ import annotations

from ktui.frozen import frozen
from ktui.tui.screen_names import ScreenName

__all__ = ("PageStack", "Place", "ScreenName")


@frozen
class Place:
    """A screen, and the topic's name or the broker's id where it shows one of them."""

    screen: str
    subject: str | int | None = None
    aspect: str | None = None
    """Which part of it: a tab of a topic, an order of a list, the filter of a tail, the id of a schema."""
    start: str = ""
    """Where a tail begins, as `:from` takes it: its first record is shown then, and not the newest."""


class PageStack:
    """The places one came through; screens that are reached by their number begin a new one."""

    def __init__(self, first: Place) -> None:
        self._places = [first]

    @property
    def here(self) -> Place:
        return self._places[-1]

    @property
    def places(self) -> tuple[Place, ...]:
        """The way here, the newest last."""
        return tuple(self._places)

    @property
    def has_way_back(self) -> bool:
        return len(self._places) > 1

    def start(self, place: Place) -> None:
        self._places = [place]

    def go(self, place: Place) -> None:
        if place != self.here:
            self._places.append(place)

    def back(self) -> Place:
        if self.has_way_back:
            self._places.pop()
        return self.here

    def forget(self, place: Place) -> None:
        """Leave out a place that is no more, wherever it stands but at the beginning."""
        self._places[1:] = [
            known
            for known in self._places[1:]
            if (known.screen, known.subject) != (place.screen, place.subject)
        ]
