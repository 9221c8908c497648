"""The dialogs of changes: one at a time; what is typed before one is there waits for it."""

from __future__ import annotations

from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any, cast

from textual import events
from textual.worker import Worker

from ktui.tui.actions.command_kinds import Command
from ktui.tui.actions.selected import Selection
from ktui.tui.application.sentences import SpeakingApp
from ktui.widgets.output.keys_in_order import KeysInOrder

if TYPE_CHECKING:
    from ktui.tui.dialogs.host import DialogHost


class OpensDialogs(KeysInOrder[Any], SpeakingApp):
    _opening: Worker[None] | None = None

    @property
    def has_dialog(self) -> bool:
        """Whether a dialog covers the page, which then gets no keys."""
        return len(self.screen_stack) > 1

    def open_change(self, command: Command, chosen: Selection) -> None:
        from ktui.tui.dialogs.opening import open_change

        self._open(open_change(cast("DialogHost", self), command, chosen), command.name)

    def turn_lock(self) -> None:
        from ktui.tui.dialogs.unlock import turn_lock

        self._open(turn_lock(cast("DialogHost", self)), "lock")

    def _open(self, work: Coroutine[Any, Any, None], group: str) -> None:
        self._opening = self.run_worker(work, group=group, exit_on_error=False)

    def opens_no_more(self) -> None:
        """The work that opens dialogs calls this when no more follow, so that keys go to the page again."""
        self._opening = None

    def holds_keys(self) -> bool:
        """What is typed while a dialog is about to open is meant for the dialog, also where a form came before it."""
        if self._opening is not None and self._opening.is_finished:
            self._opening = None
        return self._opening is not None and not self.has_dialog

    async def on_event(self, event: events.Event) -> None:
        """Escape does not wait for a dialog that needs long: it gives it up, with what was typed for it."""
        is_escape = isinstance(event, events.Key) and event.key == "escape" and not event.is_forwarded
        if is_escape and self._opening is not None and self.holds_keys() and self.forget_text():
            self._opening.cancel()
            self._opening = None
            self.remark("Cancelled.")
            return
        await super().on_event(event)
