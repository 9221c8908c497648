"""Opening change dialogs one at a time, and buffering the keys typed before a dialog appears."""

from collections.abc import Coroutine
from typing import Any, cast

from textual import events
from textual.worker import Worker

from ktui.tui.actions.command import Command
from ktui.tui.actions.selection import Selection
from ktui.tui.application.notifications import NotifyingApp
from ktui.widgets.output.ordered_keys import OrderedKeysApp
lazy from ktui.tui.dialogs.host import DialogHost
lazy from ktui.tui.dialogs.opening import open_change
lazy from ktui.tui.dialogs.unlock import toggle_lock


class DialogMixin(OrderedKeysApp[Any], NotifyingApp):
    """An application mixin that opens dialogs in a worker and buffers keystrokes until the dialog appears."""

    _opening: Worker[None] | None = None

    @property
    def has_dialog(self) -> bool:
        """Return whether a dialog covers the page, which then receives no keys."""
        return len(self.screen_stack) > 1

    def open_change(self, command: Command, chosen: Selection) -> None:
        """Start a worker that opens the dialog for a change to the selection."""
        self.start_dialog_worker(open_change(cast("DialogHost", self), command, chosen), command.name)

    def toggle_lock(self) -> None:
        """Start a worker that locks changes or opens the dialog to unlock them."""
        self.start_dialog_worker(toggle_lock(cast("DialogHost", self)), "lock")

    def start_dialog_worker(self, work: Coroutine[Any, Any, None], group: str) -> None:
        """Run a coroutine that opens dialogs in a worker, and track it so that keys are buffered."""
        self._opening = self.run_worker(work, group=group, exit_on_error=False)

    def release_keys(self) -> None:
        """Stop buffering keys and send them to the page again. The dialog worker calls this when no more
        dialogs follow.
        """
        self._opening = None

    def holds_keys(self) -> bool:
        """Return whether to buffer keys because a dialog is about to open, including one that follows a form."""
        if self._opening is not None and self._opening.is_finished:
            self._opening = None
        return self._opening is not None and not self.has_dialog

    async def on_event(self, event: events.Event) -> None:
        """Let escape cancel a dialog that is slow to open, and discard the keys buffered for it."""
        is_escape = isinstance(event, events.Key) and event.key == "escape" and not event.is_forwarded
        if is_escape and self._opening is not None and self.holds_keys() and self.discard_queued_text():
            self._opening.cancel()
            self._opening = None
            self.show_feedback("Cancelled.")
            return
        await super().on_event(event)
