"""The dialog that shows the progress of long work that changes nothing, and lets the user cancel it."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from ktui.adapters.common.errors import AdapterError
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.text.formats import percent
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.confirm import ConfirmName, Notice
from ktui.widgets.text.cells import line

_REDRAW_INTERVAL_S: Final = 0.2


class _ProgressDialog(Notice):
    """A notice that shows a percentage, and closes when `is_done` returns True."""

    def __init__(self, title: str, text: str, is_done: Callable[[], bool], loss: str) -> None:
        self._status = self._drawn_status = "Starting…"
        super().__init__(title, safe(text), (line(self._status),))
        self._is_done = is_done
        self._loss = loss
        self._is_cancelled = False

    def on_mount(self) -> None:
        self._close.set_label("Cancel")
        self.set_interval(_REDRAW_INTERVAL_S, self._poll)

    def report(self, done: int, total: int) -> None:
        """Store the progress. Any thread may call this."""
        self._status = f"{percent(done, total)} done"

    def action_leave(self) -> None:
        """Close the dialog, which cancels the work. Ask first if that would lose something."""
        if self._is_done() or not self._loss:
            super().action_leave()
            return
        dialog = ConfirmName(
            self._title,
            (line(safe(self._loss)), line("To let it finish, press esc.")),
            expected="yes",
            action="Stop",
            prompt="Type yes to stop:",
            wanted="yes",
            back_label="Continue",
        )
        self.app.push_screen(dialog, self._store_answer)

    def _store_answer(self, is_confirmed: bool | None) -> None:
        self._is_cancelled = bool(is_confirmed)

    def _poll(self) -> None:
        if (self._is_done() or self._is_cancelled) and self.is_active:
            super().action_leave()
        elif self._status != self._drawn_status:
            self._drawn_status = self._status
            self.set_details((line(self._drawn_status),))


async def run_with_progress[T](
    app: DialogHost,
    title: str,
    text: str,
    start: Callable[[Callable[[int, int], None]], Awaitable[T]],
    *,
    loss: str = "",
) -> T:
    """Await `start(report)` behind a progress dialog. Raises AdapterError if the user cancels the work.

    `loss` says what cancelling would discard. If it is given, the user must confirm the cancellation.
    """
    work: asyncio.Future[T]
    dialog = _ProgressDialog(title, text, lambda: work.done(), loss)
    work = asyncio.ensure_future(start(dialog.report))
    try:
        await app.push_screen_wait(dialog)
        if not work.done():
            raise AdapterError("Cancelled.")
        return work.result()
    finally:
        work.cancel()
