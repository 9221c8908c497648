"""What every screen may know about the tail of the Records screen."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from ktui.widgets.lines.segments import StatusSegment
    from ktui.widgets.text.cells import Line


class BackgroundTail(Protocol):
    """A tail that goes on while another screen is shown."""

    is_pinned: bool

    @property
    def topic(self) -> str: ...
    @property
    def is_running(self) -> bool: ...
    @property
    def is_shown(self) -> bool:
        """Return whether the tail's own screen is displayed."""

    def commands(self) -> frozenset[str]:
        """Return the names of the commands that act on the tail from any screen."""

    def run_command(self, name: str) -> str:
        """Run one of those commands, and return a confirmation."""

    def title(self) -> tuple[StatusSegment, ...]: ...
    def lines(self, width: int, rows: int) -> tuple[Line, ...]: ...
