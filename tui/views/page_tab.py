"""The tab line and the tab keys of the views that make up a broker's or a group's page."""

from functools import cached_property

from textual.app import ComposeResult

from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_types import SAMPLE_COMMANDS
from ktui.tui.resources.page_tabs import PageTab, page_at
from ktui.tui.views.messages import Navigate
from ktui.tui.views.tab_names import tab_names
from ktui.tui.views.tabbed_view import TAB_STEPS
from ktui.tui.views.view import View
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.lines.segments import StatusSegment


class PageTabView(View):
    """A mixin for a view that is a tab of a page. A view with a costly read cancels it in `hide`."""

    @cached_property
    def _page_line(self) -> StatusLine:
        return StatusLine(classes="tabs")

    def compose(self) -> ComposeResult:
        """Put the tab line directly below the title, so that it is in the same place on every tab."""
        title, *others = super().compose()
        yield from (title, self._page_line, *others)

    def _available_tabs(self, place: Location) -> list[PageTab]:
        if (page := page_at(place)) is None:
            return []
        is_live = self.state.player is None
        samples = SAMPLE_COMMANDS if self.state.settings.is_demo else ()
        return [
            tab
            for tab in page.tabs
            if is_live or tab.in_replay or tab.command in samples or tab == page.tab_at(place)
        ]

    def show_location(self, place: Location) -> None:
        labels = [tab.label for tab in self._available_tabs(place)]
        self._page_line.display = len(labels) > 1
        if (page := page_at(place)) is not None:
            self._page_line.show([StatusSegment(tab_names(labels, page.tab_at(place).label))])
        super().show_location(place)

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands().union(TAB_STEPS if self._page_line.display else ())

    def run_command(self, name: str) -> None:
        here = self._location
        page = page_at(self._location)
        if name not in TAB_STEPS or here is None or page is None:
            super().run_command(name)
            return
        tabs = self._available_tabs(here)
        tab = tabs[(tabs.index(page.tab_at(here)) + TAB_STEPS[name]) % len(tabs)]
        origin = here.origin or here
        place = Location(tab.screen, page.subject, tab.aspect, origin=origin)
        self.post_message(Navigate(origin if tab == page.tab_at(origin) else place))

    def show_in_place(self, place: Location) -> bool:
        """Leave every switch to the navigation history, so that going back finds the tab that the user left."""
        return False
