"""The Textual messages that views and background tasks post to the application."""

from textual.message import Message

from ktui.tui.actions.page_stack import Location


class Navigate(Message):
    """A request to open another location. The current location stays in the navigation history."""

    def __init__(self, place: Location) -> None:
        super().__init__()
        self.place = place


class SwitchList(Message):
    """A request to open another list of the same objects, with the same filter."""

    def __init__(self, place: Location, *, is_tab: bool) -> None:
        super().__init__()
        self.place = place
        self.is_tab = is_tab
        """Whether the list replaces the current one in the navigation history."""


class OffersChanged(Message):
    """A notification that the commands available in a view have changed."""


class ShowNotification(Message):
    """A request to show a notification to the user. It is transient unless it `needs_attention`."""

    def __init__(self, message: str, *, needs_attention: bool = False) -> None:
        super().__init__()
        self.needs_attention = needs_attention
        self.message = message


class VisibleRowsChanged(Message):
    """A notification that the set of visible rows has changed."""


class StateArrived(Message):
    """A notification from the feed's thread that a new snapshot or new consumer group data is available."""


class TaskFailed(Message):
    """A notification that a background task raised an unexpected error."""

    def __init__(self, error: BaseException) -> None:
        super().__init__()
        self.error = error


class TopicGone(Message):
    """A notification that a topic was deleted, so the user can no longer navigate back to it."""

    def __init__(self, name: str) -> None:
        super().__init__()
        self.name = name


class SubjectChanged(Message):
    """A notification that another object is selected."""
