"""The container that creates views on demand and shows one at a time."""

from collections.abc import Iterator, Sequence

from textual.containers import Vertical

from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import BY_NAME
from ktui.tui.console.state import ConsoleState
lazy from ktui.tui.views.view import View


def load_view_class(screen: str, *, is_choice: bool = False) -> type[View]:
    """Import and return the view class of a screen, or of its subject picker if `is_choice` is set."""
    definition = BY_NAME[screen]
    load = definition.choice if is_choice and definition.choice else definition.view
    view: type[View] = load()
    return view


class Pages(Vertical):
    """A container that creates each view on first use, caches it and shows one view at a time."""

    def __init__(self, state: ConsoleState, first: Location) -> None:
        self._state = state
        self._first = first
        self._views: dict[tuple[str, bool], View] = {}
        self.view = self._create_view(first)
        super().__init__(self.view)

    def on_mount(self) -> None:
        self.view.show_location(self._first)

    def _create_view(self, location: Location) -> View:
        """Create and cache the view for a location."""
        is_choice = _needs_picker(location)
        view = load_view_class(location.screen, is_choice=is_choice)(self._state)
        self._views[location.screen, is_choice] = view
        return view

    def forget_record_views(self) -> list[View]:
        """Drop the views that may show records from the cache, and return them."""
        return [self._views.pop(key) for key in list(self._views) if key[0] != "overview"]

    def pinned_topics(self) -> Iterator[str]:
        """Yield the topics that are marked in any view."""
        for view in self._views.values():
            yield from view.pinned_topics()

    async def show(self, place: Location, places: Sequence[Location] = ()) -> None:
        """Switch to the view for `place`, mounting it if necessary. `places` is the navigation history."""
        view = self._views.get((place.screen, _needs_picker(place)))
        if view is None:
            view = self._create_view(place)
            view.display = False
            await self.mount(view)
        previous = self.view
        self.view = view
        with self.app.batch_update():
            if previous is not view:
                previous.hide()
            view.places = places
            view.show_location(place)


def _needs_picker(location: Location) -> bool:
    """Return whether a location has no subject and its screen has a picker for choosing one."""
    return location.subject is None and bool(BY_NAME[location.screen].choice)
