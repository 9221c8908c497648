"""The tabs of a broker's page and of a group's page, and the locations that stand for them."""

from typing import Final, NamedTuple

from ktui.tui.actions.page_stack import Location
from ktui.tui.screen_names import ScreenName


class PageTab(NamedTuple):
    """A tab, with the screen and the aspect of its location."""

    label: str
    screen: str
    aspect: str | None = None
    command: str = ""
    """The command that switches to the tab, whichever row is selected."""
    in_replay: bool = True


class Page(NamedTuple):
    """The page of one broker or group."""

    subject: str | int
    tabs: tuple[PageTab, ...]

    def tab_at(self, place: Location) -> PageTab:
        """Return the tab that shows a location of this page. Narrowed partition lists belong to the first."""
        found = (tab for tab in self.tabs if (tab.screen, tab.aspect) == (place.screen, place.aspect))
        return next(found, self.tabs[0])


_BROKER_TABS: Final = (
    PageTab("partitions", ScreenName.BROKER),
    PageTab("configs", ScreenName.BROKER_SETTINGS, command="describe", in_replay=False),
    PageTab("log levels", ScreenName.LOG_LEVELS, command="log-levels", in_replay=False),
)
_GROUP_TABS: Final = (
    PageTab("partitions", ScreenName.GROUP),
    PageTab("members", ScreenName.GROUP, "members"),
    PageTab("configs", ScreenName.GROUP, "configs", command="describe"),
    PageTab("lag causes", ScreenName.WHY, command="diagnose", in_replay=False),
    PageTab("history", ScreenName.GROUP_HISTORY, command="history", in_replay=False),
)
_TABS_BY_SCREEN: Final = {tab.screen: tabs for tabs in (_BROKER_TABS, _GROUP_TABS) for tab in tabs}


def tab_commands(screen: str) -> list[str]:
    """Return the commands that switch between the tabs of the page that a screen belongs to."""
    return [tab.command for tab in _TABS_BY_SCREEN.get(screen, ()) if tab.command]


def page_at(place: Location | None) -> Page | None:
    """Return the page that a location is a tab of, if any."""
    if place is None or place.subject is None:
        return None
    if place.screen == "placement":  # The cell of a rack lists several brokers, and has no page.
        return Page(int(place.subject), _BROKER_TABS) if str(place.subject).isdigit() else None
    tabs = _TABS_BY_SCREEN.get(place.screen)
    return None if tabs is None else Page(place.subject, tabs)
