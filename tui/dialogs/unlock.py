"""The dialog that temporarily unlocks changes. It sends nothing to the cluster."""

from typing import Final

from ktui.adapters.changes.lock import WriteLock
from ktui.tui.dialogs.host import DialogHost
from ktui.tui.text.formats import duration_ms
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.confirm import ConfirmName
from ktui.widgets.text.cells import TextRun, Tone, line

UNLOCKED_S: Final = 15 * 60


class UnlockDialog(ConfirmName):
    """A dialog that unlocks changes for 15 minutes once the user types the cluster name."""

    def __init__(self, lock: WriteLock, cluster: str, environment: str | None, *, key: str = "L") -> None:
        suffix = f" ({safe(environment)})" if environment else ""
        body = (
            line("Changes to  ", TextRun(f"{safe(cluster)}{suffix}", Tone.BAD), "  are locked."),
            line(
                f"Changes stay unlocked for {duration_ms(UNLOCKED_S * 1000)}. Press {key} to lock them earlier."
            ),
            line(TextRun("Each change still requires its own confirmation.", Tone.MUTED)),
        )
        super().__init__(
            "Unlock changes",
            body,
            expected=safe(cluster),
            action="Unlock",
            prompt="Type the cluster name to unlock it:",
        )
        self._lock = lock

    def handle_confirmation(self) -> None:
        """Unlock changes temporarily after the user has confirmed."""
        self._lock.unlock(UNLOCKED_S)
        super().handle_confirmation()


async def toggle_lock(app: DialogHost) -> None:
    """Lock changes immediately, or unlock them after the user types the cluster name. Run this in a worker."""
    settings = app.state.settings
    key = app.state.key("lock")
    dialog = UnlockDialog(settings.lock, *settings.cluster_label, key=key)
    if not settings.lock.is_locked:
        settings.lock.lock()
        app.show_feedback("Changes are locked.")
    elif await app.push_screen_wait(dialog):
        app.show_feedback(f"Changes are temporarily unlocked. Press {key} to lock them again.")
    app.show_header()
    app.show_keys()
