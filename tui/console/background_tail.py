"""What every screen may know about the tail of the Records screen."""

from typing import Protocol

lazy from ktui.widgets.text.cells import Line


class BackgroundTail(Protocol):
    """The tails that continue while another screen is shown: that of the Records screen, and the pinned one."""

    @property
    def is_pinned(self) -> bool: ...
    @property
    def has_pane(self) -> bool:
        """Return whether there is a pinned tail that does not already fill the screen."""

    def background_topics(self) -> tuple[str, ...]:
        """Return the topic of each running tail, except the one that fills the screen."""

    def divide_rate_limit(self) -> None:
        """Give each tail that is still reading an equal part of the rate limit."""

    def commands(self) -> frozenset[str]:
        """Return the names of the commands that act on the tail from any screen."""

    def run_command(self, name: str) -> str:
        """Run one of those commands, and return a confirmation."""

    def pane(self, width: int, rows: int) -> tuple[Line, ...]:
        """Return the pin's title and up to `rows` more lines."""
