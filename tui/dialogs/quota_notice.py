"""Lets a dialog show that its change is waiting for the controller mutation quota, and cancel that wait."""

from collections.abc import Callable
from typing import Any

lazy from textual.app import App
lazy from textual.screen import Screen

from ktui.adapters.changes.plan import ChangeProgress
from ktui.tui.text.sanitise import safe


class QuotaNotice:
    """A dialog's view of the wait. The feed's thread reports to it, and the UI thread cancels."""

    def __init__(self, dialog: Screen[Any]) -> None:
        self._dialog = dialog
        self._app: App[Any] | None = None
        self._cancel_wait: Callable[[], object] | None = None

    @property
    def is_waiting(self) -> bool:
        return self._cancel_wait is not None

    def start(self) -> None:
        """Prepare for a change, which can outlive the dialog."""
        self._app = self._dialog.app
        self._cancel_wait = None

    def update(self, progress: ChangeProgress) -> str:
        """Return the text for the dialog. If the dialog has closed, a notification shows the wait instead."""
        self._cancel_wait = progress.cancel_wait
        if not self.is_waiting:
            return progress.message
        if self._app is not None and self._dialog not in self._app.screen_stack:
            self._app.notify(safe(progress.message), severity="warning", markup=False)
        return f"{progress.message} Press esc to cancel."

    def cancel(self) -> bool:
        """Cancel the wait, and return whether there was one."""
        cancel_wait = self._cancel_wait
        self._cancel_wait = None
        if cancel_wait is not None:
            cancel_wait()
        return cancel_wait is not None
