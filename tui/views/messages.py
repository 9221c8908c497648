"""What views tell the application."""

from __future__ import annotations

from textual.message import Message

from ktui.tui.actions.page_stack import Place


class Go(Message):
    """Show another place; the way back leads here."""

    def __init__(self, place: Place) -> None:
        super().__init__()
        self.place = place


class OffersChanged(Message):
    """The commands that work in this view have changed."""


class Say(Message):
    """A sentence for a moment."""

    def __init__(self, sentence: str) -> None:
        super().__init__()
        self.sentence = sentence


class OthersInSight(Message):
    """The rows in sight have changed."""


class NewsArrived(Message):
    """Posted on the feed's thread: there is a snapshot to take, or more is known of groups."""


class TaskFailed(Message):
    """A background task ended with an error that nobody expected."""

    def __init__(self, error: BaseException) -> None:
        super().__init__()
        self.error = error


class TopicGone(Message):
    """A topic was deleted: there is nothing to go back to."""

    def __init__(self, name: str) -> None:
        super().__init__()
        self.name = name
