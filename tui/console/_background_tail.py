"""What every screen may know about the tail of the Records screen."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from ktui.widgets.lines.segments import StatusSegment
    from ktui.widgets.text.cells import Line


class BackgroundTail(Protocol):
    """A tail that goes on while another screen is shown."""

    is_pinned: bool
    stop: Callable[[], None]

    @property
    def topic(self) -> str: ...
    @property
    def is_running(self) -> bool: ...
    def title(self) -> tuple[StatusSegment, ...]: ...
    def lines(self, width: int, rows: int) -> tuple[Line, ...]: ...
