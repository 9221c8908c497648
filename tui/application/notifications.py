"""Console notifications. Confirmations expire on their own, while errors stay until they have been read."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from textual.app import App
from textual.notifications import Notification

from ktui.adapters.common.running_work import take_interruptions
from ktui.tui.text.sanitise import safe

TRANSIENT_TIMEOUT_S: Final = 5.0
PERSISTENT_TIMEOUT_S: Final = 3600.0
_INTERRUPTION_TIMEOUT_S: Final = 60.0
MIN_DISPLAY_S: Final = 1.5
"""The minimum time that a notification stays visible, whichever key is pressed."""
REFUSED: Final = "✕ Not done"
UNFINISHED: Final = "▲ Needs attention"
"""The title for a change that was applied but did not have the intended result."""


class NotifyingApp(App[Any]):
    """A Textual application that shows notifications without duplicating one that is still visible."""

    _last_hint = ""

    def show_notification(self, message: str) -> None:
        """Show a transient notification, unless the same text is already visible."""
        text = safe(message)
        if not self._is_notification_visible(text):
            self.notify(text, timeout=TRANSIENT_TIMEOUT_S, markup=False)

    @contextmanager
    def progress_notification(self, message: str) -> Iterator[None]:
        """Show a notification for the duration of the `with` block."""
        text = safe(message)
        self.notify(
            text,
            timeout=PERSISTENT_TIMEOUT_S if hasattr(self, "_unnotify") else TRANSIENT_TIMEOUT_S,
            markup=False,
        )
        try:
            yield
        finally:
            # Queue this after the message that shows the notification.
            self.call_later(self._dismiss_notification, text)

    def _dismiss_notification(self, text: str) -> None:
        """Dismiss the visible notifications that have this text."""
        for notification in self._visible_notifications():
            if notification.message == text:
                self._dismiss(notification)

    def _dismiss(self, notification: Notification) -> None:
        """Dismiss a notification. Textual would leave the container of its toast mounted forever."""
        self._unnotify(notification)
        for screen in self.screen_stack:
            for holder in screen.query("ToastHolder"):
                if (holder.id or "").endswith(notification.identity):
                    holder.remove()

    def show_feedback(self, message: str) -> None:
        """Show brief feedback for a key press, replacing the previous feedback."""
        text = safe(message)
        if self._last_hint != text:
            self._dismiss_notification(self._last_hint)
        self._last_hint = text
        self.show_notification(message)

    def refuse(self, message: str, *, was_made: bool = False) -> None:
        """Show a persistent error notification that explains why an action was not carried out.

        Set `was_made` if the change was applied but needs attention.
        """
        text = safe(message)
        if not self._is_notification_visible(text):
            self.dismiss_refusals(younger_too=True)
            timeout_s = PERSISTENT_TIMEOUT_S if hasattr(self, "_unnotify") else 2 * TRANSIENT_TIMEOUT_S
            title = UNFINISHED if was_made else REFUSED
            self.notify(text, title=title, severity="error", timeout=timeout_s, markup=False)

    def dismiss_refusals(self, *, younger_too: bool = False) -> None:
        """Dismiss the refusals and non-error notifications that have been visible long enough to be read.

        With `younger_too`, dismiss recent refusals as well.
        """
        for notification in self._visible_notifications():
            is_read = notification.timeout - notification.time_left >= MIN_DISPLAY_S
            is_refusal = notification.title in (REFUSED, UNFINISHED)
            # A change can fail while the user is busy elsewhere, so the next key press does not prove that the
            # error was seen.
            if (is_read or younger_too) if is_refusal else (is_read and notification.severity != "error"):
                self._dismiss(notification)

    def _is_notification_visible(self, text: str) -> bool:
        """Return whether a notification with this text is visible."""
        return any(notification.message == text for notification in self._visible_notifications())

    def _visible_notifications(self) -> list[Notification]:
        """Return the visible notifications.

        The list is empty if this Textual version stores them elsewhere or cannot dismiss them. They then only
        expire on their own.
        """
        return [*getattr(self, "_notifications", ())] if hasattr(self, "_unnotify") else []


def show_interruptions(app: App[Any]) -> None:
    """Show a warning for each change, backup or export that was cut short. The app need not be running yet."""
    for title, _, message in take_interruptions():
        app.notify(
            safe(message),
            title=safe(title),
            severity="warning",
            timeout=_INTERRUPTION_TIMEOUT_S,
            markup=False,
        )
