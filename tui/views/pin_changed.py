"""The message that makes the application redraw the pinned tail."""

from textual.message import Message


class PinChanged(Message):
    """A message that the Records screen has left or rejoined the pinned tail, whose pane must appear or go."""
