"""The interface that dialogs require of the application, and the function that shows a change's dialog."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any, Final, Protocol

from textual.screen import Screen

from ktui.adapters.changes.batch import ChangeBatch
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.common.errors import AdapterError
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.batch_dialog import BatchDialog
from ktui.tui.dialogs.change_dialog import ChangeDialog

PREFETCH_TIMEOUT_S: Final = 3.0
"""The time to wait for optional data before a form opens."""


class DialogHost(Protocol):
    """The interface that dialogs require of the application."""

    @property
    def state(self) -> ConsoleState: ...
    @property
    def inputs(self) -> int:
        """Return a counter of user inputs, which reveals whether the user has acted in the meantime."""

    async def push_screen_wait(self, screen: Screen[Any]) -> Any: ...
    def show_notification(self, message: str) -> None:
        """Show a transient notification."""

    def progress_notification(self, message: str) -> AbstractContextManager[None]:
        """Show a notification for the duration of the `with` block."""

    def show_feedback(self, message: str) -> None:
        """Show brief feedback for a command, replacing the previous feedback."""

    def refuse(self, message: str, *, was_made: bool = False) -> None:
        """Show an error notification. Set `was_made` if the change was applied but needs attention."""

    def release_keys(self) -> None:
        """Stop buffering keys, because no more dialogs follow."""

    def show_header(self) -> None:
        """Update the header and the tab bar."""

    def show_keys(self) -> None:
        """Update the key bar."""

    def post_message(self, message: Any) -> bool: ...


type DialogFactory = Callable[..., ChangeDialog]
"""A callable with the parameters of `ChangeDialog`."""


async def show_change(
    app: DialogHost,
    change: Change,
    title: str,
    action: str,
    if_refused: str = "",
    make_dialog: DialogFactory = ChangeDialog,
) -> bool:
    """Validate a change, show its confirmation dialog, and return whether the user confirmed it.

    Run this in a worker.
    """
    try:
        if isinstance(change, ChangeBatch):
            change.check()
            make_dialog = BatchDialog
        else:
            operation_for(change).check(change)
    except AdapterError as error:
        app.refuse(str(error))
        return False
    dialog = make_dialog(app.state, change, title, action=action, if_refused=if_refused)
    return bool(await app.push_screen_wait(dialog))
