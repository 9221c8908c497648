"""What dialogs need of the application, and how a change is shown in one."""

from __future__ import annotations

from contextlib import AbstractContextManager
from typing import Any, Final, Protocol

from textual.screen import Screen

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.registry import operation_of
from ktui.adapters.common.errors import AdapterError
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_dialog import ChangeDialog

PATIENCE_S: Final = 3.0
"""For what a form would like to know before it opens."""


class DialogHost(Protocol):
    """What is needed of the application."""

    @property
    def state(self) -> ConsoleState: ...
    @property
    def inputs(self) -> int: ...

    async def push_screen_wait(self, screen: Screen[Any]) -> Any: ...
    def say(self, sentence: str) -> None: ...
    def saying(self, sentence: str) -> AbstractContextManager[None]: ...
    def remark(self, sentence: str) -> None: ...
    def refuse(self, sentence: str, *, was_made: bool = False) -> None: ...
    def opens_no_more(self) -> None: ...
    def show_header(self) -> None: ...
    def show_keys(self) -> None: ...
    def post_message(self, message: Any) -> bool: ...


async def show_change(app: DialogHost, change: Change, title: str, action: str, if_refused: str = "") -> bool:
    """The dialog of a change, unless it cannot be thought of at all; False: it was refused. Runs in a worker."""
    try:
        operation_of(change).check(change)
    except AdapterError as error:
        app.refuse(str(error))
        return False
    dialog = ChangeDialog(app.state, change, title, action=action, if_refused=if_refused)
    await app.push_screen_wait(dialog)
    return not dialog.is_refused
